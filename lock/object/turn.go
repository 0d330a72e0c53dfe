package object

import (
	"errors"
	"sync"
	"time"

	"oncegate/lock"
)

// Anyone can send a request that takes turns. Beyond these limits, such requests run without
// their locks.
const (
	// maxAwaitingTurn limits the requests that wait. It is a quarter of the connections that they
	// share with pages. At most maxWaiters of them wait for one object.
	maxAwaitingTurn = 256
	// newTurnsPerSecond limits the requests for objects that no other request wants, because each
	// leaves a record in the store. It is half of the rate at which expired records are purged.
	newTurnsPerSecond = 500
)

// ErrCrowded means that too many requests are asking for their turn.
var ErrCrowded = errors.New("too many requests are waiting for their turn")

// A Turn holds the locks of a request that runs whether or not it gets them.
type Turn struct {
	// Missed is nil if the request has all its locks. Otherwise it is ErrLocked, ErrCrowded,
	// lock.ErrClosing or a store error.
	Missed error

	locks *set // nil if the request did not try
	done  func()
}

// AwaitTurn waits for the locks of n, even those that are Required, for no longer than their
// Wait. The caller must then send the request at once, and call [Turn.End] afterwards.
//
// The requests of one process get their turns in the order of their arrival.
func (l *Locker) AwaitTurn(n *Notification) *Turn {
	done, ok := l.gate.Track()
	if !ok {
		return &Turn{Missed: lock.ErrClosing}
	}
	locks := l.newSet(n.Namespace, n.Locks, holder{Type: Delivery, Name: n.Scope}, n.Policy)
	newObject := false
	for _, st := range locks.locks {
		st.Required = false
		newObject = newObject || !l.queues.wanted(st.key())
	}
	if !l.crowd.enter(newObject) {
		done()
		return &Turn{Missed: ErrCrowded}
	}
	defer l.crowd.leave()

	err := locks.await(time.Now(), func() error { return nil })
	if err == nil {
		err = locks.start()
	}
	if err != nil {
		locks.giveBack(locks.locks)
	} else if locks.bypassed {
		err = ErrLocked
	}
	return &Turn{Missed: err, locks: locks, done: done}
}

// End releases the locks. If the app may still be running the request, they expire at the app
// limit instead. It must be called exactly once.
func (t *Turn) End(mayBeRunning bool) {
	if t.locks == nil {
		return
	}
	defer t.done()
	var outcome lock.Outcome
	if mayBeRunning {
		outcome.State = lock.StateUnknown
	}
	t.locks.locker.releaseLater(t.locks.end(&outcome))
}

// A crowd counts the requests that are asking for their turn.
type crowd struct {
	mu      sync.Mutex // guards the fields below
	waiting int
	second  time.Time // the start of the current one-second window
	new     int       // the requests for new objects in that window
}

// enter reports whether a request may ask for its turn. If so, the caller must call leave.
func (c *crowd) enter(newObject bool) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.second) >= time.Second {
		c.second = time.Now()
		c.new = 0
	}
	if c.waiting >= maxAwaitingTurn {
		return false
	}
	if newObject {
		if c.new >= newTurnsPerSecond {
			return false
		}
		c.new++
	}
	c.waiting++
	return true
}

func (c *crowd) leave() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.waiting--
}
