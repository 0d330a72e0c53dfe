// Package object prevents different events about one object, such as an order, from running
// at the same time.
//
//	a := locker.Guard(d.Attempt, locks)
//	if err := a.Await(); err != nil {
//		a.Settle(lock.Outcome{State: lock.StateReleased, Cause: lock.CauseWaiting})
//		return
//	}
//	// Call a.Start, forward the event and call a.Settle, as for any attempt.
//
// A lock is a document that expires once the app can no longer be working on the request, so
// the lock of a crashed process frees itself. Releasing a lock deletes the document. The next
// delivery can therefore insert it without reading first.
//
// A delivery takes its claims before its locks, and takes the locks in a fixed order, so
// deliveries cannot deadlock.
package object

import (
	"errors"
	"sync/atomic"
	"time"

	"oncegate/lock"
	"oncegate/lock/document"
)

// ScopePrefix followed by an object kind is the scope of the locks on such objects.
const ScopePrefix = document.ScopePrefix + "lock:"

// A Lock requests exclusive access to an object.
type Lock struct {
	// Kind and Object name the object, in visible ASCII.
	Kind, Object string
	// Wait is how long to wait for the lock.
	Wait time.Duration
	// Required rejects the delivery if the wait times out. Otherwise the delivery continues
	// without the lock.
	Required bool
}

// ErrLocked means that another event for the same object is being processed.
var ErrLocked = errors.New("another event of the same object is running")

// A Result is the result of requesting a lock.
type Result string

// Values of Result.
const (
	Taken     Result = "taken"     // acquired immediately
	Waited    Result = "waited"    // acquired after waiting
	Bypassed  Result = "bypassed"  // the request ran while the previous holder was still running
	Rejected  Result = "rejected"  // the delivery was rejected
	Postponed Result = "postponed" // a worker left the event in the inbox
	Lost      Result = "lost"      // acquired, but then expired or taken by another holder
	Skipped   Result = "skipped"   // a page request did not try, for example because the store was slow
)

// A HolderType is the type of request that holds or wants a lock.
type HolderType string

// Values of HolderType.
const (
	Delivery HolderType = "delivery"
	Page     HolderType = "page"
)

// An Event reports the result of one request for a lock.
type Event struct {
	Kind   string // of the object
	Holder HolderType
	Result Result
}

// A Locker acquires object locks. A process needs only one. [lock.Gate.Close] waits for its
// work. It is safe for concurrent use.
type Locker struct {
	gate    *lock.Gate
	client  *lock.Client
	observe func(Event)

	queues      queues
	releaser    releaser
	lines       document.Mutex
	crowd       crowd
	slowForPage atomic.Pointer[time.Time] // when a page request last found the store slow
}

// NewLocker returns a Locker that uses the Gate's store. observe must not block.
func NewLocker(g *lock.Gate, observe func(Event)) *Locker {
	return &Locker{gate: g, client: g.Client(), observe: observe, queues: queues{byKey: make(map[lock.Key]*queue)}}
}

// An Attempt is a [lock.Attempt] that also holds object locks. Await, Start and Settle must
// not be called concurrently.
type Attempt struct {
	*lock.Attempt
	locks *set
	kept  []state // the locks that Settle left to expire
}

// Guard returns a with the given distinct locks, of which there may be none. The caller must
// use only the result from then on.
func (l *Locker) Guard(a *lock.Attempt, locks []Lock) *Attempt {
	req := a.Request()
	event := &req.Items[0]
	s := l.newSet(event.Key.Namespace, locks, holder{Type: Delivery, Name: event.Key.Scope + ":" + event.Text}, req.Policy)
	s.worker = req.Policy.Origin == lock.OriginInbox
	return &Attempt{Attempt: a, locks: s}
}

// Await waits until the attempt has its locks or may continue without them. Call it once,
// before Start.
//
// It returns ErrLocked, lock.ErrClosing, lock.ErrFenced or a store error. The caller must
// then send nothing, and settle the attempt with StateReleased and CauseWaiting.
func (a *Attempt) Await() error { return a.locks.await(time.Now(), a.Pause) }

