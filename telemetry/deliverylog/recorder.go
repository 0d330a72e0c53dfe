package deliverylog

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"log/slog"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"oncegate/lock"
	"oncegate/telemetry/outcome"
)

// Options configures a Recorder.
type Options struct {
	Namespace string
	// Store receives the entries. If it is nil, only rejection samples are kept. The caller
	// must close it after closing the Recorder.
	Store Store
	// Retention is how long entries are kept after their last delivery.
	Retention time.Duration
	Log       *slog.Logger
}

const (
	writeEvery = time.Second
	writeTime  = 10 * time.Second
	purgeEvery = time.Minute
	// One purge deletes up to maxPurge expired entries, plus as many as were just written,
	// so that purging keeps up with any rate of writes.
	maxPurge   = 4096
	purgeBatch = 1024
	// Deliveries of an event with the same result (see group) share a log entry if they
	// arrive within window of the first.
	window = time.Minute
	// Limits on the buffer.
	maxEntries = 16 << 10
	maxBytes   = 16 << 20
	// batch is the number of unwritten entries that triggers an immediate write.
	batch = maxEntries / 4
	// entryBytes estimates the size of an entry without its strings.
	entryBytes = 512
	// maxItems limits the number of events logged for one batch delivery.
	maxItems = 256
)

// A group contains the fields that must be equal for deliveries to share an entry.
type group struct {
	kind              Kind
	scope, key, route string
	result            outcome.Result
	status, attempt   int
	remote            netip.Addr
	duplicate, late   bool
}

// recurs reports whether a later delivery could be merged into g's log entry. It returns
// false for the delivery that ran the event successfully and for the one that added it to
// the inbox, because those happen only once.
func (g *group) recurs() bool {
	if g.result == outcome.Accepted {
		return g.duplicate
	}
	return g.result != outcome.Fresh
}

// A bufferedEntry is an entry in memory.
type bufferedEntry struct {
	Entry
	group group
	dirty bool // has unwritten changes
	held  bool // counted towards the buffer limits
}

// A Recorder buffers entries and writes them in the background. It is safe for concurrent
// use.
type Recorder struct {
	o        Options
	dropped  atomic.Int64
	rejected rejectionRing
	full     chan struct{} // signals that a batch is ready; capacity 1
	stop     context.CancelFunc
	done     sync.WaitGroup
	// badEntry ensures that only one warning is logged about entries that the database
	// rejects.
	badEntry sync.Once

	mu     sync.Mutex // guards the fields below
	groups map[group]*bufferedEntry
	dirty  []*bufferedEntry // entries to write, oldest first
	// The current size of the buffer.
	entries, bytes int
	closed         bool
	// Rate limits for unauthenticated deliveries, per route and in total.
	unauthenticated    map[string]*allowance
	unauthenticatedAll allowance
}

// NewRecorder returns a Recorder that writes until it is closed.
func NewRecorder(o Options) *Recorder {
	r := &Recorder{o: o, full: make(chan struct{}, 1), groups: map[group]*bufferedEntry{}, unauthenticated: map[string]*allowance{}}
	ctx, stop := context.WithCancel(context.Background())
	r.stop = stop
	if o.Store != nil {
		r.done.Go(func() { r.run(ctx) })
	}
	return r
}

// Record adds an outcome to the buffer. It does no I/O.
func (r *Recorder) Record(o *outcome.Outcome) {
	left := r.o.Store != nil || o.Result != outcome.Observed // the delivery appears in the log or in a claim
	if o.Key == "" || !left {
		r.rejected.note(o)
		return
	}
	if r.o.Store == nil {
		return
	}
	r.recordEvent(o, o.Key)
	for i, key := range o.MoreKeys {
		if i == maxItems {
			r.dropped.Add(int64(len(o.MoreKeys) - i))
			return
		}
		r.recordEvent(o, key)
	}
}

// recordEvent records an outcome for one event key.
func (r *Recorder) recordEvent(o *outcome.Outcome, key string) {
	attempt := o.Attempt
	if o.Attempts != nil {
		attempt = o.Attempts[key]
	}
	g := group{
		scope: o.Scope, key: key, route: o.Route, result: o.Result, status: o.Status, attempt: attempt,
		remote: o.Remote, duplicate: o.Duplicate, late: o.Duplicate && o.Age > LateAfter,
	}
	if o.FromInbox {
		g.kind = KindAttempt
	}
	r.add(g, o)
}

