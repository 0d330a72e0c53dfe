package inflight

import (
	"context"
	"time"
)

// Strangers are whoever asks the app for what needs no signature, while they are
// there or on their way. A connection on which the app works is nobody's to close, so
// all of them together have so many and no more: the rest is for deliveries that are
// verified. The zero Strangers are as many as come; it is safe for concurrent use once
// Admit was called.
type Strangers struct {
	slots   chan struct{} // nil: as many as come
	relieve func() bool   // closes a connection; nil: nobody can
}

// Admit says how many connections there are, and who can close one.
func (s *Strangers) Admit(connections int, relieve func() bool) {
	s.slots, s.relieve = nil, relieve
	if connections > 0 {
		s.slots = make(chan struct{}, connections/8*7)
	}
}

// How long those that were closed are waited for: they leave at once, unless the machine is
// very busy.
const (
	relieveTime  = time.Second
	relieveAgain = 50 * time.Millisecond
)

// Enter takes one in who leaves again, if there is room, or it can be made.
func (s *Strangers) Enter(ctx context.Context) bool {
	if s.slots == nil {
		return true
	}
	select {
	case s.slots <- struct{}{}:
		return true
	default:
	}
	limit := time.Now().Add(relieveTime)
	// One that was closed may have been a delivery, which has no slot.
	for s.relieve != nil && s.relieve() && time.Now().Before(limit) {
		again := time.NewTimer(relieveAgain)
		select {
		case s.slots <- struct{}{}:
			again.Stop()
			return true
		case <-ctx.Done():
			again.Stop()
			return false
		case <-again.C:
		}
	}
	return false
}

// Leave lets one go who entered.
func (s *Strangers) Leave() {
	if s.slots != nil {
		<-s.slots
	}
}

// Len returns how many there are.
func (s *Strangers) Len() int { return len(s.slots) }
