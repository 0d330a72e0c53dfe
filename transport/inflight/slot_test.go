package inflight

import (
	"errors"
	"net/http"
	"testing"
	"testing/synctest"
	"time"
)

func enter(l *Limiter) *Slot {
	s := new(Slot)
	s.Bind(nil, http.NewResponseController(nil), time.Now())
	l.Enter(s)
	return s
}

func TestDroppedSlotStopsWaitingForCapacity(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l Limiter
		l.Limit(1, 200) // the Unread share gets 100 bytes
		holder, waiter := enter(&l), enter(&l)
		holder.ForceGrow(100)
		grown := make(chan error)
		go func() { grown <- waiter.Grow(1) }()
		synctest.Wait()
		start := time.Now()
		for !waiter.Dropped() {
			enter(&l)
		}
		if err := <-grown; !errors.Is(err, ErrUnread) || time.Since(start) > 0 {
			t.Errorf("Grow returned %v after %v, want ErrUnread immediately", err, time.Since(start))
		}
	})
}

func TestSlotWaitsForADroppedOneThatLeavesSlowly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l Limiter
		l.Limit(1, 200) // the Unread share gets 100 bytes
		hostile, genuine := enter(&l), enter(&l)
		hostile.ForceGrow(100)
		time.AfterFunc(3*time.Second, hostile.Leave)
		if err := genuine.Grow(1); err != nil {
			t.Errorf("Grow returned %v, want it to wait for the memory", err)
		}
	})
}
