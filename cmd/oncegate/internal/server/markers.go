package server

import (
	"oncegate/lock"
	"oncegate/telemetry/outcome"
	"oncegate/transport/agentproto"
)

// recordMarker logs and counts an attempt's result after a background check has read it from the
// event's marker. e has a scope but no route, so the result is counted for the first route that
// uses that scope.
func (s *service) recordMarker(e *lock.Event) {
	s.recorder.RecordMarker(e)
	found := agentproto.OutcomeOf(e.Answer)
	s.log.Info("found the result of an interrupted attempt", "scope", e.Key.Scope, "key", outcome.Cut(e.Text), "attempt", e.Attempt, "agent", found.Result)
	for _, r := range s.engine.Table().All {
		if r.Scope == e.Key.Scope {
			found.Mode = r.Agent
			s.fleet.counter.CountTransaction(r.Name, outcome.ClassOfTransaction(found))
			return
		}
	}
}
