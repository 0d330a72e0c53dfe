package inflight

import (
	"container/list"
	"context"
	"net/http"
	"time"
)

// A Slot is one delivery's place in flight. It is entered once and left once.
type Slot struct {
	limiter *Limiter
	arrived time.Time
	cancel  context.CancelFunc // what goes on before it is verified
	control *http.ResponseController

	// guarded by the limiter's mutex
	in      bool
	share   Share
	bytes   int64
	reading bool // its connection's deadline is the limiter's to set
	dropped bool
	element *list.Element
}

// Bind says what a Slot that has not entered yet is of: when the delivery arrived,
// its connection, and how what is done for it before it is verified is ended. Both are
// the Limiter's to use until the delivery has another share. cancel may be nil where
// nothing but its body and room is waited for.
func (s *Slot) Bind(cancel context.CancelFunc, control *http.ResponseController, arrived time.Time) {
	s.arrived, s.cancel, s.control = arrived, cancel, control
}

// Read ends the reading, after which the connection's deadline is the server's.
func (s *Slot) Read() {
	s.limiter.mu.Lock()
	defer s.limiter.mu.Unlock()
	s.reading = false
	if !s.dropped {
		_ = s.control.SetReadDeadline(time.Time{})
	}
}

// Dropped reports whether a delivery was dropped for another.
func (s *Slot) Dropped() bool {
	if s.limiter == nil {
		return false
	}
	s.limiter.mu.Lock()
	defer s.limiter.mu.Unlock()
	return s.dropped
}

// Move takes a delivery, with its bytes, from the unread to another share, if that
// has room.
func (s *Slot) Move(to Share) bool {
	l := s.limiter
	l.mu.Lock()
	defer l.mu.Unlock()
	own := &l.shares[to]
	if own.deliveries >= own.mostDeliveries || own.bytes > 0 && own.bytes+s.bytes > own.mostBytes {
		return false
	}
	if s.dropped { // too late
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

// leavingTime is how long those that were dropped are waited for: they leave at once, unless the machine is
// very busy.
const leavingTime = time.Second

// Grow takes n more bytes. Where there is no room, unread deliveries are dropped,
// first the one that has held most for longest; which may be this one.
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
				return s.noRoom()
			}
		default:
			victim := l.costliest(time.Now())
			if victim == nil || victim == s || s.share != Unread && !l.shares[s.share].fits(s.bytes, n, 0) {
				return s.noRoom()
			}
			l.drop(victim)
		}
	}
	return ErrUnread
}

func (s *Slot) noRoom() error {
	if s.share == Unread {
		return ErrUnread
	}
	return ErrOverload
}

// Hold counts n more bytes, room or not.
func (s *Slot) Hold(n int64) {
	s.limiter.mu.Lock()
	defer s.limiter.mu.Unlock()
	s.limiter.add(s, n)
}

// Seated reports whether the delivery is unread no more.
func (s *Slot) Seated() bool {
	s.limiter.mu.Lock()
	defer s.limiter.mu.Unlock()
	return s.share != Unread
}

// Held returns how many bytes the delivery takes.
func (s *Slot) Held() int64 {
	s.limiter.mu.Lock()
	defer s.limiter.mu.Unlock()
	return s.bytes
}

// Shrink gives back all but so many bytes.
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

// Leave gives the delivery and its bytes back, the first time.
func (s *Slot) Leave() {
	l := s.limiter
	if l == nil {
		return // it never came in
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
