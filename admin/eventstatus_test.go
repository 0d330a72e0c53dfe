package admin_test

import (
	"testing"
	"time"

	"oncegate/admin"
	"oncegate/lock"
)

func TestStatusFilterMatchesShownStatus(t *testing.T) {
	svc, _, put := newService(t)
	svc.Scopes = func() []admin.Scope { return []admin.Scope{{Name: "stripe", Retention: time.Hour, Attempts: 2}} }
	// Each event's key is its expected status.
	put("stripe", "pending", lock.StateAccepted, acknowledged)
	put("stripe", "running", lock.StateRunning)
	put("stripe", "done", lock.StateDone)
	put("stripe", "failed", lock.StateReleased)
	put("stripe", "unknown", lock.StateUnknown)
	put("stripe", "held", lock.StateUnknown, func(r *lock.Record) { r.NoResponses, r.Unknowns = 2, 2 })
	put("stripe", "dead", lock.StateDead, acknowledged)
	put("stripe", "discarded", lock.StateDead, acknowledged)
	act(t, svc, admin.ActionDiscard, "discarded")

	for _, status := range []string{"pending", "running", "done", "failed", "unknown", "held", "dead", "discarded"} {
		events := find(t, svc, admin.Query{Status: status, Limit: 9}).Events
		if len(events) != 1 {
			t.Fatalf("filter %s returned %+v, want one event", status, events)
		}
		if got := events[0].Key; got != status {
			t.Errorf("key = %q, want %q", got, status)
		}
		if got := string(events[0].Status); got != status {
			t.Errorf("status = %q, want %q", got, status)
		}
	}
}
