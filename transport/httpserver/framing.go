package httpserver

import (
	"bytes"
	"context"
	"net"
	"net/http"
	"strconv"
	"sync/atomic"

	"oncegate/transport/connlimit"
)

// A framedConn is a connection that net/http reads. It finds requests whose length net/http
// silently repairs, and that a proxy in front may have read differently: those with a folded
// Content-Length or Transfer-Encoding, and HTTP/1.0 with Transfer-Encoding (RFC 9112,
// sections 5.2 and 6.1). It never changes the data.
type framedConn struct {
	*connlimit.Conn

	// scanned is the number of requests whose start Read has seen, and served is the number
	// that have reached the handler. They can differ because net/http reads ahead.
	scanned, served int64
	faulty          atomic.Int64 // the first faulty request, or 0
	finished        atomic.Bool  // no further request will be served

	line     []byte // the current line so far; net/http limits its length
	inHeader bool
	http10   bool
	chunked  bool
	framing  bool   // the previous line determines the body's length
	body     uint64 // bytes of the body that have not been read
}

// Read implements net.Conn.
func (c *framedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	for rest := b[:n]; len(rest) > 0 && !c.finished.Load(); {
		rest = c.scan(rest)
	}
	return n, err
}

// scan consumes body bytes or one line from the start of b, and returns the rest.
func (c *framedConn) scan(b []byte) []byte {
	if !c.inHeader && c.body > 0 {
		n := min(c.body, uint64(len(b)))
		c.body -= n
		return b[n:]
	}
	text, rest, complete := bytes.Cut(b, []byte("\n"))
	if len(c.line) > 0 || !complete {
		c.line = append(c.line, text...)
		text = c.line
	}
	if complete {
		c.scanLine(bytes.TrimSuffix(text, []byte("\r")))
		c.line = nil
	}
	return rest
}

func (c *framedConn) scanLine(line []byte) {
	switch {
	case c.inHeader && len(line) > 0:
		c.scanField(line)
	case c.inHeader:
		c.inHeader, c.framing = false, false
		c.finished.Store(c.chunked) // see ambiguousFraming
	case len(bytes.Trim(line, "\r")) > 0:
		c.scanned++
		c.inHeader, c.http10 = true, bytes.HasSuffix(line, []byte(" HTTP/1.0"))
	}
}

func (c *framedConn) scanField(line []byte) {
	name, value, _ := bytes.Cut(bytes.TrimSpace(line), []byte(":"))
	isLength, isCoding := bytes.EqualFold(name, []byte("Content-Length")), bytes.EqualFold(name, []byte("Transfer-Encoding"))
	folded := line[0] == ' ' || line[0] == '\t'
	switch {
	case folded && (c.framing || isLength || isCoding), isCoding && c.http10:
		c.faulty.Store(c.scanned)
		c.finished.Store(true)
	case isLength:
		c.body, _ = strconv.ParseUint(string(bytes.TrimSpace(value)), 10, 63) // net/http rejects an invalid length
	case isCoding:
		c.chunked = true
	}
	c.framing = isLength || isCoding
}

type connKey struct{}

func withConn(ctx context.Context, c net.Conn) context.Context {
	return context.WithValue(ctx, connKey{}, c)
}

// faultyFraming reports whether r must be rejected because its headers declared the body's
// length ambiguously (see framedConn). It counts the connection's requests, so call it
// exactly once for each.
func faultyFraming(r *http.Request) bool {
	c := r.Context().Value(connKey{}).(*framedConn)
	c.served++
	return c.served == c.faulty.Load()
}

// connState is the ConnState hook for net/http.
func (s *Server) connState(conn net.Conn, state http.ConnState) {
	c := conn.(*framedConn)
	if state == http.StateHijacked {
		c.finished.Store(true)
	}
	s.listener.ConnState(c.Conn, state)
}
