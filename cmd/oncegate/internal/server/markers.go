package server

import (
	"context"

	"oncegate/lock"
	"oncegate/telemetry/outcome"
)

// recordMarker logs and counts the result of a transaction that was resolved in the
// background. The result is attributed to the first route of its scope.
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
