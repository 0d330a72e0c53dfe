package httpserver

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/net/http/httpguts"
)

// A response is the http.ResponseWriter for a request that is served without net/http. It
// ignores most write errors, because bufio.Writer returns them again on the final flush.
type response struct {
	conn     *conn
	header   http.Header
	deadline time.Time // write deadline
	head     bool      // the request's method is HEAD
	last     bool      // close the connection after this response
	hijacked bool

	status  int // 0 until the headers are written
	chunked bool
	left    int64    // remaining bytes of the Content-Length
	trailer []string // values of the Trailer header
}

// Header implements http.ResponseWriter.
func (w *response) Header() http.Header { return w.header }

// WriteHeader implements http.ResponseWriter.
func (w *response) WriteHeader(status int) {
	if w.status != 0 || w.hijacked {
		return
	}
	b := append(w.conn.out.AvailableBuffer(), "HTTP/1.1 "...)
	b = append(strconv.AppendInt(b, int64(status), 10), ' ')
	if text := http.StatusText(status); text != "" {
		b = append(b, text...)
	} else {
		b = fmt.Appendf(b, "status code %d", status)
	}
	b = append(b, "\r\n"...)
	delete(w.header, "Transfer-Encoding")
	if !hasBody(status) {
		delete(w.header, "Content-Length")
	}
	if status >= http.StatusOK {
		w.status = status
		w.frame()
	}
	b = appendLines(b, w.header)
	if _, declared := w.header["Date"]; !declared && w.status != 0 {
		b = append(b, dateLine()...)
	}
	_, _ = w.conn.out.Write(append(b, "\r\n"...))
	if w.status == 0 {
		_ = w.conn.out.Flush()
	}
}

func hasBody(status int) bool {
	return status >= http.StatusOK && status != http.StatusNoContent && status != http.StatusNotModified
}

// frame chooses the response's framing (RFC 9112, section 6.3) and whether to close the
// connection, and sets the headers accordingly.
func (w *response) frame() {
	h := w.header
	w.last = w.last || w.conn.server.draining.Load() || w.conn.at(receiving) ||
		httpguts.HeaderValuesContainsToken(h["Connection"], "close")
	if w.last {
		h["Connection"] = []string{"close"}
	}
	if w.status == http.StatusNotModified {
		delete(h, "Content-Type") // like net/http
	}
	if w.head || !hasBody(w.status) {
		return
	}
	if declared := h["Content-Length"]; len(declared) == 1 {
		if length, err := strconv.ParseUint(declared[0], 10, 63); err == nil {
			w.left = int64(length)
			return
		}
	}
	delete(h, "Content-Length")
	h["Transfer-Encoding"] = []string{"chunked"}
	w.chunked, w.trailer = true, h["Trailer"]
}

var withoutLineEnds = strings.NewReplacer("\r", " ", "\n", " ")

// appendLines appends the headers in sorted order. To prevent header injection, it skips
// invalid names and replaces line breaks in values.
func appendLines(b []byte, h http.Header) []byte {
	names := make([]string, 0, 24)
	for name := range h {
		if httpguts.ValidHeaderFieldName(name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	for _, name := range names {
		for _, value := range h[name] {
			b = append(append(b, name...), ": "...)
			b = append(append(b, withoutLineEnds.Replace(value)...), "\r\n"...)
		}
	}
	return b
}

// A date caches the Date header line for one second.
type date struct {
	second int64
	line   string
}

var lastDate atomic.Pointer[date]

func dateLine() string {
	now, d := time.Now(), lastDate.Load()
	if d == nil || d.second != now.Unix() {
		d = &date{now.Unix(), "Date: " + now.UTC().Format(http.TimeFormat) + "\r\n"}
		lastDate.Store(d)
	}
	return d.line
}

// Write implements http.ResponseWriter.
func (w *response) Write(p []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	out := w.conn.out
	switch {
	case w.hijacked:
		return 0, http.ErrHijacked
	case len(p) == 0, w.head:
		return len(p), nil
	case !hasBody(w.status):
		return 0, http.ErrBodyNotAllowed
	case w.chunked:
		_, _ = out.Write(append(strconv.AppendInt(out.AvailableBuffer(), int64(len(p)), 16), "\r\n"...))
		n, _ := out.Write(p)
		_, err := out.WriteString("\r\n")
		return n, err
	case int64(len(p)) > w.left:
		w.last = true
		return 0, http.ErrContentLength
	}
	w.left -= int64(len(p))
	return out.Write(p)
}

// finish completes the response and reports whether the connection can be reused.
func (w *response) finish() bool {
	if w.hijacked {
		return false
	}
	out := w.conn.out
	if w.chunked {
		b := appendLines(append(out.AvailableBuffer(), "0\r\n"...), w.trailers())
		_, _ = out.Write(append(b, "\r\n"...))
	}
	return out.Flush() == nil && w.left == 0 && !w.last
}

// trailers returns the headers that were declared as trailers or start with
// http.TrailerPrefix.
func (w *response) trailers() http.Header {
	trailers := http.Header{}
	for name, values := range w.header {
		bare, marked := strings.CutPrefix(name, http.TrailerPrefix)
		if marked || httpguts.HeaderValuesContainsToken(w.trailer, name) && httpguts.ValidTrailerHeader(name) {
			trailers[bare] = values
		}
	}
	return trailers
}

// FlushError supports [http.ResponseController.Flush].
func (w *response) FlushError() error {
	w.WriteHeader(http.StatusOK)
	return w.conn.out.Flush()
}

// EnableFullDuplex does nothing, because full duplex is always enabled.
func (*response) EnableFullDuplex() error { return nil }

// SetReadDeadline sets the deadline for reading the body. It may be called from any
// goroutine, and does nothing once the body has arrived.
func (w *response) SetReadDeadline(t time.Time) error {
	c := w.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.phase != receiving {
		return nil
	}
	return c.socket.SetReadDeadline(t)
}

// SetWriteDeadline sets the deadline for future writes.
func (w *response) SetWriteDeadline(t time.Time) error {
	w.deadline = t
	return nil
}

// Hijack implements http.Hijacker. The reader omits any part of the request body that has
// already arrived.
func (w *response) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	c := w.conn
	c.stopReading()
	if err := errors.Join(c.out.Flush(), c.socket.SetDeadline(time.Time{})); err != nil {
		w.last = true
		return nil, nil, err
	}
	if !c.advance(ending, released) {
		return nil, nil, http.ErrHijacked
	}
	w.hijacked = true
	c.server.listener.ConnState(c.socket, http.StateHijacked)
	in := io.MultiReader(bytes.NewReader(bytes.Clone(c.unread)), c.socket)
	return c.socket, bufio.NewReadWriter(bufio.NewReader(in), bufio.NewWriter(c.socket)), nil
}

// A socketWriter writes to the socket with the current response's deadline.
type socketWriter struct{ *conn }

func (w socketWriter) Write(p []byte) (n int, err error) {
	if err = w.arm(w.response.deadline); err == nil {
		n, err = w.socket.Write(p)
	}
	if err != nil {
		w.cancel()
	}
	return n, err
}

// arm sets the socket's write deadline. It keeps the old deadline if the new one is later by
// less than about 3% of the remaining time, because resetting a timer may wake a thread.
func (w socketWriter) arm(deadline time.Time) error {
	if later := deadline.Sub(w.armed); later == 0 || 0 < later && later < time.Until(deadline)/32 {
		return nil
	}
	w.armed = deadline
	return w.socket.SetWriteDeadline(deadline)
}
