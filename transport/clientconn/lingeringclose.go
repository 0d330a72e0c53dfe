package clientconn

import (
	"errors"
	"io"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// lingerTime is how long the rest of a request is read after its answer. A sender
// that stalls holds up a shutdown for as long.
const lingerTime = 10 * time.Second

// Linger reads what is still to come of a request whose whole answer is written,
// and throws it away. Ending the connection at once would reset it under a sender
// that is still writing, and most senders never see the answer then (RFC 9112,
// section 9.6): nginx makes a 502 of it, whatever was said here.
func Linger(w http.ResponseWriter, rest io.Reader) {
	control := http.NewResponseController(w)
	if control.SetReadDeadline(time.Now().Add(lingerTime)) != nil || control.Flush() != nil {
		return // the server's own way of ending it holds
	}
	// However it ends, the connection ends after it: at once where its time is over,
	// and else by the server, which may read on until the sender ends it too.
	if _, err := io.Copy(io.Discard, rest); errors.Is(err, os.ErrDeadlineExceeded) {
		if conn, _, err := control.Hijack(); err == nil {
			conn.Close()
		}
	}
}

// A SharedBody may be read by the app's side, which may not have noticed yet that
// nobody waits for it, and by Linger.
type SharedBody struct {
	ended atomic.Bool

	mu   sync.Mutex // guards reading
	body io.Reader
}

// NewSharedBody shares a request's body.
func NewSharedBody(body io.Reader) *SharedBody { return &SharedBody{body: body} }

func (b *SharedBody) Read(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	n, err := b.body.Read(p)
	if err == io.EOF {
		b.ended.Store(true)
	}
	return n, err
}

// Unfinished reports whether there is a body, and it has not been read to its end.
func (b *SharedBody) Unfinished() bool { return b != nil && !b.ended.Load() }

// Reset ends a connection so that its client can't take it for the end of the
// answer, which in HTTP/1.0 is nothing but the connection's: nginx, which speaks
// HTTP/1.0 to what is behind it unless told otherwise, would pass half an answer
// on as a whole one.
func Reset(w http.ResponseWriter) {
	conn, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return // then the server closes it
	}
	if tcp, ok := conn.(interface{ SetLinger(sec int) error }); ok {
		_ = tcp.SetLinger(0) // closed all the same
	}
	conn.Close()
}
