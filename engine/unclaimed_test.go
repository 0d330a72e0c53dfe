package engine_test

import (
	"context"
	"testing"

	"oncegate/engine/enginetest"
	"oncegate/lock"
	"oncegate/lock/store/memstore"
	"oncegate/telemetry/fleet"
	"oncegate/telemetry/outcome"
)

// A fullStore rejects every write and, if it is unreadable, every read.
type fullStore struct {
	enginetest.Store
	unreadable bool
}

func (fullStore) Apply(context.Context, []lock.Change) ([]lock.Result, error) {
	return nil, lock.ErrUnavailable
}

func (s fullStore) Read(ctx context.Context, keys []lock.Key) ([]lock.Record, error) {
	if s.unreadable {
		return nil, lock.ErrUnavailable
	}
	return s.Store.Read(ctx, keys)
}

func TestDuplicateDuringAnOutageIsListedOnlyIfItsEventHasFailed(t *testing.T) {
	for name, c := range map[string]struct {
		unreadable bool
		settings   string
		status     int
		duplicate  outcome.Result
		listed     int
	}{
		"writes fail":          {false, "", 200, outcome.Settling, 0},
		"with a secondary key": {false, "\nsecondary_key: {json: /id}", 200, outcome.Settling, 0},
		"reads fail too":       {true, "", 200, outcome.Unavailable, 0},
		"the app failed":       {false, "", 500, outcome.Unavailable, 1},
	} {
		enginetest.Run(t, name, func(t *testing.T) {
			f := newReplica(t, fullStore{memstore.New(), c.unreadable}, acmeRoute(jsonID+c.settings))
			f.App.Reply(c.status, "")
			f.call(t.Context(), f.request(event), f.Engine.ForwardDuringOutage).want(t, c.status, outcome.Unclaimed)

			tracker := fleet.NewTracker()
			tracker.Record(f.expect(event, 503, c.duplicate).report)
			signals := map[string]fleet.Signals{"acme": {}}
			tracker.AddUnsaved(signals)
			if got := signals["acme"].Rejected; len(got) != c.listed {
				t.Errorf("unfinished deliveries = %+v, want %d", got, c.listed)
			}
		})
	}
}
