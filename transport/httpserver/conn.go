package httpserver

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// A listener limits the number of open connections. netutil.LimitListener would hide the
// CloseWrite and SetLinger methods of the connections.
type listener struct {
	net.Listener
	server *Server
	open   context.Context // ends when the listener is closed
	close  func() error
}

func newListener(l net.Listener, s *Server) *listener {
	open, cancel := context.WithCancel(context.Background())
	closeOnce := sync.OnceValue(func() error {
		cancel()
		return l.Close()
	})
	return &listener{Listener: l, server: s, open: open, close: closeOnce}
}

// Accept implements net.Listener. It returns a *conn.
func (l *listener) Accept() (net.Conn, error) {
	if !l.server.connections.Wait(l.open) {
		return nil, net.ErrClosed
	}
	socket, err := l.Listener.Accept()
	if err != nil {
		l.server.connections.Leave()
		return nil, err
	}
	limitUnsent(socket)
	return &conn{Conn: socket, server: l.server}, nil
}

// Close implements net.Listener. It may be called more than once.
func (l *listener) Close() error { return l.close() }

// A conn is a client's connection. It inspects the requests that net/http reads, and never
// changes them.
type conn struct {
	net.Conn
	server  *Server
	framing scanner
	served  atomic.Int64 // the number of requests that net/http has passed to the handler
	active  atomic.Bool  // net/http is serving a request
	early   atomic.Bool  // that request counts in Server.early
	refused atomic.Bool  // the headers needed more memory than was available

	mu           sync.Mutex // guards the fields below
	closed       bool
	keptAlive    bool  // counts against Server.keepAlive
	headerMemory int64 // bytes taken from Server.headerMemory
}

// Read implements net.Conn.
func (c *conn) Read(b []byte) (int, error) {
	// Once data has been dropped, every read must fail. bufio hides an error that follows part
	// of a line, so net/http would otherwise go on to parse a request with a gap in it.
	if c.refused.Load() {
		return 0, errHeaderMemory
	}
	n, err := c.Conn.Read(b)
	if !c.chargeHeader(c.framing.scan(b[:n])) {
		c.refused.Store(true)
		return 0, errHeaderMemory
	}
	return n, err
}

// Every connection may use freeHeaderMemory for a request's headers, which is enough for a
// webhook or an ordinary page. Larger headers take the rest from sharedHeaderMemory. If every
// connection could use maxHeaderBytes, they would not fit in the container's memory.
const (
	freeHeaderMemory   = 8 << 10
	sharedHeaderMemory = 8 << 20
	// maxHeaderMemory limits one request, which could otherwise take megabytes with short lines.
	maxHeaderMemory = maxHeaderBytes + 256*lineOverhead
)

var errHeaderMemory = errors.New("too many requests with large headers")

// chargeHeader reserves memory for headers of the given size until the connection closes. It
// reports whether enough was available.
func (c *conn) chargeHeader(size int64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	more := size - freeHeaderMemory - c.headerMemory
	if more <= 0 {
		return true
	}
	if c.closed || size > maxHeaderMemory || !c.server.headerMemory.TryAcquire(more) {
		return false
	}
	c.headerMemory += more
	return true
}

// keepAlive reports whether the connection may stay open after the current response.
func (c *conn) keepAlive() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed || c.headerMemory > 0 || c.server.draining.Load() {
		return false
	}
	if !c.keptAlive {
		c.keptAlive = c.server.keepAlive.TryAcquire(1)
	}
	return c.keptAlive
}

func (c *conn) setState(state http.ConnState) {
	c.active.Store(state == http.StateActive)
	if c.early.Swap(false) {
		c.server.early.Add(-1)
	}
	switch state {
	case http.StateNew:
		c.server.open.Add(1)
	case http.StateActive:
		if !c.server.draining.Load() {
			c.early.Store(true)
			c.server.early.Add(1)
		}
	case http.StateHijacked:
		c.framing.finished.Store(true)
		c.server.open.Add(-1)
	case http.StateClosed:
		c.server.open.Add(-1)
	}
}

// Close implements net.Conn. It releases everything that the connection has reserved.
func (c *conn) Close() error {
	unfinished := c.active.Swap(false) && !c.framing.endsAfter(c.served.Load())
	if unfinished && !c.server.closed.Load() {
		c.linger()
	}
	c.release()
	return c.Conn.Close()
}

func (c *conn) release() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return
	}
	c.closed = true
	c.server.connections.Leave()
	c.server.headerMemory.Release(c.headerMemory)
	if c.keptAlive {
		c.server.keepAlive.Release(1)
	}
}

// linger closes the write side and discards input until the client disconnects or lingerTime
// passes. net/http rejects some requests itself, such as those with malformed headers. A
// client that is still writing would get a reset instead of that response, and a proxy might
// retry the request on another server.
func (c *conn) linger() {
	tcp, ok := c.Conn.(interface{ CloseWrite() error })
	if !ok || tcp.CloseWrite() != nil || c.SetReadDeadline(time.Now().Add(lingerTime)) != nil {
		return
	}
	// Errors do not matter, because the connection is closed next.
	_, _ = io.Copy(io.Discard, c.Conn)
}

// SetLinger calls [net.TCPConn.SetLinger], so that a handler can reset the connection.
func (c *conn) SetLinger(sec int) error {
	if tcp, ok := c.Conn.(interface{ SetLinger(sec int) error }); ok {
		return tcp.SetLinger(sec)
	}
	return net.ErrClosed
}
