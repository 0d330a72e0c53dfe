package claimsapi

import (
	"context"
	"sync"
	"time"

	"oncegate/claims"
	"oncegate/lock"
	"oncegate/telemetry/outcome"
)

// A hold is an attempt that this process renews while a connection is open. It is touched
// under the lock of its ID.
type hold struct {
	attempt *lock.Attempt
	ticket  lock.Ticket
	out     outcome.Outcome
	started time.Time   // zero where another process began it
	timer   *time.Timer // of its next review
	peer    *peer       // guarded by holds.mu too
}

// A holdID names what one owner does about one claim.
type holdID struct {
	key   lock.Key
	owner lock.Owner
}

func idOf(t *lock.Ticket) holdID { return holdID{t.Key, t.Token.Owner()} }

// holds are all of a Server's.
type holds struct {
	mu     sync.Mutex // guards what follows
	byID   map[holdID]*hold
	locked map[holdID]chan struct{} // closed when it is unlocked
}

// lock keeps a call and its repetition, the end of its connection and its app limit from
// being served at the same time. It returns nil where ctx is over while it waits.
func (hs *holds) lock(ctx context.Context, id holdID) (unlock func()) {
	hs.mu.Lock()
	for other := hs.locked[id]; other != nil; other = hs.locked[id] {
		hs.mu.Unlock()
		select {
		case <-other:
		case <-ctx.Done():
			return nil
		}
		hs.mu.Lock()
	}
	defer hs.mu.Unlock()
	mine := make(chan struct{})
	hs.locked[id] = mine
	return func() {
		hs.mu.Lock()
		defer hs.mu.Unlock()
		delete(hs.locked, id)
		close(mine)
	}
}

func (hs *holds) get(id holdID) *hold {
	hs.mu.Lock()
	defer hs.mu.Unlock()
	return hs.byID[id]
}

func (hs *holds) put(h *hold, p *peer) {
	hs.mu.Lock()
	defer hs.mu.Unlock()
	h.peer, hs.byID[idOf(&h.ticket)] = p, h
}

// delete reports whether h was among them.
func (hs *holds) delete(h *hold) bool {
	hs.mu.Lock()
	defer hs.mu.Unlock()
	id := idOf(&h.ticket)
	if hs.byID[id] != h {
		return false
	}
	delete(hs.byID, id)
	return true
}

func (hs *holds) of(p *peer) (found []*hold) {
	hs.mu.Lock()
	defer hs.mu.Unlock()
	for _, h := range hs.byID {
		if h.peer == p {
			found = append(found, h)
		}
	}
	return found
}

// keep leaves an attempt to whoever renews it: the client, or its connection.
func (s *Server) keep(h *hold, by claims.Renewal, c *call) {
	if by != claims.ByConnection {
		h.attempt.Suspend()
		return
	}
	c.places.Add(-1) // the place in flight is the hold's now
	s.holds.put(h, c.peer)
	h.timer = time.AfterFunc(min(h.attempt.AppLeft(), reviewEvery), func() { s.review(h) })
}

const reviewEvery = 5 * time.Second

// review ends a hold at its app limit; and one that was settled on another replica, or cut by
// an operator, since this process would go on answering busy for it.
func (s *Server) review(h *hold) {
	id := idOf(&h.ticket)
	defer s.holds.lock(context.Background(), id)()
	switch left := h.attempt.AppLeft(); {
	case s.holds.get(id) != h:
	case h.attempt.Fenced():
		s.suspend(h)
	case left > 0:
		h.timer.Reset(min(left, reviewEvery))
	default:
		s.remove(h)
		s.settleUnknown(h, lock.ReasonTimeout, outcome.ErrorTimeout, "the app limit passed without a settle")
	}
}

// remove ends a hold, and reports whether it was one: then its attempt is the caller's.
func (s *Server) remove(h *hold) bool {
	if h == nil || !s.holds.delete(h) {
		return false
	}
	h.timer.Stop()
	s.inFlight.Add(-1)
	return true
}

// suspend ends a hold, if it is one, and writes nothing.
func (s *Server) suspend(h *hold) {
	if s.remove(h) {
		h.attempt.Suspend()
	}
}

// disconnected ends the holds of a connection that has ended.
func (s *Server) disconnected(p *peer) {
	var all sync.WaitGroup
	for _, h := range s.holds.of(p) {
		all.Go(func() {
			defer s.holds.lock(context.Background(), idOf(&h.ticket))()
			if h.peer != p || !s.remove(h) {
				return
			}
			if s.stopping.Err() == nil {
				s.settleUnknown(h, lock.ReasonBroken, outcome.ErrorBroken, "the client's connection ended without a settle")
			} else if err := h.attempt.HandOver(); err != nil {
				s.o.Log.Warn("a running claim could not be handed over; it will be found lapsed until its client settles it",
					"scope", h.ticket.Key.Scope, "key", outcome.Cut(h.ticket.Text), "error", err)
			}
		})
	}
	all.Wait()
}

// settleUnknown ends an attempt whose client has not said how it ended: not here, at least.
func (s *Server) settleUnknown(h *hold, reason string, class outcome.ErrorClass, detail string) {
	ended := time.Now()
	if h.attempt.Settle(lock.Ending{State: lock.StateUnknown, Reason: reason}) != lock.SettleFenced {
		h.out.Error, h.out.Detail = class, detail
		s.recordEnding(h, lock.StateUnknown, ended)
	}
}
