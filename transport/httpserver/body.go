package httpserver

import (
	"errors"
	"io"
	"net/http"
	"sync"
	"time"
)

// A body is the body of a request that this package serves without net/http. An upload
// goroutine may still read it after the handler has returned, and must never receive data
// from the next request.
type body struct {
	arrived bool

	mu       sync.Mutex // guards the fields below; held during reads
	conn     *conn      // nil after the request has ended
	buffered []byte     // the part that arrived with the headers; aliases the connection's buffer
	left     int64      // bytes still to be read from the socket
}

// attachBody sets req.Body and returns it. It returns nil if the request has no body.
func (c *conn) attachBody(req *http.Request) *body {
	n := min(req.ContentLength, int64(len(c.unread)))
	if n == req.ContentLength {
		c.bodyReceived()
	} else {
		_ = c.socket.SetReadDeadline(time.Time{}) // if the socket is closed, the read reports it
	}
	if req.ContentLength == 0 {
		return nil
	}
	b := &body{arrived: n == req.ContentLength, conn: c, buffered: c.unread[:n], left: req.ContentLength - n}
	req.Body, c.unread = b, c.unread[n:]
	return b
}

// Arrived reports whether the whole body arrived with the headers, so that Read never
// blocks.
func (b *body) Arrived() bool { return b.arrived }

// Read implements io.Reader. It returns io.EOF together with the last bytes.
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

// receive reads from the socket, up to the end of the body.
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

// Close does nothing. The connection handles any unread data.
func (*body) Close() error { return nil }

// detach makes further reads fail. The caller must first interrupt any blocked read.
func (b *body) detach() {
	if b != nil {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.conn = nil
	}
}
