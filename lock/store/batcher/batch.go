package batcher

import "oncegate/lock"

const (
	// A round trip contains at most maxBatchItems changes or keys if it combines several
	// calls, or maxCallItems from a single call. Its size is limited to about maxBatchBytes.
	maxBatchItems = 256
	maxCallItems  = 1024
	maxBatchBytes = 4 << 20
)

// A batch contains the calls of one round trip.
type batch[Q, A any] struct {
	calls     []*call[Q, A]
	requested []Q // copied, because a caller may return at any time
	replies   []reply[A]
	bytes     int
	keys      map[lock.Key]bool
}

// add adds c to the batch if it fits, and reports whether it did. key is nil if duplicate
// keys are allowed.
func (b *batch[Q, A]) add(c *call[Q, A], key func(*Q) *lock.Key) bool {
	overLimit := len(b.requested)+len(c.requested) > maxBatchItems || b.bytes+c.bytes > maxBatchBytes
	if overLimit && len(b.calls) > 0 { // an oversized call gets a batch of its own
		return false
	}
	if key != nil && b.clash(c.requested, key) {
		return false
	}
	b.calls = append(b.calls, c)
	b.requested = append(b.requested, c.requested...)
	b.bytes += c.bytes
	return true
}

// clash reports whether any key in requested is already in the batch. If not, it reserves
// all of them.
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

// fitting returns the number and total size of the leading items that fit in one round trip.
// The first item always fits.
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

// Fitting returns how many leading changes of batch fit in one round trip. The first change
// always fits.
func Fitting(batch []lock.Change) int {
	n, _ := fitting(batch, (*lock.Change).Size)
	return n
}
