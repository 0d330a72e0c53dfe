package lock

import (
	"context"
	"golang.org/x/sync/singleflight"
	"sync"
	"sync/atomic"
	"time"

	"oncegate/internal/deadline"
)

// Options says how a Gate works.
type Options struct {
	// StoreTimeout bounds what one delivery waits for the store, and one round
	// trip. Default 2 s.
	StoreTimeout time.Duration
	// Memory bounds the memory of done claims, in bytes. Zero: none.
	Memory int64
	// Journal keeps pending writes across restarts. Whoever opened it closes it,
	// after the Gate. Nil: pending writes are kept in memory only, and lost with the
	// process; whoever starts it says so.
	Journal Journal
	// Seal encrypts the blobs of a record before the Journal gets it, so that the store
	// can read them later. Nil: nothing is encrypted.
	Seal func(*Record) error
	// Observe is told of what happens; it must not block. Nil: nobody is.
	Observe func(Event)
}

// A Gate lets each event through once. It is safe for concurrent use.
type Gate struct {
	store    Store
	timeout  time.Duration
	grace    time.Duration // see graceOf
	contact  *contact
	memory   *memory
	observe  func(Event)
	pending  *pendingWrites
	inFlight atomic.Int64
	aliases  singleflight.Group
	accepts  singleflight.Group
	queues   queueLocks

	turnQueues  turnQueues
	releaser    releaser
	arrivals    groups[arrivals]
	runs        groups[run]
	pages       atomic.Int64              // that have turns, or wait for them
	slowForPage atomic.Pointer[time.Time] // when the store last was

	deadlines *deadline.Shared

	// shutdown is over when attempts are to be cut: at the drain deadline.
	shutdown context.Context
	cut      context.CancelFunc
	closing  chan struct{}

	closeOnce sync.Once
	wg        sync.WaitGroup // flights, attempts, the watch

	mu      sync.Mutex // guards what follows; taken before any flight.mu
	flights map[Digest]*flight
	waiters map[Digest][]*flight // by each item's digest: flights that wait for a change
}

// NewGate returns a Gate on a store, which is best one that makes one round trip of
// what many ask at the same time (a Reporter). The store stays the caller's to close,
// after Close has returned.
func NewGate(store Store, o Options) *Gate {
	if o.StoreTimeout == 0 {
		o.StoreTimeout = 2 * time.Second
	}
	if o.Observe == nil {
		o.Observe = func(Event) {}
	}
	g := &Gate{
		timeout: o.StoreTimeout,
		grace:   graceOf(o.StoreTimeout),
		memory:  newMemory(o.Memory),
		observe: o.Observe,
		closing: make(chan struct{}),
		queues:  queueLocks{held: make(map[string]*queueLock)},
		flights: make(map[Digest]*flight),
		waiters: make(map[Digest][]*flight),
	}
	g.contact, g.deadlines = newContact(), deadline.New(context.Background(), g.timeout)
	g.turnQueues.queues = make(map[Key]*turnQueue)
	g.store = store
	if r, ok := store.(Reporter); ok {
		r.Report(g.roundTrip)
	} else {
		g.store = &reportingStore{store, g.roundTrip}
	}
	g.shutdown, g.cut = context.WithCancel(context.Background())
	g.pending = newPendingWrites(g, o)
	if o.Journal != nil {
		if found := savedBefore(o.Journal.Take()); len(found) > 0 {
			g.pending.keep(found)
		}
	}
	if w, ok := store.(Watcher); ok {
		g.wg.Go(func() { g.watch(w) })
	}
	return g
}

// Store returns the Gate's way to its store. By what is asked through it, too, the Gate
// learns when the store is away.
func (g *Gate) Store() Store { return g.store }

// Context is that of all attempts; see [Attempt.Context].
func (g *Gate) Context() context.Context { return g.shutdown }

// InFlight returns how many attempts have begun and not settled.
func (g *Gate) InFlight() int { return int(g.inFlight.Load()) }

// Pending returns how many writes wait for the store.
func (g *Gate) Pending() int { return g.pending.len() }

// Close shuts the Gate down. It begins no more attempts. Attempts in flight and pages' turns
// go on until ctx is over, and deliveries wait for them, and for those of other
// processes, as long as they would have; then attempts are cut: their context ends,
// and who holds them settles them. Pending writes are then tried until ctx is over, and
// for the store's timeout at least: who stops while the store is away takes what it
// knows along, or leaves it to a journal that may go with it. An error says what is
// lost; see Left. A second call waits as the first does.
func (g *Gate) Close(ctx context.Context) error {
	g.mu.Lock()
	g.closeOnce.Do(func() { close(g.closing) })
	g.mu.Unlock()

	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for (g.InFlight() > 0 || g.pages.Load() > 0 || g.waiting()) && ctx.Err() == nil {
		select {
		case <-tick.C:
		case <-ctx.Done():
		}
	}
	g.cut()
	g.wg.Wait()
	end := time.Now().Add(g.timeout)
	if deadline, ok := ctx.Deadline(); ok && deadline.After(end) {
		end = deadline
	}
	last, cancel := context.WithDeadline(context.WithoutCancel(ctx), end)
	defer cancel()
	return g.pending.close(last)
}

// waiting reports whether any delivery is undecided.
func (g *Gate) waiting() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return len(g.flights) > 0
}

// deadline returns a context that ends after the store's timeout.
func (g *Gate) deadline() context.Context { return g.deadlines.Context() }

func (g *Gate) isClosing() bool { return isClosed(g.closing) }

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// An Event tells an observer what the claim protocol did beside the answer to
// a delivery.
type Event struct {
	Kind  EventKind
	Scope string        // empty for what concerns the store as a whole
	Took  time.Duration // of a round trip
	// TurnResult is what came of asking for a turn, after Took.
	TurnResult TurnResult
	// WitnessResult is a witness's, about the event that Key and Text name.
	WitnessResult WitnessResult
	Key           Key
	Text          string
	N             int   // changes or keys in a round trip, or how many it concerns
	Err           error // of what failed; nil where that was told otherwise
}

// An EventKind says what happened.
type EventKind uint8

const (
	EventRenewed        EventKind = iota // a lease was renewed
	EventFenced                          // a write of an attempt found another's claim
	EventLapsed                          // a running claim was found without a lease
	EventGrace                           // a lapse's holder has time to be heard that the app limit no longer gave
	EventSecondRun                       // an attempt began after one that ended unknown
	EventLate                            // a 2xx was written as done after its attempt was fenced
	EventPending                         // a settle or an undo could not be written in time
	EventFlushed                         // a pending write is made, or settled otherwise
	EventMemoryHit                       // a replay needed no store
	EventWriteRoundTrip                  // a round trip that writes
	EventReadRoundTrip                   // a round trip that reads
	EventStoreError                      // a round trip that failed
	EventSwept                           // the sweep wrote N lapsed claims as unknown
	EventPurged                          // N records past retention were removed, as far as Err allowed; none, where there was none
	EventBackgroundErr                   // sweep or purge failed
	EventWitness                         // a witness was asked, and gave its WitnessResult, or Err
	EventLightened                       // a claim lost its kept request, or its answer's body: the store takes nothing so large
	EventForgotten                       // the store has lost a record that it had taken, and that no retention removes
	EventTurn                            // a delivery asked for a turn on the kind of object in Scope
	EventPageTurn                        // a page did
	EventJournalError                    // N pending writes could not be kept on disk: memory alone has them
	EventOtherLeads                      // sweep and purge are another replica's, this round
)
