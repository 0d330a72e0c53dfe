package lock

import (
	"context"
	"errors"
	"slices"
	"sync"
)

// While this many writes are pending, no sender's attempt begins. One whose begin is given
// up leaves one, so that many events can come in vain while the store is out of reach.
const mostPending = 1 << 16

var (
	errTooManyPending = errors.New("too many writes wait for the store")
	errNoJournal      = errors.New("there is no journal")
)

// pendingWrites keeps the writes that the store did not take in time, and writes them
// when it can. One goroutine flushes; it runs while anything is pending.
type pendingWrites struct {
	g       *Gate
	journal Journal // nil: pending writes die with the process
	seal    func(*Record) error

	mu       sync.Mutex // guards what follows
	writes   []*pendingWrite
	keys     map[Key]int // how many writes are on it
	proven   map[Key]int // and how many of those say that it is done
	flushing bool
	closed   bool
	ctx      context.Context // over when flushing must end
	stop     context.CancelFunc
	done     sync.WaitGroup

	most  int // writes in a round trip; touched by the flushing goroutine alone
	limit int // so many are too many
}

func newPendingWrites(g *Gate, o Options) *pendingWrites {
	ctx, stop := context.WithCancel(context.Background())
	return &pendingWrites{
		g: g, journal: o.Journal, seal: o.Seal,
		keys: make(map[Key]int), proven: make(map[Key]int), ctx: ctx, stop: stop,
		most: mostFlushed, limit: mostPending,
	}
}

func (o *pendingWrites) len() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return len(o.writes)
}

// full reports whether so much is pending that no attempt may begin.
func (o *pendingWrites) full() bool { return o.len() >= o.limit }

// refuses is full for a request. Workers have as much room again: senders' undos wait for room in
// a full store, which only workers can make.
func (o *pendingWrites) refuses(req *Request) bool {
	return o.full() && (req.Due == nil || o.len() >= 2*o.limit)
}

// holds reports whether a write on the key is pending.
func (o *pendingWrites) holds(k Key) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.keys[k] > 0
}

// proves reports whether it is still to be written that the key's event is done.
func (o *pendingWrites) proves(k Key) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.proven[k] > 0
}

// provesAttempt is proves for one attempt: the proof of another may yet count for nothing.
func (o *pendingWrites) provesAttempt(t *Ticket) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.proven[t.Key] > 0 && slices.ContainsFunc(o.writes, func(d *pendingWrite) bool {
		return d.key == t.Key && d.would == StateDone && d.held != nil && t.names(d.held)
	})
}

// add takes writes over, and returns when the journal has them, or has failed to
// take them: then this process is their only keeper.
func (o *pendingWrites) add(writes ...*pendingWrite) {
	if len(writes) == 0 {
		return
	}
	if o.journal == nil {
		o.keep(writes)
		o.g.observe(Event{Kind: EventJournalError, N: len(writes), Err: errNoJournal})
		return
	}
	saved, failed := o.save(writes) // before somebody begins to flush them
	o.keep(writes)
	// Dead here: memory alone had them, and the claims lapse.
	if err := errors.Join(failed, o.journal.Write(saved)); err != nil {
		o.g.observe(Event{Kind: EventJournalError, N: len(writes), Err: err})
	}
}

// save numbers the writes, and returns them as they are now for the journal.
func (o *pendingWrites) save(writes []*pendingWrite) (saved []SavedWrite, err error) {
	var errs []error
	for _, d := range writes {
		text, err := d.save(o.seal)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		d.saved = o.journal.Number()
		saved = append(saved, SavedWrite{d.saved, text})
	}
	return saved, errors.Join(errs...)
}

// keep holds the writes' keys, and sees to it that they are written.
func (o *pendingWrites) keep(writes []*pendingWrite) {
	for _, d := range writes {
		d.text, d.would = d.change.Next.Text, d.change.Next.State
		if d.undo != nil {
			d.text, d.would = d.undo.Next.Text, StateNone
		}
		o.g.observe(Event{Kind: EventPending, Scope: d.key.Scope})
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.writes = append(o.writes, writes...)
	for _, d := range writes {
		o.keys[d.key]++
		if d.proves() {
			o.proven[d.key]++
		}
	}
	if !o.flushing && !o.closed {
		o.flushing = true
		o.done.Go(o.flush)
	}
}

// remove takes the writes of a batch but those left off the list and out of the
// journal, and wakes who waits for their keys.
func (o *pendingWrites) remove(batch, left []*pendingWrite) {
	gone := make(map[*pendingWrite]bool, len(batch))
	for _, d := range batch {
		gone[d] = true
	}
	for _, d := range left {
		delete(gone, d)
	}
	if len(gone) == 0 {
		return
	}
	// Dead here: the store has them and the journal too; the next process sends them
	// again, and finds them made.
	if o.journal != nil {
		numbers := make([]uint64, 0, len(gone))
		for d := range gone {
			numbers = append(numbers, d.saved)
		}
		o.journal.Strike(numbers)
	}
	o.mu.Lock()
	kept := make([]*pendingWrite, 0, len(o.writes))
	for _, d := range o.writes {
		if !gone[d] {
			kept = append(kept, d)
			continue
		}
		o.keys[d.key]--
		if o.keys[d.key] == 0 {
			delete(o.keys, d.key)
			delete(o.proven, d.key)
		} else if d.proves() {
			o.proven[d.key]--
		}
	}
	o.writes = kept
	o.mu.Unlock()
	for d := range gone {
		o.g.observe(Event{Kind: EventFlushed, Scope: d.key.Scope})
		o.g.wake(d.key.Digest)
	}
}
