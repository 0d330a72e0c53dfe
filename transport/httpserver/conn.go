package httpserver

import (
	"bufio"
	"context"
	"errors"
	"net/http"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"oncegate/transport/connlimit"
)

// A phase is the state of a connection.
type phase uint8

const (
	idle      phase = iota // no request is being served
	receiving              // the request body is still arriving
	received               // the whole request has arrived
	overdue                // still running at a periodic check; the next check starts watchClient
	watched                // watchClient is reading the socket to detect a disconnect
	ending                 // the handler has returned
	released               // closed while idle, hijacked, or handed over to net/http
)

// buffers are the buffers of one connection. A request whose headers do not fit goes to
// net/http.
type buffers struct {
	in  [8 << 10]byte
	out *bufio.Writer
}

var bufferPool = sync.Pool{New: func() any { return &buffers{out: bufio.NewWriterSize(nil, 4<<10)} }}

// A conn is a connection that this package serves itself, because none of its requests has
// needed net/http so far.
type conn struct {
	server *Server
	socket *connlimit.Conn
	blank  *http.Request // template for the connection's requests
	cancel context.CancelFunc
	used   atomic.Bool // a request has been served

	*buffers
	unread   []byte // data that has been received but not yet parsed
	response response
	armed    time.Time // the socket's write deadline

	mu    sync.Mutex // guards the fields below, and the read deadline during a request
	phase phase
	watch chan []byte // receives any data that watchClient has read
}

func newConn(s *Server, socket *connlimit.Conn) *conn {
	ctx, cancel := context.WithCancel(context.Background())
	blank := &http.Request{Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1, Body: http.NoBody}
	return &conn{server: s, socket: socket, blank: blank.WithContext(ctx), cancel: cancel}
}

// serve serves requests until the connection ends or is handed over to net/http.
func (c *conn) serve() {
	c.blank.RemoteAddr = c.socket.RemoteAddr().String() // may wait for a PROXY header
	c.buffers = bufferPool.Get().(*buffers)
	c.out.Reset(socketWriter{c})
	c.response.header = http.Header{}
	defer c.close()
	for timeout, posted := headerTimeout, false; c.await(timeout, posted); timeout = idleTimeout {
		if c.server.implementation == Standard {
			c.handOver()
			return
		}
		req := *c.blank
		size, plain := parseHeader(&req, c.unread)
		if !plain {
			c.handOver()
			return
		}
		c.unread, posted = c.unread[size:], req.Method == http.MethodPost
		if !c.exchange(&req) {
			return
		}
	}
}

// await waits for the first bytes of a request and reports whether they arrived. It skips
// the extra CRLF that old clients send after a POST (RFC 9112, section 2.2).
func (c *conn) await(timeout time.Duration, posted bool) bool {
	spare := 4 // skip at most this many bytes, like net/http
	for {
		for ; posted && spare > 0 && len(c.unread) > 0 && isLineEnd(c.unread[0]); spare-- {
			c.unread = c.unread[1:]
		}
		if len(c.unread) > 0 {
			return true
		}
		if c.socket.SetReadDeadline(time.Now().Add(timeout)) != nil {
			return false
		}
		n, err := c.socket.Read(c.in[:])
		if err != nil {
			return false
		}
		c.unread = c.in[:n]
	}
}

func isLineEnd(b byte) bool { return b == '\r' || b == '\n' }

// exchange serves one request and reports whether the connection can be reused.
func (c *conn) exchange(req *http.Request) (keep bool) {
	if !c.advance(idle, receiving) {
		return false
	}
	c.server.listener.ConnState(c.socket, http.StateActive)
	body := c.attachBody(req)
	w := &c.response
	*w = response{conn: c, header: w.header, head: req.Method == http.MethodHead, last: req.Close}
	returned := c.handle(w, req)
	if returned && w.status == 0 {
		w.WriteHeader(http.StatusOK)
	}
	whole := c.stopReading()
	body.detach()
	if !returned || !w.finish() || !whole || req.Context().Err() != nil {
		return false
	}
	clear(w.header)
	c.server.listener.ConnState(c.socket, http.StateIdle)
	c.used.Store(true)
	return c.advance(ending, idle) && !c.server.closeIdle.Load()
}

// handle calls the handler and returns false if it panics. The panic value is not logged,
// because it may contain request data.
func (c *conn) handle(w http.ResponseWriter, req *http.Request) (returned bool) {
	defer func() {
		recovered := recover()
		if err, _ := recovered.(error); recovered != nil && !errors.Is(err, http.ErrAbortHandler) {
			c.server.log.Error("panic while serving a request", "stack", string(debug.Stack()))
		}
	}()
	c.server.handler.ServeHTTP(w, req)
	return true
}

// advance is a compare-and-swap on the connection's phase.
func (c *conn) advance(from, to phase) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.phase != from {
		return false
	}
	c.phase = to
	return true
}

func (c *conn) at(p phase) bool { return c.advance(p, p) }

func (c *conn) handOver() {
	if c.advance(idle, released) {
		_ = c.socket.SetWriteDeadline(time.Time{}) // net/http will notice if the socket is closed
		c.socket.Unread(c.unread)
		c.server.handover.give(&framedConn{Conn: c.socket})
	}
}

func (c *conn) closeIfIdle() {
	if c.advance(idle, released) {
		c.socket.Close()
	}
}

// close frees the connection's resources. It also closes the socket, unless the socket is
// already closed or now belongs to a handler or to net/http.
func (c *conn) close() {
	c.cancel()
	c.out.Reset(nil)
	bufferPool.Put(c.buffers)
	if !c.at(released) {
		c.socket.Close()
	}
}
