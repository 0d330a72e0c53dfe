package deliverylog

import "time"

// Evidence about deliveries of which nothing shows who sent them is bounded in
// bytes: what a stranger chooses is kept for weeks. One route's is 400 MiB in 35
// days at the most, and that of all some 1.6 GiB.
const (
	routeAtOnce, routeAMinute = 4 << 20, 8 << 10
	allAtOnce, allAMinute     = 16 << 20, 32 << 10
)

// An allowance is how much was taken lately: it is forgotten at a steady rate.
type allowance struct {
	taken int64
	at    time.Time
}

// room reports whether n more bytes may be taken.
func (a *allowance) room(now time.Time, n, atOnce, aMinute int64) bool {
	if passed := now.Sub(a.at); passed > 0 {
		a.at = now
		// A day forgets all, and more would not fit into the product.
		a.taken = max(0, a.taken-int64(min(passed, 24*time.Hour).Seconds()*float64(aMinute)/60))
	}
	return a.taken+n <= atOnce
}

// unprovenRoom reports whether there is room for an entry about a delivery that
// could be anybody's, and takes it.
func (r *Recorder) unprovenRoom(now time.Time, e *bufferedEntry) bool {
	route, ok := r.unproven[e.Route]
	if !ok {
		route = &allowance{}
		r.unproven[e.Route] = route // there are as many as routes
	}
	n := int64(e.size())
	if !route.room(now, n, routeAtOnce, routeAMinute) || !r.unprovenAll.room(now, n, allAtOnce, allAMinute) {
		return false
	}
	route.taken += n
	r.unprovenAll.taken += n
	return true
}
