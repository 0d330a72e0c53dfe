// Package connlimit bounds the connections of an HTTP/1 listener in a way that strangers
// can't turn against honest clients: where all slots are taken, a connection that keeps
// the server waiting is closed for the one that comes.
package connlimit

import (
	"cmp"
	"container/list"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// Options are a Listener's bounds.
type Options struct {
	// Max is how many connections there are at a time.
	Max int
	// Grace is how long any client is waited for before it may be closed for another:
	// what has come of a request may not have been read yet, where the machine is busy.
	// Zero: 100 ms.
	Grace time.Duration
	// HeadTimeout is the server's ReadHeaderTimeout, which is made to count from a head's
	// first byte. Zero: 10 s.
	HeadTimeout time.Duration
	// Linger has a connection that ends in the middle of a request read on, so that its
	// client sees the answer.
	Linger bool
}

// A Listener is one whose connections are so many at most. Where all slots
// are taken, one that waits for its client is closed (victim says which); while none
// does, and the app is at work for all of them, a new one waits for a slot. It
// learns from http.Server's ConnState how each stands. It is safe for concurrent use.
type Listener struct {
	net.Listener
	Options
	slots chan struct{} // holds as many as there are connections

	closeOnce sync.Once
	closed    chan struct{}

	mu      sync.Mutex        // guards what follows
	queues  [phases]list.List // in the order of coming; those that work are looked at in turn
	waiting bool              // for a slot

	// hurried says that no connection is read any more when it is to end.
	hurried atomic.Bool
}

// A phase is what a connection is at.
type phase int

const (
	inHead    phase = iota // of a request, of which at most a part has come
	idle                   // between two requests
	working                // on a request whose head has come
	lingering              // only read on, after a refusal
	phases
	untracked // in no queue: handed on, or to be closed
)

// New bounds the connections of l, which it takes over. The server that serves them must
// call ConnState.
func New(l net.Listener, o Options) *Listener {
	o.Grace, o.HeadTimeout = cmp.Or(o.Grace, 100*time.Millisecond), cmp.Or(o.HeadTimeout, 10*time.Second)
	return &Listener{Listener: l, Options: o, slots: make(chan struct{}, o.Max), closed: make(chan struct{})}
}

// Serve has a server serve at most so many connections of l. It sets the server's
// ConnState, and returns what http.Server.Serve does.
func Serve(server *http.Server, l net.Listener, o Options) error {
	o.HeadTimeout = server.ReadHeaderTimeout
	limited := New(l, o)
	server.ConnState = limited.ConnState
	return server.Serve(limited)
}

// Accept implements net.Listener. What it returns is a *Conn.
func (l *Listener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	select {
	case l.slots <- struct{}{}:
		return l.track(conn), nil
	default:
	}
	for {
		l.makeRoom()
		again := time.NewTimer(l.Grace / 5) // some may have begun to wait for their clients by then
		select {
		case l.slots <- struct{}{}:
			again.Stop()
			return l.track(conn), nil
		case <-again.C:
		case <-l.closed:
			again.Stop()
			conn.Close()
			return nil, net.ErrClosed
		}
	}
}

// track makes a Conn of a connection that has a slot.
func (l *Listener) track(conn net.Conn) *Conn {
	c := &Conn{Conn: conn, listener: l, phase: untracked}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.waiting = false
	l.enqueue(c, inHead)
	return c
}

// makeRoom closes a connection, or else the next that becomes idle.
func (l *Listener) makeRoom() {
	l.mu.Lock()
	c := l.victim(now())
	if c != nil {
		l.dismiss(c)
	}
	l.waiting = c == nil
	l.mu.Unlock()
	if c != nil {
		c.evict()
	}
}

// Close implements net.Listener. The server closes it too, when Accept ends.
func (l *Listener) Close() (err error) {
	l.closeOnce.Do(func() {
		close(l.closed)
		err = l.Listener.Close()
	})
	return err
}

// ConnState is http.Server's ConnState.
func (l *Listener) ConnState(conn net.Conn, state http.ConnState) {
	c, ok := conn.(*Conn)
	if !ok {
		return
	}
	c.active.Store(state == http.StateActive)
	c.between.Store(state == http.StateIdle)
	var to phase
	switch state {
	case http.StateNew:
		c.lines.Store(0)
		c.wrote.Store(false)
		to = inHead
	case http.StateIdle:
		c.lines.Store(0)
		c.wrote.Store(false)
		c.deadlines.Store(0)
		to = idle
		if c.early.Load() {
			to = inHead
		}
	case http.StateActive:
		c.lines.Store(noHead)
		c.early.Store(false)
		c.in.reset()
		c.out.reset()
		to = working
	default:
		c.lines.Store(noHead)
		to = untracked
	}
	if !l.move(c, to) {
		c.evict()
	}
}

// move notes how a connection stands now, and reports whether it may: one that becomes
// idle may not while somebody waits for a slot.
func (l *Listener) move(c *Conn, to phase) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if c.evicted || c.phase == to {
		return true
	}
	if l.waiting && (to == idle || to == lingering) {
		l.waiting = false
		l.dismiss(c)
		c.cut = false // its answer is whole, and may still be on its way
		return false
	}
	l.enqueue(c, to)
	return true
}

// dismiss takes a connection's slot from it, which whoever calls this is to evict.
func (l *Listener) dismiss(c *Conn) {
	c.evicted, c.cut = true, c.phase == working
	l.enqueue(c, untracked)
}

// enqueue puts a connection into another queue.
func (l *Listener) enqueue(c *Conn, to phase) {
	if c.phase < phases {
		l.queues[c.phase].Remove(c.element)
	}
	c.phase, c.since = to, now()
	if to < phases {
		c.element = l.queues[to].PushBack(c)
	}
}
