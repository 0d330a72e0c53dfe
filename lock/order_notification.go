package lock

import (
	"sync"
	"time"
)

// A Notification is a delivery that has no event ID and only reports that an object has
// changed. It need not reach the app if a later notification with the same Series does.
type Notification struct {
	Series      Key          // see SeriesKey
	Scope       string       // the route's scope
	ObjectLocks []ObjectLock // not empty, and equal for all notifications with this Series
	Policy      *Policy
	// Delay is how long RunLatest waits before the notification may run. Notifications are
	// still ordered by their arrival.
	Delay time.Duration
}

// A position is a notification's place in the arrival order for its object.
type position struct {
	series Token
	number int64
}

// arrivals are notifications about one object that get their sequence numbers in a single
// store write.
type arrivals struct {
	events []Digest // zero for a notification that is not stored in the inbox
	before position
	err    error
}

// arrive gives a notification the next sequence number from the ordering record under k.
func (g *Gate) arrive(k Key, retain time.Duration, event Digest) (position, error) {
	var nth int
	group, first := g.arrivals.join(k, func(a *arrivals) {
		a.events = append(a.events, event)
		nth = len(a.events)
	})
	a := &group.value
	if first {
		a.err = g.number(k, retain, a)
		close(group.ready)
	}
	<-group.ready
	return position{a.before.series, a.before.number + int64(nth)}, a.err
}

// number gives sequence numbers, in one store write, to all notifications that arrived
// during the previous write.
func (g *Gate) number(k Key, retain time.Duration, a *arrivals) error {
	ctx := g.deadline()
	unlock, err := g.queues.lock(ctx, k.Digest.String())
	g.arrivals.seal(k)
	if err != nil {
		return err
	}
	defer unlock()
	return g.updateSeries(ctx, k, retain, false, func(s *series) (bool, error) {
		a.before = position{s.record.Token, s.Arrived}
		for _, event := range a.events {
			s.Arrived++
			if event != (Digest{}) && s.index(event) < 0 {
				s.Candidates = append(s.Candidates, candidate{Stamp{Whole: s.Arrived}, event})
			}
		}
		return true, nil
	})
}

// groups gather callers by key, so that the first of each group can act for all.
type groups[T any] struct {
	mu   sync.Mutex // guards the map, and the value of each group in it
	open map[Key]*group[T]
}

type group[T any] struct {
	value T
	ready chan struct{} // closed by the first caller when value has its result
}

// join adds the caller to the open group for k, creating it if needed, and calls add with
// its value.
func (gs *groups[T]) join(k Key, add func(*T)) (g *group[T], first bool) {
	gs.mu.Lock()
	defer gs.mu.Unlock()
	if gs.open == nil {
		gs.open = make(map[Key]*group[T])
	}
	first = gs.open[k] == nil
	if first {
		gs.open[k] = &group[T]{ready: make(chan struct{})}
	}
	g = gs.open[k]
	add(&g.value)
	return g, first
}

// seal stops callers from joining the current group for k. Later callers start a new group.
func (gs *groups[T]) seal(k Key) {
	gs.mu.Lock()
	defer gs.mu.Unlock()
	delete(gs.open, k)
}
