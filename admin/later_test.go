package admin_test

import (
	"testing"
	"time"

	"oncegate/admin"
	"oncegate/config"
	"oncegate/lock"
)

func TestLaterDelivery(t *testing.T) {
	type change = func(*lock.Record)
	asIs := func(*lock.Record) {}
	held := func(r *lock.Record) { r.Flags = lock.FlagHold }
	settling := func(r *lock.Record) { r.MayRunFor = time.Minute }
	expired := func(r *lock.Record) { r.Flags, r.Lease = lock.FlagHold, -time.Second }
	deadLetter := func(r *lock.Record) { r.Schedule.Exhausted = true }
	stored := func(cause lock.Cause) change {
		return func(r *lock.Record) {
			r.Cause = cause
			r.Request = lock.Seal([]byte("request"))
			r.Reschedule()
			r.Normalize()
		}
	}
	for _, c := range []struct {
		name          string
		state         lock.State
		change        change
		direct, inbox admin.LaterDelivery
	}{
		{"done", lock.StateDone, asIs, admin.LaterReplayed, admin.LaterReplayed},
		{"failed", lock.StateReleased, asIs, admin.LaterRuns, admin.LaterRuns},
		{"forgotten", lock.StateTombstone, asIs, admin.LaterRuns, admin.LaterRuns},
		{"running", lock.StateRunning, asIs, admin.LaterWaits, admin.LaterWaits},
		{"unknown", lock.StateUnknown, asIs, admin.LaterRuns, admin.LaterRuns},
		{"perhaps still running", lock.StateUnknown, settling, admin.LaterWaits, admin.LaterRuns},
		{"held", lock.StateUnknown, held, admin.LaterRejected, admin.LaterInInbox},
		{"about to be held", lock.StateRunning, expired, admin.LaterRejected, admin.LaterInInbox},
		{"pending", lock.StateAccepted, stored(lock.CauseStored), admin.LaterInInbox, admin.LaterInInbox},
		{"run by a worker", lock.StateRunning, stored(""), admin.LaterWaits, admin.LaterInInbox},
		{"dead", lock.StateDead, stored(lock.CauseResponded), admin.LaterInInbox, admin.LaterInInbox},
		{"dead with an old signature", lock.StateDead, stored(lock.CauseUnverified), admin.LaterRuns, admin.LaterRuns},
		{"dead letter", lock.StateReleased, deadLetter, admin.LaterNotExpected, admin.LaterNotExpected},
	} {
		t.Run(c.name, func(t *testing.T) {
			svc, _, put := newService(t)
			put("stripe", "evt_1", c.state, c.change)
			for handling, want := range map[config.Handling]admin.LaterDelivery{
				config.HandleDirect: c.direct, config.HandleInbox: c.inbox,
				config.HandleObserve: admin.LaterPassesThrough, config.HandleOff: admin.LaterPassesThrough,
			} {
				svc.Config = func() *config.Config {
					return &config.Config{Routes: []*config.Route{{Name: "stripe", Scope: "stripe", Handling: handling}}}
				}
				if got := show(t, svc, "evt_1").LaterDelivery; got != want {
					t.Errorf("%s route: got %q, want %q", handling, got, want)
				}
				if got := find(t, svc, admin.Query{Limit: 1}).Events[0].LaterDelivery; got != want {
					t.Errorf("%s route: got %q in a list, want %q", handling, got, want)
				}
			}
		})
	}
}

func TestNoDeliveryIsExpectedWithoutARoute(t *testing.T) {
	svc, _, put := newService(t)
	put("removed", "evt_1", lock.StateReleased)
	if got := find(t, svc, admin.Query{Limit: 1}).Events[0].LaterDelivery; got != admin.LaterNotExpected {
		t.Errorf("got %q, want %q", got, admin.LaterNotExpected)
	}
}
