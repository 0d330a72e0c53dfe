package httpserver

import (
	"errors"
	"io"
	"net/http"
	"sync"
	"time"
)

// A body is a plain request's. Whoever passes it on may still be reading when the handler
// has returned, and must then get nothing of the next request.
type body struct {
	arrived bool

	mu       sync.Mutex // guards what follows; held through a read
	conn     *conn      // nil: the request is over
	buffered []byte     // what came with the head, in the connection's buffer
	left     int64      // what is still to come after that
}

// attachBody gives a request its body; nil where it has none.
func (c *conn) attachBody(req *http.Request) *body {
	n := min(req.ContentLength, int64(len(c.unread)))
	if n == req.ContentLength {
		c.bodyReceived()
	} else {
		_ = c.socket.SetReadDeadline(time.Time{}) // a closed socket fails the read too
	}
	if req.ContentLength == 0 {
		return nil
	}
	b := &body{arrived: n == req.ContentLength, conn: c, buffered: c.unread[:n], left: req.ContentLength - n}
	req.Body, c.unread = b, c.unread[n:]
	return b
}

// Arrived reports whether all of the body came with the head, so that no read waits.
func (b *body) Arrived() bool { return b.arrived }

// Read implements io.Reader. The last bytes come with io.EOF.
func (b *body) Read(p []byte) (n int, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case len(b.buffered) == 0 && b.left == 0:
	case b.conn == nil:
		return 0, http.ErrBodyReadAfterClose
	case len(b.buffered) > 0:
		n = copy(p, b.buffered)
		b.buffered = b.buffered[n:]
	default:
		n, err = b.receive(p)
	}
	if len(b.buffered) == 0 && b.left == 0 {
		return n, io.EOF
	}
	return n, err
}

// receive reads from the socket, and never beyond the body.
func (b *body) receive(p []byte) (int, error) {
	n, err := b.conn.socket.ReadBody(p[:min(int64(len(p)), b.left)])
	b.left -= int64(n)
	if b.left == 0 {
		b.conn.bodyReceived()
	}
	if err != nil {
		b.conn.cancel()
	}
	if errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}

// Close implements io.Closer. What is left of a body is the connection's business.
func (*body) Close() error { return nil }

// detach ends all reading. A read that waits must have been interrupted.
func (b *body) detach() {
	if b != nil {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.conn = nil
	}
}