// Bypassed reports whether Await stopped waiting while another request held one of the locks.
func (a *Attempt) Bypassed() bool { return a.locks.bypassed }

// Start is like [lock.Attempt.Start]. It also returns ErrLocked if a required lock was lost.
func (a *Attempt) Start() error { return a.Attempt.Start(a.locks.start) }

// Settle is like [lock.Attempt.Settle], and also releases the locks, in the same round trip. If
// the app may still be working, they expire at the app limit instead. A release that fails is
// retried in the background.
func (a *Attempt) Settle(o lock.Outcome) lock.SettleResult {
	releases := a.locks.end(&o)
	for _, r := range releases {
		if r.held() && time.Now().Before(r.appUntil) {
			a.kept = append(a.kept, state{Lock: r.Lock, doc: r.doc, token: r.token})
		}
	}
	l := a.locks.locker
	changes := changesOf(releases)
	return a.SettleWith(o, lock.Companion{Changes: changes, Done: func(results []lock.Result) {
		for i, r := range releases {
			l.noteRelease(r, changes[i], results[i])
		}
		l.releaseLater(releases)
	}})
}

// KeepsLocks reports whether Settle left locks to expire at the app limit.
func (a *Attempt) KeepsLocks() bool { return len(a.kept) > 0 }

// Unlock frees the locks that Settle left to expire, unless they now have another holder. Call it
// only if the app has finished the request or can never start it. It may be called again after
// an error.
func (a *Attempt) Unlock() error {
	for _, st := range a.kept {
		// If Settle has rewritten the lock, the first write fails and returns the new version.
		r := &release{state: st}
		for round := 0; !r.done && round < lock.MaxRounds; round++ {
			if err := a.locks.locker.release([]*release{r}); err != nil {
				return err
			}
		}
	}
	return nil
}

// A holder is the value of a lock's document. The zero value means that the lock is free.
type holder struct {
	Token lock.Token `json:"token,omitzero"`
	Type  HolderType `json:"type,omitempty"`
	Name  string     `json:"name,omitempty"`
}

// maxHolderName is the length in bytes at which a holder's name is cut.
const maxHolderName = 200

// unknownHolder stands for the holder of a lock whose document cannot be decoded.
var unknownHolder = holder{Type: "unknown"}

// Holder describes the holder of a lock's record for display, or returns "" if the lock is
// free.
func Holder(r *lock.Record) string {
	var st state
	st.decode(r)
	h := st.doc.Value
	if h.Name == "" {
		return string(h.Type)
	}
	return string(h.Type) + ": " + h.Name
}

// A state is one requester's view of a lock.
type state struct {
	Lock
	doc   document.Document[holder] // as last seen in the store; initially assumed absent
	place place

	token  lock.Token // new for each acquisition, since an earlier release may be in progress
	sent   time.Time  // when the last successful acquire or renewal was sent
	unsure bool       // the last such write got no reply and may have been applied
}

func newState(namespace string, l Lock) state {
	return state{Lock: l, doc: *document.New[holder](namespace, ScopePrefix+l.Kind, l.Object), token: lock.NewToken()}
}

func (st *state) key() lock.Key { return st.doc.Key }

func (st *state) held() bool { return st.doc.Value.Token == st.token }

func (st *state) free() bool { return st.doc.Value == holder{} }

func (st *state) heldByPage() bool { return st.doc.Value.Type == Page }

func (st *state) decode(r *lock.Record) {
	if st.doc.Decode(r) != nil {
		st.doc.Value = unknownHolder
	}
}

// change returns the write that gives the lock to h for the duration retain.
func (st *state) change(h holder, retain time.Duration, drains bool) lock.Change {
	next := st.doc
	next.Value = h
	next.Retain = retain
	next.Drains = drains
	if h == (holder{}) {
		next.Name = ""
	}
	change, _ := next.Change() // a holder always marshals
	return change
}
