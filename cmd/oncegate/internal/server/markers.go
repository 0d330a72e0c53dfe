package server

import (
	"context"

	"oncegate/lock"
	"oncegate/telemetry/outcome"
)

// recordMarker logs and counts the result of a transaction that oncegate learned by reading the
// event's marker in the background. e names only a scope, so the result is counted for the
// first route that uses that scope.
func (s *service) recordMarker(e *lock.Event) {
	s.recorder.RecordMarker(e)
	class := outcome.ClassOfTransaction(e.Transaction)
	s.log.Info("found the result of an interrupted transaction", "scope", e.Scope, "key", outcome.Cut(e.Text), "attempt", e.Attempt, "transaction", class)
	for _, r := range s.engine.Table().All {
		if r.Scope == e.Scope {
			s.tel.CountTransaction(context.Background(), r.Name, class)
			s.fleet.counter.CountTransaction(r.Name, class)
			return
		}
	}
}
