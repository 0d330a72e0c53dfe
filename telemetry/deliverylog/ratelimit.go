package deliverylog

import "time"

// Rate limits, in bytes, on entries for unauthenticated deliveries. Anyone can cause such
// entries, and they are kept for weeks. Over 35 days, the limits allow about 400 MiB per
// route and 1.6 GiB in total.
const (
	routeBurst, routePerMinute = 4 << 20, 8 << 10
	totalBurst, totalPerMinute = 16 << 20, 32 << 10
)

// An allowance is a leaky bucket that counts bytes.
type allowance struct {
	taken int64
	at    time.Time
}

// allows reports whether n more bytes fit into the bucket.
func (a *allowance) allows(now time.Time, n, burst, perMinute int64) bool {
	if passed := now.Sub(a.at); passed > 0 {
		a.at = now
		// Cap the elapsed time to avoid overflow. This does not change the result, because
		// even a full bucket drains within a day.
		a.taken = max(0, a.taken-int64(min(passed, 24*time.Hour).Seconds()*float64(perMinute)/60))
	}
	return a.taken+n <= burst
}

// allowUnauthenticated reports whether e is within the rate limits and, if so, counts it
// towards them.
func (r *Recorder) allowUnauthenticated(now time.Time, e *bufferedEntry) bool {
	route, ok := r.unauthenticated[e.Route]
	if !ok {
		route = &allowance{}
		r.unauthenticated[e.Route] = route // bounded by the number of routes
	}
	n := int64(e.size())
	if !route.allows(now, n, routeBurst, routePerMinute) || !r.unauthenticatedAll.allows(now, n, totalBurst, totalPerMinute) {
		return false
	}
	route.taken += n
	r.unauthenticatedAll.taken += n
	return true
}
