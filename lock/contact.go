package lock

import (
	"context"
	"sync"
	"time"
)

// GracePeriod returns how long a process has to save its outcome after it is found to have
// lost its claim. storeTimeout is the limit for one store call. The period is long enough
// for one write that times out, the pause before the retry (at most maxFlushPause) and one
// slow write that succeeds, plus a margin for packet loss.
func GracePeriod(storeTimeout time.Duration) time.Duration { return 2*storeTimeout + 4*time.Second }

// outageThreshold is how long store calls may fail, measured from the last success, before
// that counts as an outage.
const outageThreshold = time.Second

// A contact tracks whether this process can reach the store. A grace period keeps running
// during a store outage, although the lease holder cannot save its outcome then. A process
// therefore takes over an expired claim only after the store has been reachable for a full
// grace period.
type contact struct {
	recovered chan struct{} // signaled when the store responds after a failure

	mu    sync.Mutex // guards the fields below
	first time.Time  // the first successful round trip
	// Reads and writes are kept apart, because a read-only store cannot save outcomes.
	reads, writes callHistory
	probing       bool      // Gate.probe's goroutine is running
	probeUntil    time.Time // when it stops
}

// A callHistory summarizes either the read or the write round trips.
type callHistory struct {
	last       time.Time // the last success
	failing    bool      // a call has failed since then
	lastOutage time.Time // the last known time of an outage, or zero
	successes  uint64
}

// noteOutage records now as a time of outage if calls have been failing for long enough.
func (h *callHistory) noteOutage(now time.Time) {
	if h.failing && now.Sub(h.last) > outageThreshold {
		h.lastOutage = now
	}
}

func (c *contact) history(writes bool) *callHistory {
	if writes {
		return &c.writes
	}
	return &c.reads
}

// succeeded records a successful round trip.
func (c *contact) succeeded(writes bool) {
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.first.IsZero() {
		c.first = now
	}
	own := c.history(writes)
	// A successful write shows that reads work too, but not the other way round.
	for _, h := range []*callHistory{own, &c.reads} {
		if h.failing {
			h.noteOutage(now)
			h.failing = false
			signal(c.recovered)
		}
	}
	own.last = now
	own.successes++
}

// failed records a round trip that found the store unavailable or unusable.
func (c *contact) failed(writes bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	h := c.history(writes)
	h.failing = true
	h.noteOutage(time.Now())
}

// reachableFor returns how long the store has been responding without an outage.
func (c *contact) reachableFor() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	since := c.first
	for _, outage := range []time.Time{c.reads.lastOutage, c.writes.lastOutage} {
		if outage.After(since) {
			since = outage
		}
	}
	if since.IsZero() {
		return 0
	}
	return time.Since(since)
}

// successfulWrites returns the number of write round trips that have succeeded.
func (c *contact) successfulWrites() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.writes.successes
}

// decide is like the function decide, but it also waits out a grace period that a store outage
// has interrupted. The holder of r could not save its outcome during that outage.
func (g *Gate) decide(r *Record, p *Policy) (meaning, time.Duration) {
	m, until := decide(r, p)
	if !p.holderSilent(r) {
		return m, until
	}
	if left := g.grace - g.contact.reachableFor(); m == meansBegin && left > 0 {
		m, until = meansSettling, left
	}
	if m == meansSettling {
		g.probe(r.Key, until)
	}
	return m, until
}

// probe reads k periodically in the background, for the duration until but at most for one
// grace period. An expired claim may be taken over only if the store had no outage during
// the grace period, and an idle process would not notice one without these reads. At most
// one probe goroutine runs at a time.
func (g *Gate) probe(k Key, until time.Duration) {
	c := g.contact
	c.mu.Lock()
	defer c.mu.Unlock()
	if end := time.Now().Add(min(until, g.grace)); end.After(c.probeUntil) {
		c.probeUntil = end
	}
	if c.probing || g.isClosing() {
		return
	}
	c.probing = true
	g.wg.Go(func() {
		tick := time.NewTicker(outageThreshold / 2)
		defer tick.Stop()
		for c.keepProbing() {
			select {
			case <-tick.C:
			case <-g.closing:
				return
			}
			ctx, cancel := context.WithTimeout(g.shutdown, g.client.timeout)
			_, _ = g.client.store.Read(ctx, []Key{k}) // roundTrip records the result
			cancel()
		}
	})
}

// keepProbing reports whether the probe goroutine should continue.
func (c *contact) keepProbing() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.probing = time.Now().Before(c.probeUntil)
	return c.probing
}

// signal wakes the receiver of c, a channel with room for one value. It never blocks.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// A RoundTrip is one exchange with a store.
type RoundTrip struct {
	Writes bool // false for a read
	N      int  // number of changes or keys
	Took   time.Duration
	Err    error
}

// A Reporter is a Store that combines calls into round trips and reports those itself. For
// any other Store, the Gate counts each call as one round trip.
//
// Report is called once, before the store is used. The callback does not block and is safe
// for concurrent use.
type Reporter interface {
	Report(func(RoundTrip))
}

// A reportingStore reports each call of a plain Store as one round trip.
type reportingStore struct {
	Store
	report func(RoundTrip)
}

func (s *reportingStore) Apply(ctx context.Context, batch []Change) ([]Result, error) {
	start := time.Now()
	results, err := s.Store.Apply(ctx, batch)
	s.report(RoundTrip{Writes: true, N: len(batch), Took: time.Since(start), Err: err})
	return results, err
}

func (s *reportingStore) Read(ctx context.Context, keys []Key) ([]Record, error) {
	start := time.Now()
	records, err := s.Store.Read(ctx, keys)
	s.report(RoundTrip{N: len(keys), Took: time.Since(start), Err: err})
	return records, err
}

// roundTrip records whether a store call found the store reachable, and reports the call to
// Options.Observe.
func (g *Gate) roundTrip(t RoundTrip) {
	kind := EventReadRoundTrip
	if t.Writes {
		kind = EventWriteRoundTrip
	}
	g.observe(Event{Kind: kind, Took: t.Took, N: t.N})
	switch {
	case t.Err == nil:
		g.contact.succeeded(t.Writes)
	case !isRejection(t.Err):
		g.contact.failed(t.Writes)
	}
	if t.Err != nil {
		g.observe(Event{Kind: EventStoreError, Err: t.Err})
	}
}
