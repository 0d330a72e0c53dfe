// Package connlimit limits the number of connections on an HTTP/1 listener. At the limit, it
// closes a stalled connection to admit a new one, so that slow attackers cannot lock out
// legitimate clients.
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

// Options configures a Listener.
type Options struct {
	// Max is the maximum number of open connections.
	Max int
	// Grace is how long a connection may wait for its client before it can be evicted. On a
	// busy machine, data may have arrived without being read yet. The default is 100 ms.
	Grace time.Duration
	// HeaderTimeout must equal the server's ReadHeaderTimeout. The Listener applies it from
	// the first byte of a request. The default is 10 s.
	HeaderTimeout time.Duration
	// Linger makes Conn.Close read the rest of an unfinished request, so that the client
	// receives the response.
	Linger bool
}

// A Listener limits the number of open connections. At the limit, it evicts a connection
// that is waiting for its client. If all connections are waiting for the app, Accept blocks.
// A Listener is safe for concurrent use.
type Listener struct {
	net.Listener
	Options
	slots chan struct{} // one element per open connection

	closeOnce sync.Once
	closed    chan struct{}

	mu      sync.Mutex        // guards the fields below
	queues  [phases]list.List // oldest first, except that slowest rotates the working queue
	waiting bool              // Accept is waiting for a slot

	// noLinger is set by StopLingering.
	noLinger atomic.Bool
}

// A phase is the state of a connection.
type phase int

const (
	inHeader  phase = iota // waiting for request headers
	idle                   // between two requests
	working                // handling a request
	lingering              // discarding input before closing
	phases
	untracked // hijacked or closing; not in any queue
)

// New returns a Listener that wraps and owns l. The server must report state changes to
// [Listener.ConnState].
func New(l net.Listener, o Options) *Listener {
	o.Grace, o.HeaderTimeout = cmp.Or(o.Grace, 100*time.Millisecond), cmp.Or(o.HeaderTimeout, 10*time.Second)
	return &Listener{Listener: l, Options: o, slots: make(chan struct{}, o.Max), closed: make(chan struct{})}
}

// Serve sets server.ConnState and calls server.Serve with a Listener that wraps l.
func Serve(server *http.Server, l net.Listener, o Options) error {
	o.HeaderTimeout = server.ReadHeaderTimeout
	limited := New(l, o)
	server.ConnState = limited.ConnState
	return server.Serve(limited)
}

// Accept implements net.Listener. It returns a *Conn.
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
		l.freeSlot()
		again := time.NewTimer(l.Grace / 5) // a connection may have stalled by then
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

// track wraps a connection for which Accept has acquired a slot.
func (l *Listener) track(conn net.Conn) *Conn {
	c := &Conn{Conn: conn, listener: l, phase: untracked}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.waiting = false
	l.enqueue(c, inHeader)
	return c
}

// freeSlot evicts a connection. If none qualifies, the next one to become idle is evicted.
func (l *Listener) freeSlot() {
	l.mu.Lock()
	c := l.victim(now())
	if c != nil {
		l.markEvicted(c)
	}
	l.waiting = c == nil
	l.mu.Unlock()
	if c != nil {
		c.evict()
	}
}

// Close implements net.Listener. It may be called more than once.
func (l *Listener) Close() (err error) {
	l.closeOnce.Do(func() {
		close(l.closed)
		err = l.Listener.Close()
	})
	return err
}

// ConnState is the hook for [http.Server.ConnState].
func (l *Listener) ConnState(conn net.Conn, state http.ConnState) {
	c, ok := conn.(*Conn)
	if !ok {
		return
	}
	c.active.Store(state == http.StateActive)
	c.betweenRequests.Store(state == http.StateIdle)
	var to phase
	switch state {
	case http.StateNew:
		c.lines.Store(0)
		c.wrote.Store(false)
		to = inHeader
	case http.StateIdle:
		c.lines.Store(0)
		c.wrote.Store(false)
		c.deadlines.Store(0)
		to = idle
		if c.early.Load() {
			to = inHeader
		}
	case http.StateActive:
		c.lines.Store(notReadingHeader)
		c.early.Store(false)
		c.in.reset()
		c.out.reset()
		to = working
	default:
		c.lines.Store(notReadingHeader)
		to = untracked
	}
	if !l.move(c, to) {
		c.evict()
	}
}

// move changes a connection's phase. If the connection would become idle or linger while
// Accept is waiting for a slot, move returns false and the caller must close it.
func (l *Listener) move(c *Conn, to phase) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if c.evicted || c.phase == to {
		return true
	}
	if l.waiting && (to == idle || to == lingering) {
		l.waiting = false
		l.markEvicted(c)
		c.interrupted = false // let the kernel finish sending the complete response
		return false
	}
	l.enqueue(c, to)
	return true
}

// markEvicted stops tracking c. The caller must hold l.mu, and must close c after unlocking.
func (l *Listener) markEvicted(c *Conn) {
	c.evicted, c.interrupted = true, c.phase == working
	l.enqueue(c, untracked)
}

// enqueue moves c to the queue of another phase.
func (l *Listener) enqueue(c *Conn, to phase) {
	if c.phase < phases {
		l.queues[c.phase].Remove(c.element)
	}
	c.phase, c.since = to, now()
	if to < phases {
		c.element = l.queues[to].PushBack(c)
	}
}
