package claimsapi

import (
	"context"
	"sync"
	"time"

	"oncegate/config"
	"oncegate/lock"
	"oncegate/queue/claimsapi/wire"
	"oncegate/telemetry/outcome"
	"oncegate/transport/agentproto"
)

// agentTicket returns the ticket with which the queue worker runs the attempt, or nil if
// the attempt has no agent. The ticket needs no signature, because the worker receives it
// directly from oncegate in the reply to its begin call.
func agentTicket(a *lock.Attempt, scope *config.Scope) *agentproto.Ticket {
	t := agentproto.TicketFor(a)
	if t != nil {
		t.Mode = scope.Agent
		t.IgnoreTables = scope.IgnoreTables
		// The database closes a connection whose transaction is idle for t.Timeout. Extend that
		// limit, so that a slow job reaches its own timeout first.
		t.Timeout += int64(scope.Policy.Lease.Seconds())
	}
	return t
}

// withAgentOutcome returns end with details added, such as that a released attempt was rolled
// back. end is the outcome with which a queue worker settles its attempt, and o is the agent's
// own outcome. end.State never changes.
func withAgentOutcome(end lock.Outcome, o *agentproto.Outcome, flags lock.Flags) lock.Outcome {
	if o.Result == agentproto.Absent {
		end.MarkerAbsent = true
		return end
	}
	if refined := o.Settlement(flags); refined.State == end.State && end.State != lock.StateDone {
		refined.Hold = end.Hold
		return refined
	}
	return end
}

// detailAfter returns what the claim of h should store about the agent's outcome o. An error
// means that the claim's earlier attempts could not be read from the store.
func (s *Server) detailAfter(h *hold, p *lock.Policy, o *agentproto.Outcome) (*lock.Detail, error) {
	o.Message = "" // a job's payload is not stored, so its exception's message is not either
	claim := lock.Record{Flags: h.ticket.Flags, Attempt: h.ticket.Attempt, Generation: h.ticket.Generation}
	switch {
	case h.attempt != nil:
		claim.Detail = h.attempt.Record().Detail
	case claim.Partial():
		current := s.o.Gate.Peek(h.ticket.Key, p)
		if current.Err != nil {
			return nil, current.Err
		}
		claim.Detail = current.Record.Detail
	}
	return o.DetailAfter(&claim), nil
}

// noteAgent adds the agent's outcome, which the client has passed on, to the report.
func noteAgent(report *outcome.Report, o *agentproto.Outcome) {
	switch o.Result {
	case agentproto.Committed, agentproto.RolledBack, agentproto.Partial, agentproto.Busy:
		report.AgentResponded = true
		report.Agent = &agentproto.Outcome{Result: o.Result, Earlier: o.Earlier, Mode: o.Mode, Steps: o.Steps, Exception: o.Exception}
	case agentproto.Failed:
		report.AgentError = o.Error.Error()
		report.Detail = outcome.Cut(report.AgentError)
	}
}

// pruneEvery is the shortest time between two requests to prune the markers of one scope.
const pruneEvery = time.Minute

// A pruneSchedule records when a client was last asked to prune each scope's markers.
type pruneSchedule struct {
	mu   sync.Mutex // guards last
	last map[string]time.Time
}

// due returns true at most once per pruneEvery for each scope.
func (p *pruneSchedule) due(scope string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.last[scope]) < pruneEvery {
		return false
	}
	p.last[scope] = time.Now()
	return true
}

// pruneAge returns the age above which the queue worker should delete the scope's markers, or 0
// if the worker should delete none now. Workers do the deleting because oncegate cannot contact
// the PHP agent of an app that only runs jobs.
func (s *Server) pruneAge(c *call, scope *config.Scope) wire.Seconds {
	if !s.prunes.due(scope.Name) {
		return 0
	}
	ctx, cancel := context.WithTimeout(c.request.Context(), c.table.StoreTimeout)
	defer cancel()
	age, err := agentproto.PruneAge(ctx, s.o.Catalog, c.table.Namespace, scope.Name, scope.Policy.Retention)
	if err != nil {
		s.o.Log.Warn("could not determine which markers have expired; they will be pruned later", "scope", scope.Name, "error", err)
		return 0
	}
	return wire.SecondsOf(age)
}
