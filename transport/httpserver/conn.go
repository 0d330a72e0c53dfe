package httpserver

import (
	"bufio"
	"context"
	"errors"
	"net/http"
	"runtime/debug"
	"sync"
	"time"

	"oncegate/transport/connlimit"
)

// A phase is what a connection is at.
type phase uint8

const (
	idle      phase = iota // no request is being served
	receiving              // a part of the body is still to come, and the handler reads it
	received               // nobody reads
	overdue                // nor did anybody when the last sweep came by
	watched                // the watch reads
	ending                 // the handler has returned
	released               // closed while idle, or somebody else's
)

// buffers are a connection's. A head that does not fit is not plain.
type buffers struct {
	in  [8 << 10]byte
	out *bufio.Writer
}

var bufferPool = sync.Pool{New: func() any { return &buffers{out: bufio.NewWriterSize(nil, 4<<10)} }}

// A conn is a connection all of whose requests were plain so far.
type conn struct {
	server *Server
	socket *connlimit.Conn
	blank  *http.Request // what all its requests have in common
	cancel context.CancelFunc

	*buffers
	unread   []byte // what has come and belongs to no request yet
	response response
	armed    time.Time // the socket's write deadline

	mu    sync.Mutex // guards what follows, and the read deadline during a request
	phase phase
	watch chan []byte // gets what the watch has read, when it ends
}

func newConn(s *Server, socket *connlimit.Conn) *conn {
	ctx, cancel := context.WithCancel(context.Background())
	blank := &http.Request{Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1, Body: http.NoBody}
	return &conn{server: s, socket: socket, blank: blank.WithContext(ctx), cancel: cancel}
}

// serve serves requests until the connection ends or is handed over.
func (c *conn) serve() {
	c.blank.RemoteAddr = c.socket.RemoteAddr().String() // may wait for a PROXY header
	c.buffers = bufferPool.Get().(*buffers)
	c.out.Reset(socketWriter{c})
	c.response.header = http.Header{}
	defer c.close()
	for timeout, posted := headTimeout, false; c.await(timeout, posted); timeout = idleTimeout {
		if c.server.implementation == Standard {
			c.handOver()
			return
		}
		req := *c.blank
		size, plain := parseHead(&req, c.unread)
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

// await waits for the first bytes of a request, and reports whether they came. After a POST
// old clients send the end of a line (RFC 9112, section 2.2).
func (c *conn) await(timeout time.Duration, posted bool) bool {
	spare := 4 // bytes of line ends, in however many reads; as net/http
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

// exchange has a request answered, and reports whether another may follow.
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
	return c.advance(ending, idle)
}

// handle calls the handler, and reports whether it returned. A panic breaks the answer off;
// what it says is not logged, since it may hold what was sent.
func (c *conn) handle(w http.ResponseWriter, req *http.Request) (returned bool) {
	defer func() {
		what := recover()
		if err, _ := what.(error); what != nil && !errors.Is(err, http.ErrAbortHandler) {
			c.server.log.Error("panic: a request was cut off", "stack", string(debug.Stack()))
		}
	}()
	c.server.handler.ServeHTTP(w, req)
	return true
}

// advance moves from one phase to another, and reports whether it was at the first.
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
		_ = c.socket.SetWriteDeadline(time.Time{}) // that it is closed net/http finds out
		c.socket.Unread(c.unread)
		c.server.handover.give(c.socket)
	}
}

func (c *conn) closeIfIdle() {
	if c.advance(idle, released) {
		c.socket.Close()
	}
}

// close gives back what the connection holds, and closes it unless it is somebody else's.
func (c *conn) close() {
	c.cancel()
	c.out.Reset(nil)
	bufferPool.Put(c.buffers)
	if !c.at(released) {
		c.socket.Close()
	}
}
