package claimsapi

import (
	"errors"
	"net/http"
	"time"

	"oncegate/claims"
	"oncegate/lock"
	"oncegate/telemetry/outcome"
)

// withHandle serves an item that names an attempt, one call at a time for each. It is
// given the attempt's hold; where this process has none, one that lacks the attempt.
func (s *Server) withHandle(c *call, handle string, serve func(*hold, *lock.Policy) claims.Reply) claims.Reply {
	ticket, err := s.handles.open(handle)
	switch {
	case errors.Is(err, errHandle):
		return invalid("%s", err)
	case err != nil:
		return unavailable()
	}
	scope := c.scope(ticket.Key.Scope)
	if scope == nil {
		return forbiddenScope()
	}
	id := idOf(ticket)
	unlock := s.holds.lock(c.lockWaits, id)
	if unlock == nil {
		return unavailable()
	}
	defer unlock()
	h := s.holds.get(id)
	if h != nil && h.ticket.Attempt == ticket.Attempt && h.ticket.Token != ticket.Token {
		s.suspend(h) // its begin was repeated: the store knows which token is the last
	}
	if h == nil || h.ticket.Token != ticket.Token {
		h = &hold{ticket: *ticket, out: outcome.Outcome{Scope: scope.Name, Key: ticket.Text, At: c.arrived, Payload: ticket.Payload}}
	}
	return serve(h, &scope.Policy)
}

func (s *Server) renew(c *call, r *claims.RenewRequest) claims.Reply {
	if !validRenewal(r.Renew) {
		return invalid("%s", errRenewal)
	}
	return s.withHandle(c, r.Handle, func(h *hold, p *lock.Policy) claims.Reply {
		var err error
		switch {
		case h.attempt != nil:
			err = h.attempt.Renew()
			if r.Renew == claims.ByConnection {
				s.holds.put(h, c.peer)
			}
		case r.Renew == claims.ByConnection && !s.reserve(c):
			return overload()
		default:
			if h.attempt, err = s.o.Gate.Resume(&h.ticket, p); err == nil {
				s.suspend(s.holds.get(idOf(&h.ticket))) // an earlier attempt of the same owner's
				s.keep(h, r.Renew, c)
			}
		}
		switch {
		case errors.Is(err, lock.ErrEnded):
			s.suspend(h)
			return claims.Reply{Result: claims.Lost}
		case err != nil:
			return unavailable()
		}
		return claims.Reply{Result: claims.Stands, Lease: claims.SecondsOf(p.Lease), MayRunFor: claims.SecondsOf(h.attempt.AppLeft() - stopTime)}
	})
}

func (s *Server) settle(c *call, item *claims.SettleRequest) claims.Reply {
	ending, ok := endingOf(item)
	if !ok {
		return invalid("ending must be done, released or unknown")
	}
	return s.withHandle(c, item.Handle, func(h *hold, p *lock.Policy) claims.Reply {
		var settled lock.Settlement
		var err error
		if s.remove(h) {
			settled = h.attempt.SettleOwned(ending)
		} else if settled, err = s.o.Gate.SettleTicket(&h.ticket, p, ending); err != nil {
			return unavailable()
		}
		if !settled.Repeated && (settled.Result != lock.SettleFenced || ending.State == lock.StateDone) {
			h.out.Detail = outcome.Cut(item.Detail)
			s.recordEnding(h, ending.State, c.arrived)
		}
		switch {
		case settled.Result == lock.SettleFenced:
			return claims.Reply{Result: claims.Lost}
		case settled.Result == lock.SettlePending:
			return claims.Reply{Result: claims.Pending}
		case settled.Late:
			return claims.Reply{Result: claims.Late}
		}
		return claims.Reply{Result: claims.Stands}
	})
}

func endingOf(item *claims.SettleRequest) (e lock.Ending, ok bool) {
	e = lock.Ending{Reason: lock.ReasonAnswered, Answered: true}
	switch item.Ending {
	case claims.EndDone:
		e.State, e.Answer = lock.StateDone, &lock.Answer{Status: http.StatusOK, Body: []byte(item.Answer)}
		if len(item.Answer) > claims.MaxAnswer { // it is done all the same
			e.Reason, e.Answer.Body, e.Answer.Stub = lock.ReasonOversized, nil, true
		}
	case claims.EndReleased:
		e.State = lock.StateReleased
	case claims.EndUnknown:
		e.State = lock.StateUnknown
	}
	return e, e.State != lock.StateNone
}

// recordEnding records an attempt whose work ended at the time given.
func (s *Server) recordEnding(h *hold, state lock.State, ended time.Time) {
	out := &h.out
	out.Attempt, out.Duplicate, out.SecondRun = h.ticket.Attempt, h.ticket.Attempt > 1, h.ticket.Mark&lock.MarkDoubt != 0
	out.Settle = time.Since(ended)
	if !h.started.IsZero() {
		out.Upstream = ended.Sub(h.started)
	}
	result := outcome.Fresh
	switch state {
	case lock.StateReleased:
		result, out.State = outcome.Failed, state
	case lock.StateUnknown:
		result, out.State = outcome.Unknown, state
	}
	s.record(out, result)
}
