package lock

import (
	"context"
	"sync"
	"time"
)

// mostSilence is how long the store may fail to answer, whatever it is asked in
// between, without that being an outage.
const mostSilence = time.Second

// graceOf is how long those who know how an attempt ended have to say it, from
// when its lapse is found. A process with a pending write tries again at least every
// mostFlushPause, and a try hangs for no longer than the timeout: of two tries one
// lies wholly in this time, and there is some left for what else a network that
// comes back loses at first.
func graceOf(timeout time.Duration) time.Duration { return 2*timeout + 4*time.Second }

// A contact is what a process knows of its own touch with the store. A grace runs
// by the store's clock, and so also while the store is away once more; therefore
// who takes over must have had the store's answers for as long as a grace itself.
type contact struct {
	back chan struct{} // holds one element when the store answers again

	mu    sync.Mutex // guards what follows
	first time.Time  // the first answer of all
	// lookout is until when the store is asked for that alone; looking, whether it is.
	lookout time.Time
	looking bool
	queues  [2]touch // of reads and of writes: a store that is read-only takes no settle
}

// A touch is what is known from round trips of one kind.
type touch struct {
	last    time.Time // the last answer
	failing bool      // since then
	away    time.Time // the last that is known of an outage; zero: there was none
	answers uint64
}

func newContact() *contact { return &contact{back: make(chan struct{}, 1)} }

// answered notes that a round trip came back.
func (c *contact) answered(writes bool) {
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.first.IsZero() {
		c.first = now
	}
	t, other := c.queue(writes), c.queue(false)
	if t.failing || other.failing {
		// What takes writes can be read too; the other way round it need not be so.
		for _, each := range []*touch{t, other} {
			if each.failing && now.Sub(each.last) > mostSilence {
				each.away = now
			}
			each.failing = false
		}
		select {
		case c.back <- struct{}{}:
		default:
		}
	}
	t.last = now
	t.answers++
}

// failed notes that one did not, or that the store could do nothing then.
func (c *contact) failed(writes bool) {
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	t := c.queue(writes)
	t.failing = true
	if now.Sub(t.last) > mostSilence {
		t.away = now
	}
}

func (c *contact) queue(writes bool) *touch {
	if writes {
		return &c.queues[1]
	}
	return &c.queues[0]
}

// steady is for how long the store has answered this process.
func (c *contact) steady() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	since := c.first
	for i := range c.queues {
		if away := c.queues[i].away; away.After(since) {
			since = away
		}
	}
	if since.IsZero() {
		return 0
	}
	return time.Since(since)
}

// lookout keeps in touch with the store while a lapse has its grace, for else a
// process that has nothing to ask would not see that the store is away once more.
// There is one at most.
func (g *Gate) lookout(k Key, until time.Duration) {
	c := g.contact
	c.mu.Lock()
	defer c.mu.Unlock()
	if end := time.Now().Add(min(until, g.grace)); end.After(c.lookout) {
		c.lookout = end
	}
	if c.looking || g.isClosing() {
		return
	}
	c.looking = true
	g.wg.Go(func() {
		tick := time.NewTicker(mostSilence / 2)
		defer tick.Stop()
		for c.looks() {
			select {
			case <-tick.C:
			case <-g.closing:
				return
			}
			ctx, cancel := context.WithTimeout(g.shutdown, g.timeout)
			_, _ = g.store.Read(ctx, []Key{k}) // whether it answers is noted by roundTrip
			cancel()
		}
	})
}

// looks reports whether the lookout is to go on.
func (c *contact) looks() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.looking = time.Now().Before(c.lookout)
	return c.looking
}

// writes counts the round trips in which the store took what was to be written.
func (c *contact) writes() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.queues[1].answers
}

// A RoundTrip is one exchange with a store.
type RoundTrip struct {
	Writes bool          // else it reads
	N      int           // changes or keys
	Took   time.Duration // until its reply, or its failure
	Err    error         // nil: the store answered
}

// A Reporter is a Store that makes one round trip of what several callers ask, and so
// tells of each itself. Report is called once, before anything is asked; what it is
// given returns at once and may be called concurrently. Of any other Store each call is
// a round trip.
type Reporter interface {
	Report(func(RoundTrip))
}

// A reportingStore is a Store that is no Reporter, and whose calls are reported.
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

// roundTrip notes what a round trip says of the store, and tells of it.
func (g *Gate) roundTrip(t RoundTrip) {
	kind := EventReadRoundTrip
	if t.Writes {
		kind = EventWriteRoundTrip
	}
	g.observe(Event{Kind: kind, Took: t.Took, N: t.N})
	switch {
	case t.Err == nil:
		g.contact.answered(t.Writes)
	case !refused(t.Err):
		g.contact.failed(t.Writes)
	}
	if t.Err != nil {
		g.observe(Event{Kind: EventStoreError, Err: t.Err})
	}
}
