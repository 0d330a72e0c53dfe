package drill

import (
	"context"
	"net/http"
	"slices"
	"time"

	"oncegate/internal/sleep"
	"oncegate/lock"
	"oncegate/telemetry/outcome"
)

// shortSchedule shortens the inbox's retry schedule s to at most five attempts a few seconds
// apart, so that the inbox gives up before the drill stops waiting (see retryFor).
func shortSchedule(s lock.Schedule) lock.Schedule {
	s.Backoff = []time.Duration{retryEvery, time.Second, 3 * time.Second, 10 * time.Second}
	if most := len(s.Backoff) + 1; s.MaxTries == 0 || s.MaxTries > most {
		s.MaxTries = most
	}
	return s
}

// awaitInbox waits until the inbox workers have delivered or given up on the current
// scenario's events. It converts their state to the response that a sender would have
// received without an inbox, so that the same checks work for both kinds of route.
func (d *drill) awaitInbox(ctx context.Context) (result, error) {
	const maxEvents = 1000
	for lastRun := time.Now(); ; {
		left, err := d.gate.store.List(ctx, lock.Filter{Namespace: d.Config.Namespace, Scope: d.Route.Scope}, lock.Cursor{}, maxEvents)
		if err != nil {
			return result{}, err
		}
		left = slices.DeleteFunc(left, func(r lock.Record) bool { return !r.Acknowledged() })
		if len(left) == 0 {
			return result{status: http.StatusOK, outcome: outcome.Fresh}, nil
		}
		switch r := &left[0]; {
		case r.State == lock.StateRunning:
			lastRun = time.Now()
		case r.Scheduled() && r.State != lock.StateDead && time.Since(lastRun) < retryFor:
		case r.State == lock.StateUnknown && r.Scheduled():
			return result{status: d.relay.failure(), outcome: outcome.Settling}, nil
		case r.State == lock.StateUnknown:
			return result{status: d.relay.failure(), outcome: outcome.Held}, nil
		default:
			return result{status: d.relay.failure(), outcome: outcome.Failed}, nil
		}
		if !sleep.For(ctx, retryEvery/10) {
			return result{}, ctx.Err()
		}
	}
}
