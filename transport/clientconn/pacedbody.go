package clientconn

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"sync"
	"time"

	"oncegate/transport/forward"
)

// ErrSlow: nothing of the body came for too long, or too little.
var ErrSlow = errors.New("the body came too slowly")

// A PacedBody is the body of a request that passes through, whose client has to get on
// with it: one that stalls must not keep the app's worker, nor what is held of it
// here. The client may be waited for as long as its Pace says; waiting uses
// that up, and what comes restores it, by the Pace's rate: so it is nginx's
// limit between two reads, and bytes that drip in don't begin it anew.
type PacedBody struct {
	io.ReadCloser
	control *http.ResponseController
	limit   time.Duration
	rate    int64 // bytes a second; 0: any byte restores all
	left    time.Duration
	most    int64 // bytes that may come; 0: any number
	came    int64

	mu   sync.Mutex // guards what follows
	over bool
	slow bool      // it was given up for that
	due  time.Time // when what is being read is given up; zero: nothing is
}

// A Pace is how a client has to get on with a body.
type Pace struct {
	Timeout time.Duration // that it may be waited for; 0: for ever
	MinRate int64         // bytes a second that restore it; 0: any byte restores all
	Most    int64         // bytes that may come; 0: any number
}

// NewPacedBody makes the body of a request a PacedBody. Nil, which does nothing: it
// has none.
func NewPacedBody(w http.ResponseWriter, r *http.Request, p Pace) *PacedBody {
	if r.ContentLength == 0 {
		return nil
	}
	b := &PacedBody{
		ReadCloser: r.Body, control: http.NewResponseController(w),
		limit: p.Timeout, rate: p.MinRate, left: p.Timeout, most: p.Most,
	}
	r.Body = b
	return b
}

// Arrived reports whether the server says that all of the body came with the head.
func (b *PacedBody) Arrived() bool {
	body, ok := b.ReadCloser.(interface{ Arrived() bool })
	return ok && body.Arrived()
}

// TooLarge reports whether a body is announced that is larger than may come.
func (b *PacedBody) TooLarge(r *http.Request) bool {
	return b != nil && b.most > 0 && r.ContentLength > b.most
}

func (b *PacedBody) Read(p []byte) (int, error) {
	if b.limit == 0 || b.Arrived() {
		return b.count(b.ReadCloser.Read(p))
	}
	start := time.Now()
	b.until(start.Add(b.left))
	n, err := b.count(b.ReadCloser.Read(p))
	if err == nil {
		b.progressed()
	}
	switch {
	case n > 0 && b.rate == 0:
		b.left = b.limit
	case b.rate > 0:
		b.left += time.Duration(n)*time.Second/time.Duration(b.rate) - time.Since(start)
		b.left = min(b.left, b.limit)
	}
	switch {
	case errors.Is(err, io.EOF):
		// From here on the server watches whether the client leaves.
		b.until(time.Time{})
	case errors.Is(err, os.ErrDeadlineExceeded) && b.giveUp():
		err = fmt.Errorf("%w: %w", ErrSlow, err)
	}
	return n, err
}

// count ends a body that is too large.
func (b *PacedBody) count(n int, err error) (int, error) {
	b.came += int64(n)
	if b.most > 0 && b.came > b.most {
		return 0, forward.ErrTooLarge
	}
	return n, err
}

// until sets the connection's deadline, while it is this body's to set. An error
// says that the connection has none.
func (b *PacedBody) until(t time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.over {
		b.due = t
		_ = b.control.SetReadDeadline(t)
	}
}

// progressed notes that nothing is waited for until the next read.
func (b *PacedBody) progressed() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.due = time.Time{}
}

// End leaves the connection's deadline to others. What is left of a body that has
// not ended can be waited for only until the last one set.
func (b *PacedBody) End() {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.over = true
}

// giveUp notes that the deadline was this body's, and is over.
func (b *PacedBody) giveUp() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.slow = b.slow || !b.over
	return b.slow
}

// Stalled reports whether the body was given up since it came too slowly, or is just
// about to be: the server ends the request's context before the read has returned.
func (b *PacedBody) Stalled() bool {
	if b == nil {
		return false
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.slow || !b.over && !b.due.IsZero() && !time.Now().Before(b.due)
}
