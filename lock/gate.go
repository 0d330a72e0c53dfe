package lock

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"oncegate/internal/sleep"
)

// Options configures a Gate.
type Options struct {
	// StoreTimeout limits each store call, and the time that a delivery waits for the store.
	// The default is DefaultStoreTimeout.
	StoreTimeout time.Duration
	// CacheSize is the size of the cache of done claims, in bytes. Zero disables the cache.
	CacheSize int64
	// Journal preserves pending writes across restarts. The caller must close it after
	// closing the Gate. If it is nil, pending writes are lost when the process exits, and
	// the caller should warn about that.
	Journal Journal
	// Seal, if not nil, encrypts a record's request and response before they go to the
	// Journal. It must use the same encryption as the store.
	Seal func(*Record) error
	// Observe, if not nil, is called for each Event. It must not block.
	Observe func(Event)
}

// A Gate lets each event through once. It is safe for concurrent use.
type Gate struct {
	client  *Client
	contact *contact
	grace   time.Duration // see GracePeriod
	observe func(Event)

	cache    *doneCache
	aliases  singleflight.Group
	lines    lines
	watchers watchers
	pending  *pendingWrites
	outages  outages

	inFlight atomic.Int64 // attempts that have begun and not ended
	tracked  atomic.Int64 // other work that Close waits for; see Track
	observed atomic.Int64 // events that RecordObserved is saving

	// closing is closed when Close begins. shutdown is canceled when Close stops waiting for
	// running attempts.
	closing        chan struct{}
	shutdown       context.Context
	cancelAttempts context.CancelFunc

	mu sync.Mutex     // orders enter and the closing of closing
	wg sync.WaitGroup // calls of Begin, attempts and helper goroutines
}

// NewGate returns a Gate that keeps its claims in store. For best throughput, wrap the store
// with package batcher. The caller must close the store after Close has returned.
func NewGate(store Store, o Options) *Gate {
	timeout := cmp.Or(o.StoreTimeout, DefaultStoreTimeout)
	g := &Gate{
		contact: &contact{recovered: make(chan struct{}, 1)},
		grace:   GracePeriod(timeout),
		observe: o.Observe,
		cache:   &doneCache{limit: o.CacheSize},
		closing: make(chan struct{}),
	}
	if g.observe == nil {
		g.observe = func(Event) {}
	}
	if r, ok := store.(Reporter); ok {
		r.Report(g.roundTrip)
	} else {
		store = &reportingStore{store, g.roundTrip}
	}
	g.client = NewClient(store, timeout)
	g.shutdown, g.cancelAttempts = context.WithCancel(context.Background())
	g.pending = newPendingWrites(g, o)
	if o.Journal != nil {
		g.pending.keep(decodeSaved(o.Journal.Take()))
	}
	return g
}

// Store returns the Gate's store. Calls made through it also help the Gate to detect
// outages.
func (g *Gate) Store() Store { return g.client.store }

// Client returns the Client through which the Gate calls its store.
func (g *Gate) Client() *Client { return g.client }

// Context returns the context shared by all attempts. See [Attempt.Context].
func (g *Gate) Context() context.Context { return g.shutdown }

// Closing returns a channel that is closed when Close is first called.
func (g *Gate) Closing() <-chan struct{} { return g.closing }

// InFlight returns how many attempts have begun and not settled.
func (g *Gate) InFlight() int { return int(g.inFlight.Load()) }

// Close shuts the Gate down gracefully. No new attempts start. Running attempts and waiting
// deliveries continue until ctx ends. Close then cancels the attempts' context and waits
// until they are settled.
//
// Writes that have not reached the store are retried until ctx's deadline, and for at least
// the store timeout. This includes writes that are in the journal, because a container's
// disk may be deleted when it exits. Close returns an error if any write is in neither the
// store nor the journal; see [Gate.Unsaved]. Close may be called more than once.
func (g *Gate) Close(ctx context.Context) error {
	g.mu.Lock()
	if !g.isClosing() {
		close(g.closing)
	}
	g.mu.Unlock()

	for !g.lines.empty() || g.InFlight() > 0 || g.tracked.Load() > 0 {
		if !sleep.For(ctx, 5*time.Millisecond) {
			break
		}
	}
	g.cancelAttempts()
	g.wg.Wait()

	end := time.Now().Add(g.client.timeout)
	if deadline, ok := ctx.Deadline(); ok && deadline.After(end) {
		end = deadline
	}
	last, cancel := context.WithDeadline(context.WithoutCancel(ctx), end)
	defer cancel()
	return g.pending.close(last)
}

