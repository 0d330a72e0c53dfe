package drill

import (
	"context"
	"net/http"
	"slices"
	"time"

	"oncegate/lock"
	"oncegate/telemetry/outcome"
)

// shortSchedule returns a version of s that gives up within retryFor.
func shortSchedule(s lock.Schedule) lock.Schedule {
	s.Backoff = []time.Duration{retryEvery, time.Second, 3 * time.Second, 10 * time.Second}
	if most := len(s.Backoff) + 1; s.MaxTries == 0 || s.MaxTries > most {
		s.MaxTries = most
	}
	return s
}

// awaitInbox waits until the inbox workers have finished or given up on this step's events.
// It returns the result that a sender would have received without the inbox.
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
		if err := pause(ctx, retryEvery/10); err != nil {
			return result{}, err
		}
	}
}
