package batcher

import (
	"context"
	"time"

	"oncegate/lock"
)

const (
	// A round trip carries at most this many changes or keys of several callers, or this
	// many of one, and about as many bytes.
	maxBatchItems = 256
	maxCallItems  = 1024
	maxBatchBytes = 4 << 20
)

// A batch is what one round trip carries. Its memory serves the next one.
type batch[Q, A any] struct {
	calls     []*call[Q, A]
	requested []Q // a copy of theirs: a caller may go at any time
	replies   []reply[A]
	bytes     int
	keys      map[lock.Key]bool

	until  time.Time // when ctx ends
	ctx    context.Context
	cancel context.CancelFunc
}

// contextUntil returns the context of a round trip. Callers who come within a moment have the
// same deadline, so one often serves several round trips.
func (b *batch[Q, A]) contextUntil(until time.Time) context.Context {
	if !until.Equal(b.until) {
		if b.cancel != nil {
			b.cancel()
		}
		b.until = until
		b.ctx, b.cancel = context.WithDeadline(context.Background(), until)
	}
	return b.ctx
}

// add adds a call, and reports whether it fits. Key is nil where keys may occur twice.
func (b *batch[Q, A]) add(c *call[Q, A], key func(*Q) *lock.Key) bool {
	full := len(b.calls) > 0 && (len(b.requested)+len(c.requested) > maxBatchItems || b.bytes+c.bytes > maxBatchBytes)
	if full || key != nil && b.clash(c.requested, key) {
		return false
	}
	b.calls, b.requested, b.bytes = append(b.calls, c), append(b.requested, c.requested...), b.bytes+c.bytes
	return true
}

// clash reports whether a key of requested is taken, and takes all of them if not.
func (b *batch[Q, A]) clash(requested []Q, key func(*Q) *lock.Key) bool {
	for i := range requested {
		if b.keys[*key(&requested[i])] {
			return true
		}
	}
	if b.keys == nil {
		b.keys = map[lock.Key]bool{}
	}
	for i := range requested {
		b.keys[*key(&requested[i])] = true
	}
	return false
}

func (b *batch[Q, A]) reset() {
	clear(b.calls)
	clear(b.requested)
	clear(b.replies)
	clear(b.keys)
	b.calls, b.requested, b.replies, b.bytes = b.calls[:0], b.requested[:0], b.replies[:0], 0
}

// fitting is how many of the first of requested fit one round trip, one at least, and
// their size.
func fitting[Q any](requested []Q, size func(*Q) int) (n, bytes int) {
	for ; n < min(len(requested), maxCallItems); n++ {
		more := size(&requested[n])
		if n > 0 && bytes+more > maxBatchBytes {
			break
		}
		bytes += more
	}
	return n, bytes
}

// Fitting is how many of the first of a batch's changes fit one round trip: one at least.
func Fitting(batch []lock.Change) int {
	n, _ := fitting(batch, (*lock.Change).Size)
	return n
}
