package inflight

import (
	"container/list"
	"context"
	"net/http"
	"time"
)

// A Slot is the capacity reserved for one delivery. It cannot be reused after Leave.
type Slot struct {
	limiter *Limiter
	arrived time.Time
	cancel  context.CancelFunc // cancels verification
	control *http.ResponseController

	// These fields are guarded by limiter.mu.
	in      bool
	share   Share
	bytes   int64
	reading bool // the limiter may set the connection's read deadline
	dropped bool
	element *list.Element
}

// Bind tells the Limiter when the delivery arrived and how to drop it: cancel aborts
// verification, and control interrupts reading. Call it before Enter. cancel may be nil if
// verification never blocks.
func (s *Slot) Bind(cancel context.CancelFunc, control *http.ResponseController, arrived time.Time) {
	s.arrived = arrived
	s.cancel = cancel
	s.control = control
}

// FinishRead clears the read deadline and stops the Limiter from changing it.
func (s *Slot) FinishRead() {
	s.limiter.mu.Lock()
	defer s.limiter.mu.Unlock()
	s.reading = false
	if !s.dropped {
		_ = s.control.SetReadDeadline(time.Time{})
	}
}

// Dropped reports whether the delivery was dropped to free capacity.
func (s *Slot) Dropped() bool {
	if s.limiter == nil {
		return false
	}
	s.limiter.mu.Lock()
	defer s.limiter.mu.Unlock()
	return s.dropped
}

// Move counts a delivery that has been read against the limits of another kind of traffic,
// such as [Verified], instead of [Unread]. If the delivery does not fit there, Move changes
// nothing and returns false.
func (s *Slot) Move(to Share) bool {
	l := s.limiter
	l.mu.Lock()
	defer l.mu.Unlock()
	own := &l.shares[to]
	tooLarge := own.bytes > 0 && own.bytes+s.bytes > own.maxBytes
	if own.deliveries >= own.maxDeliveries || tooLarge {
		return false
	}
	if s.dropped { // verification finished anyway, so undo the drop
		s.dropped = false
		l.leaving -= s.bytes
	} else {
		l.unread.Remove(s.element)
		l.shares[Unread].deliveries--
	}
	l.shares[Unread].bytes -= s.bytes
	s.share = to
	own.deliveries++
	own.bytes += s.bytes
	l.wake()
	return true
}

// leavingTime limits the wait for dropped deliveries to release their memory. They normally
// do so immediately, but need seconds if an attack also exhausts the CPU. Giving up sooner would
// reject a genuine delivery whose sender is still waiting.
const leavingTime = 5 * time.Second

// Grow reserves n more bytes. To make space, it may abort other deliveries that are still
// being read or verified, starting with the largest product of size and age. On failure it
// returns ErrUnread if s itself is still being read or verified, and ErrOverload otherwise.
func (s *Slot) Grow(n int64) error {
	l := s.limiter
	l.mu.Lock()
	defer l.mu.Unlock()
	var limit <-chan time.Time
	for !s.dropped {
		switch {
		case l.fits(s, n, 0):
			l.add(s, n)
			return nil
		case l.fits(s, n, l.leaving):
			if limit == nil {
				limit = time.After(leavingTime)
			}
			if !l.await(limit) {
				return s.capacityError()
			}
		default:
			victim := l.costliest(time.Now())
			if victim == nil || victim == s {
				return s.capacityError()
			}
			if s.share != Unread && !l.shares[s.share].fits(s.bytes, n, 0) {
				return s.capacityError()
			}
			l.drop(victim)
		}
	}
	return ErrUnread
}

func (s *Slot) capacityError() error {
	if s.share == Unread {
		return ErrUnread
	}
	return ErrOverload
}

// ForceGrow reserves n more bytes, even if that exceeds the limits.
func (s *Slot) ForceGrow(n int64) {
	s.limiter.mu.Lock()
	defer s.limiter.mu.Unlock()
	s.limiter.add(s, n)
}

// Admitted reports whether the delivery has capacity to be forwarded, because [Slot.Move] or
// [Limiter.Admit] has succeeded. Until then, it has capacity only to be read and verified.
func (s *Slot) Admitted() bool {
	s.limiter.mu.Lock()
	defer s.limiter.mu.Unlock()
	return s.share != Unread
}

// Reserved returns the number of bytes reserved for the delivery.
func (s *Slot) Reserved() int64 {
	s.limiter.mu.Lock()
	defer s.limiter.mu.Unlock()
	return s.bytes
}

// Shrink reduces the reservation to at most the given number of bytes.
func (s *Slot) Shrink(to int64) {
	l := s.limiter
	l.mu.Lock()
	defer l.mu.Unlock()
	if !s.in || s.bytes <= to {
		return
	}
	l.add(s, to-s.bytes)
	l.wake()
}

// Leave releases the slot and its bytes. Further calls do nothing.
func (s *Slot) Leave() {
	l := s.limiter
	if l == nil {
		return // the slot was never entered
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if !s.in {
		return
	}
	s.in = false
	l.add(s, -s.bytes)
	if !s.dropped {
		l.shares[s.share].deliveries--
		if s.share == Unread {
			l.unread.Remove(s.element)
		}
	}
	l.wake()
}
