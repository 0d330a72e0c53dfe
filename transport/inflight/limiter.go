// Package inflight limits the number of deliveries in flight, the memory that they use, and
// the number of clients on the public listener.
package inflight

import (
	"container/list"
	"errors"
	"sync"
	"time"
)

var (
	// ErrOverload means that the limit on deliveries or bytes in flight has been reached.
	ErrOverload = errors.New("too many deliveries or bytes in flight")
	// ErrUnread means that there was no capacity to read and verify a delivery, or that it
	// was dropped to free capacity. Such a delivery must never be forwarded.
	ErrUnread = errors.New("no capacity left to read and verify the delivery")
)

// A Share is a part of the total capacity with its own limits, so that one kind of traffic
// cannot starve another.
type Share int

const (
	// Unread is for deliveries that are being read and verified. They can be dropped to free
	// capacity.
	Unread Share = iota
	// Verified is for deliveries with a valid signature.
	Verified
	// Overflow is for verified deliveries that do not fit in Verified, on routes that then
	// forward them without a claim.
	Overflow
	// Unsigned is for deliveries and handshakes that do not need a signature.
	Unsigned
	// Spare is for buffered pass-through bodies and for routes in observe mode.
	Spare
	shares
)

// A Limiter limits the deliveries in flight and the memory used by their bodies, parsed
// values and responses. It enforces a total limit, and a limit for each kind of traffic (see
// [Share]). Call Limit before using it. A Limiter is safe for concurrent use.
type Limiter struct {
	mu       sync.Mutex // guards the fields below
	total    int64      // bytes
	maxBytes int64
	shares   [shares]usage

	unread list.List // slots in the Unread share, oldest first, excluding dropped ones
	// leaving is the number of bytes still reserved by deliveries that were aborted to free
	// capacity. These bytes are about to be released.
	leaving int64
	freed   chan struct{} // closed to wake waiters; nil if there are none
}

// A usage tracks the capacity that one kind of traffic (a [Share]) is using, and its limits.
// If there is only one delivery of that kind, it may exceed maxBytes. Otherwise a large
// delivery could never be admitted.
type usage struct {
	deliveries, maxDeliveries int
	bytes, maxBytes           int64
}

// minUnread is the lowest limit on the number of deliveries being read at once.
const minUnread = 64

// Limit sets the limit on verified deliveries and the total limit on bytes. Each [Share] gets a
// fixed fraction of them. Unread overlaps with the others, because its deliveries are dropped
// when another share needs the memory.
func (l *Limiter) Limit(deliveries int, bytes int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.maxBytes = bytes
	set := func(s Share, deliveries int, bytes int64) {
		l.shares[s].maxDeliveries = deliveries
		l.shares[s].maxBytes = bytes
	}
	set(Unread, max(deliveries, minUnread), bytes/2)
	set(Verified, deliveries, bytes/2)
	set(Overflow, max(deliveries/4, 1), bytes/8)
	set(Unsigned, max(deliveries/2, 1), bytes/8)
	set(Spare, 0, bytes/4)
}

// Enter starts counting a new delivery among those that are being read and verified. If
// there are too many of those, it aborts the oldest one.
func (l *Limiter) Enter(s *Slot) {
	l.mu.Lock()
	defer l.mu.Unlock()
	own := &l.shares[Unread]
	for own.deliveries > 0 && own.deliveries >= own.maxDeliveries {
		oldest, _ := l.unread.Front().Value.(*Slot)
		l.drop(oldest)
	}
	s.limiter = l
	s.in = true
	s.reading = true
	s.share = Unread
	own.deliveries++
	s.element = l.unread.PushBack(s)
}

// Admit adds an already verified delivery of the given size, such as an inbox event. It
// reports whether there was capacity.
func (l *Limiter) Admit(s *Slot, bytes int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	own := &l.shares[Verified]
	if own.deliveries >= own.maxDeliveries || l.total+bytes > l.maxBytes || !own.fits(0, bytes, 0) {
		return false
	}
	s.limiter = l
	s.in = true
	s.share = Verified
	own.deliveries++
	l.add(s, bytes)
	return true
}

// drop aborts a delivery that has not been verified yet, by interrupting its read and
// cancelling its verification. l.mu must be held.
func (l *Limiter) drop(s *Slot) {
	l.unread.Remove(s.element)
	l.shares[Unread].deliveries--
	s.dropped = true
	l.leaving += s.bytes
	if s.cancel != nil {
		s.cancel()
	}
	l.wake() // the delivery may be waiting in Grow
	if s.reading {
		// If the connection does not support deadlines, the read has to end by itself.
		_ = s.control.SetReadDeadline(time.Unix(1, 0))
	}
}

// fits reports whether s can reserve n more bytes within the limits. leaving is a number of
// bytes to treat as free, because aborted deliveries are about to release them.
func (l *Limiter) fits(s *Slot, n, leaving int64) bool {
	own := &l.shares[s.share]
	if s.share == Unread {
		return l.total-leaving+n <= l.maxBytes && own.fits(s.bytes, n, leaving)
	}
	return l.total-leaving+n <= l.maxBytes && own.fits(s.bytes, n, 0)
}

func (u *usage) fits(mine, n, leaving int64) bool {
	return u.bytes-leaving+n <= u.maxBytes || u.bytes-leaving == mine
}

// costliest returns the delivery with the largest product of size and age, among those that
// are still being read or verified.
func (l *Limiter) costliest(now time.Time) (worst *Slot) {
	var cost float64
	for e := l.unread.Front(); e != nil; e = e.Next() {
		s, _ := e.Value.(*Slot)
		if c := float64(s.bytes) * float64(now.Sub(s.arrived)+time.Millisecond); worst == nil || c > cost {
			worst, cost = s, c
		}
	}
	return worst
}

// await unlocks l.mu and waits for wake. It returns false if limit fires first.
func (l *Limiter) await(limit <-chan time.Time) bool {
	if l.freed == nil {
		l.freed = make(chan struct{})
	}
	freed := l.freed
	l.mu.Unlock()
	defer l.mu.Lock()
	select {
	case <-freed:
		return true
	case <-limit:
		return false
	}
}

func (l *Limiter) wake() {
	if l.freed != nil {
		close(l.freed)
		l.freed = nil
	}
}

func (l *Limiter) add(s *Slot, n int64) {
	s.bytes += n
	l.shares[s.share].bytes += n
	l.total += n
	if s.dropped {
		l.leaving += n
	}
}

// Reserve reserves n bytes for buffering a pass-through or observed request (see [Spare]),
// and reports whether they were available. It implements forward.MemoryBudget.
func (l *Limiter) Reserve(n int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	own := &l.shares[Spare]
	if own.bytes+n > own.maxBytes || l.total+n > l.maxBytes {
		return false
	}
	own.bytes += n
	l.total += n
	return true
}

// Release releases n bytes reserved by Reserve.
func (l *Limiter) Release(n int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.shares[Spare].bytes -= n
	l.total -= n
	l.wake()
}

// A Count is a number of deliveries and the bytes reserved for them.
type Count struct{ Deliveries, Bytes int64 }

// InFlight returns the usage of all deliveries, and of those that are still being read or
// verified.
func (l *Limiter) InFlight() (all, unread Count) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for s := range l.shares {
		all.Deliveries += int64(l.shares[s].deliveries)
	}
	all.Bytes = l.total
	return all, Count{int64(l.shares[Unread].deliveries), l.shares[Unread].bytes}
}