// Track makes Close treat some other work like a running attempt: Close waits until the
// caller calls done, and cancels [Gate.Context] if that takes too long. Track returns false
// if the Gate is already closing.
func (g *Gate) Track() (done func(), ok bool) {
	if !g.enter() {
		return nil, false
	}
	g.tracked.Add(1)
	return func() {
		g.tracked.Add(-1)
		g.wg.Done()
	}, true
}

// Go calls f in a goroutine that Close waits for. f must return soon after [Gate.Context]
// ends. The caller must have an unsettled attempt, be tracked, or itself have been started by
// Go.
func (g *Gate) Go(f func()) { g.wg.Go(f) }

// enter makes Close wait until the caller calls g.wg.Done. It returns false if the Gate is
// already closing.
func (g *Gate) enter() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.isClosing() {
		return false
	}
	g.wg.Add(1)
	return true
}

func (g *Gate) isClosing() bool {
	select {
	case <-g.closing:
		return true
	default:
		return false
	}
}

// Expire marks the leases of the given claims as expired, and returns how many of
// them it changed. It skips claims that have changed since they were read. The records must
// be complete, and [Record.LeaseExpired] must be true for each. After an error from the store,
// some claims may have changed, although the count is zero.
//
// Begin does the same for the claims that it finds. Without Expire, a claim would stay
// running until the next delivery, which may never come.
func (g *Gate) Expire(ctx context.Context, claims []Record) (changed int, err error) {
	if len(claims) == 0 {
		return 0, nil
	}
	batch := make([]Change, len(claims))
	for i := range claims {
		batch[i] = Change{Expect: claims[i].Version, Next: g.Expired(&claims[i])}
	}
	results, err := g.client.Apply(ctx, batch)
	if err != nil {
		return 0, err
	}
	for i, r := range results {
		if r.Applied(batch[i]) {
			changed++
			g.observe(Event{Kind: EventLeaseExpired, Key: claims[i].Key})
			g.watchers.wake(claims[i].Key)
		}
	}
	return changed, nil
}

// Expired returns the record that replaces the running claim r after its lease has expired.
func (g *Gate) Expired(r *Record) Record { return expiredRecord(r, g.grace) }

// An Event reports activity of the Gate for logs and metrics. It is not a webhook event.
type Event struct {
	Kind EventKind
	// Key identifies the claim. It is zero if the Event concerns the whole store.
	Key Key
	// Text is the event key and Attempt is the attempt's number. They are set for
	// EventSecondRun and EventResolved.
	Text    string
	Attempt int
	// Cause is set for EventSecondRun. It is the cause of the claim that the attempt replaced.
	Cause Cause
	// Answer is set for EventResolved.
	Answer Answer
	// Took is the duration of a round trip.
	Took time.Duration
	// N is the number of changes or keys involved.
	N int
	// Err is set for EventStoreError and EventJournalError.
	Err error
}

// An EventKind is the type of an Event.
type EventKind uint8

const (
	EventFenced         EventKind = iota // an attempt found that its claim was taken over
	EventLeaseExpired                    // a running claim was found with an expired lease
	EventSecondRun                       // an attempt started sending after one that may have taken effect
	EventResolved                        // a Resolver's answer was saved
	EventBodyDropped                     // a request or response body was too large to store
	EventRecordLost                      // the store lost a record that cannot have expired
	EventWriteRoundTrip                  // a round trip that writes
	EventReadRoundTrip                   // a round trip that reads
	EventStoreError                      // a round trip that failed
	EventJournalError                    // N pending writes could not be saved to disk
)