// add counts an outcome in the buffered entry for g. It starts a new entry
// if there is none or the existing one is too old. If a limit prevents that, o is counted as
// dropped.
func (r *Recorder) add(g group, o *outcome.Outcome) {
	r.mu.Lock()
	defer r.mu.Unlock()
	e := r.groups[g]
	if e == nil || o.At.Sub(e.First) >= window {
		e = r.newEntry(g, o)
		if e == nil {
			r.dropped.Add(1)
			return
		}
	}
	e.Count++
	if o.At.After(e.Last) {
		e.Last = o.At
	}
	e.Total = max(e.Total, o.Total.Microseconds())
	e.Waited = max(e.Waited, o.Waited.Microseconds())
	e.Upstream = max(e.Upstream, o.Upstream.Microseconds())
	if !e.dirty {
		e.dirty = true
		r.dirty = append(r.dirty, e)
		if len(r.dirty) == batch {
			select {
			case r.full <- struct{}{}:
			default:
			}
		}
	}
}

// newEntry adds an entry for a group. It returns nil if a limit has been reached or the
// Recorder is closed.
func (r *Recorder) newEntry(g group, o *outcome.Outcome) *bufferedEntry {
	e := &bufferedEntry{group: g, Entry: Entry{
		ID: newID(o.At), First: o.At, Last: o.At, Kind: g.kind,
		Route: o.Route, Provider: o.Provider, Result: string(o.Result), Status: o.Status, Duplicate: o.Duplicate, Late: g.late,
		Details: Details{
			Text: g.key, Attempt: g.attempt, AppStatus: o.AppStatus, Response: responseOf(o), SecondRun: o.SecondRun, Differs: o.Differs, Stub: o.Stub,
			Retry: o.Retry, Error: string(o.Error), Detail: outcome.Cut(o.Detail), Agent: agentReportOf(o.Agent),
		},
	}}
	e.Key.Namespace = r.o.Namespace
	e.Key.Scope = g.scope
	if !o.Duplicate && !o.FromInbox {
		e.Tags = o.Tags
	}
	if o.Remote.IsValid() {
		e.Remote = o.Remote.String()
	}
	if o.Payload != (lock.Digest{}) {
		e.Payload = o.Payload.String()
	}
	if r.closed || r.entries >= maxEntries || r.bytes+e.size() > maxBytes {
		return nil
	}
	if o.Unauthenticated && !r.allowUnauthenticated(o.At, e) {
		return nil
	}
	if old := r.groups[g]; old != nil && !old.dirty {
		r.drop(old) // a dirty entry is released after it has been written
	}
	if g.recurs() {
		r.groups[g] = e
	}
	r.hold(e)
	return e
}

func (r *Recorder) hold(e *bufferedEntry) {
	if !e.held {
		e.held = true
		r.entries++
		r.bytes += e.size()
	}
}

func (r *Recorder) drop(e *bufferedEntry) {
	if e.held {
		e.held = false
		r.entries--
		r.bytes -= e.size()
	}
}

func (e *bufferedEntry) size() int {
	n := entryBytes + 2*len(e.Text) + len(e.Retry) + len(e.Detail) + e.Response.size() + len(e.Agent.String())
	for _, tag := range e.Tags {
		n += len(tag)
	}
	return n
}

// NewDecision returns e as an audit log entry, with a new ID and the current time.
func NewDecision(e Entry) Entry {
	e.First = time.Now()
	e.ID = newID(e.First)
	e.Kind = KindDecision
	e.Count = 1
	e.Last = e.First
	return e
}

func newID(at time.Time) (id ID) {
	binary.BigEndian.PutUint64(id[:], uint64(at.UnixMicro()))
	rand.Read(id[8:])
	return id
}

// Dropped returns the total number of deliveries that could not be logged.
func (r *Recorder) Dropped() int64 { return r.dropped.Load() }

// Rejections returns samples of recently rejected deliveries, newest first.
func (r *Recorder) Rejections() []RejectionSample { return r.rejected.samples() }

// Close writes the buffered entries until ctx is done or a write fails. It counts the rest
// as dropped and logs a warning.
func (r *Recorder) Close(ctx context.Context) {
	r.mu.Lock()
	r.closed = true
	r.mu.Unlock()
	r.stop()
	r.done.Wait()
	if r.o.Store == nil {
		return
	}
	for ctx.Err() == nil {
		if n, err := r.write(ctx); n == 0 || err != nil {
			break
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	lost := 0
	for _, e := range r.dirty {
		lost += e.Count
	}
	if lost > 0 {
		r.dropped.Add(int64(lost))
		r.o.Log.Warn("could not flush the delivery log before shutdown", "deliveries", lost)
	}
	r.dirty = nil
}
