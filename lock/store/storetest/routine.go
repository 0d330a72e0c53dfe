package storetest

import (
	"fmt"
	"testing"

	"oncegate/lock"
)

// Crowd is the number of done claims that a driver's test adds before it calls Routine.
const Crowd = 20_000

// FillRoutine stores the records that Routine expects: one claim in each common state, with
// the state's name as its event key.
func FillRoutine(t testing.TB, s lock.Store) {
	t.Helper()
	a, b, c := Begin("done"), Begin("unknown"), Begin("failed")
	running := Begin("running")
	running.Next.Lease = 0
	accepted := accept("pending", lock.DueNow)
	accepted.Next.Key = Begin("pending").Next.Key
	MustApply(t, s, a, b, c, running, accepted)
	MustApply(t, s, done(a.Next, "Webhook Handled"), unknown(b.Next), released(c.Next))
}

// Routine makes the calls that deliveries, background work and the dashboard repeat. The
// driver's test can then check the server's statistics to verify that no call scanned the
// done claims.
func Routine(t testing.TB, s Store) {
	t.Helper()
	claim := Begin(fmt.Sprint(lock.NewToken()))
	MustApply(t, s, claim)
	MustApply(t, s, done(claim.Next, "Webhook Handled"))
	if found, err := s.Read(t.Context(), []lock.Key{claim.Next.Key}); err != nil || !found[0].Exists() {
		t.Errorf("Read did not find the claim (error: %v)", err)
	}
	for _, state := range []lock.State{lock.StateRunning, lock.StateUnknown, lock.StateReleased, lock.StateAccepted} {
		sweep := lock.Filter{LeaseExpired: state == lock.StateRunning}
		for _, f := range []lock.Filter{sweep, {Scope: "stripe"}, {Newest: true}, {TextContains: state.String()}} {
			f.Namespace = "shop"
			f.State = state
			if found, err := s.List(t.Context(), f, lock.Cursor{}, 10); len(found) != 1 {
				t.Errorf("%+v: listed %d records, want 1 (error: %v)", f, len(found), err)
			}
		}
	}
	if due, err := s.Due(t.Context(), "shop", "stripe", 10); len(due) != 1 {
		t.Errorf("%d events are due, want 1 (error: %v)", len(due), err)
	}
	if backlogs, err := s.Backlogs(t.Context(), "shop"); backlogs["stripe"].Events != 1 {
		t.Errorf("Backlogs = %v, %v; want one event", backlogs, err)
	}
	if p, err := s.Purge(t.Context(), "shop", 10); err != nil || p.Removed != 0 {
		t.Errorf("Purge = %+v, %v; want nothing removed", p, err)
	}
}
