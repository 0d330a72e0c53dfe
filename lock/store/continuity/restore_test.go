package continuity_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"oncegate/lock"
	"oncegate/lock/store/continuity"
)

var eventKey = lock.KeyOf("shop", "stripe", "evt_1")

func (f *fixture) event() lock.Record {
	f.t.Helper()
	records, err := f.mem.Read(f.t.Context(), []lock.Key{eventKey})
	f.want(err, nil)
	return records[0]
}

// setEvent creates or replaces the claim that event returns.
func (f *fixture) setEvent(r lock.Record) {
	f.t.Helper()
	r.Key = eventKey
	r.Version = lock.NewVersion()
	r.Cause = causeOf[r.State]
	r.Normalize()
	_, err := f.mem.Apply(f.t.Context(), []lock.Change{{Expect: f.event().Version, Next: r}})
	f.want(err, nil)
}

// restored returns what becomes of the claim r when a backup that contains it is restored.
func (f *fixture) restored(r lock.Record) lock.Record {
	f.t.Helper()
	f.setEvent(r)
	_, err := continuity.HoldRestored(f.t.Context(), f, "shop")
	f.want(err, nil)
	return f.event()
}

func TestRestoredInboxEventIsHeldUnderRetry(t *testing.T) {
	for _, state := range []lock.State{lock.StateAccepted, lock.StateRunning, lock.StateUnknown} {
		t.Run(state.String(), func(t *testing.T) {
			withFixture(t, func(t *testing.T, f *fixture) {
				got := f.restored(lock.Record{State: state, Flags: lock.FlagAcknowledged})
				policy := lock.Policy{OnUnknown: lock.RetryUnknown}
				if held := policy.Holds(&got); got.State != lock.StateUnknown || !held {
					t.Errorf("the event is %s (held: %t), want unknown and held", got.State, held)
				}
			})
		})
	}
}

// An attempt since the backup may have run without the agent, so a missing marker proves nothing.
func TestMarkerDoesNotDecideARestoredEvent(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		got := f.restored(lock.Record{State: lock.StateUnknown, Flags: lock.FlagAcknowledged | lock.FlagAgent})
		if policy := (lock.Policy{Agent: true}); policy.MarkerDecides(&got) {
			t.Error("the event is left to its marker, want it left to an operator")
		}
	})
}

func TestRestoredEventStillWaitsForTheApp(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		got := f.restored(lock.Record{State: lock.StateUnknown, Flags: lock.FlagAcknowledged, MayRunFor: time.Minute})
		if got.MayRunFor != time.Minute {
			t.Errorf("MayRunFor = %v, want 1m", got.MayRunFor)
		}
	})
}

// A racingStore marks the fixture's event done just after each read that finds it running.
type racingStore struct{ *fixture }

func (s racingStore) Read(ctx context.Context, keys []lock.Key) ([]lock.Record, error) {
	records, err := s.fixture.Read(ctx, keys)
	if slices.Contains(keys, eventKey) && s.event().State == lock.StateRunning {
		s.setEvent(lock.Record{State: lock.StateDone})
	}
	return records, err
}

func TestEventThatSucceedsWhileTheInboxIsBeingHeldStaysDone(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.setEvent(lock.Record{State: lock.StateRunning, Flags: lock.FlagAcknowledged})
		_, err := continuity.HoldRestored(t.Context(), racingStore{f}, "shop")
		f.want(err, nil)
		if got := f.event().State; got != lock.StateDone {
			t.Errorf("the event is %s, want done", got)
		}
	})
}
