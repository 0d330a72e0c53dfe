package drill

import (
	"context"
	"net/http"
	"slices"
	"time"

	"oncegate/lock"
	"oncegate/telemetry/outcome"
)

// hurried is a schedule that gives up within retryFor.
func hurried(s lock.Schedule) lock.Schedule {
	s.Backoff = []time.Duration{retryEvery, time.Second, 3 * time.Second, 10 * time.Second}
	if most := len(s.Backoff) + 1; s.MaxTries == 0 || s.MaxTries > most {
		s.MaxTries = most
	}
	return s
}

// delivered waits until the workers have done what they will with this step's events, and
// returns what a sender would have been answered without the inbox.
func (d *drill) delivered(ctx context.Context) (result, error) {
	const maxEvents = 1000
	for lastRun := time.Now(); ; {
		left, err := d.gate.store.List(ctx, lock.Filter{Namespace: d.Config.Namespace, Scope: d.Route.Scope}, lock.Cursor{}, maxEvents)
		if err != nil {
			return result{}, err
		}
		left = slices.DeleteFunc(left, func(r lock.Record) bool { return !r.Acknowledged() })
		if len(left) == 0 {
			return result{status: http.StatusOK, word: outcome.Fresh}, nil
		}
		switch r := &left[0]; {
		case r.State == lock.StateRunning:
			lastRun = time.Now()
		case r.Scheduled() && r.State != lock.StateDead && time.Since(lastRun) < retryFor:
		case r.State == lock.StateUnknown && r.Scheduled():
			return result{status: d.relay.failure(), word: outcome.Settling}, nil
		case r.State == lock.StateUnknown:
			return result{status: d.relay.failure(), word: outcome.Held}, nil
		default:
			return result{status: d.relay.failure(), word: outcome.Failed}, nil
		}
		if err := pause(ctx, retryEvery/10); err != nil {
			return result{}, err
		}
	}
}
