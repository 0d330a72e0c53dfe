package doctor

import (
	"testing"

	"oncegate/admin"
	"oncegate/telemetry/fleet"
)

func TestInbox(t *testing.T) {
	routed, note := []string{"stripe"}, &fleet.Note{Who: "alice"}
	for _, c := range []struct {
		in      admin.Inbox
		verdict Verdict
		text    string
	}{
		{admin.Inbox{Routes: routed, Events: 2, Full: 79, Overdue: 60}, OK, "2 events are stored and not done"},
		{admin.Inbox{Routes: routed, Full: 80}, Error, "80 % full"},
		{admin.Inbox{Events: 1, Pending: 1}, Error, "no route"},
		{admin.Inbox{Events: 2, Unknown: 1, Dead: 1}, Error, "1 event but has no route"},
		{admin.Inbox{Routes: routed, Events: 1, Dead: 1}, Warning, "1 event is dead"},
		{admin.Inbox{Routes: routed, Paused: note}, Warning, "paused by alice"},
		{admin.Inbox{Routes: routed, Paused: note, Overdue: 3600}, Error, "paused by alice"},
		{admin.Inbox{Routes: routed, Overdue: 3600}, Error, "no replica is delivering"},
		{admin.Inbox{Routes: routed, Events: 5, BreakerOpen: []string{"pod"}}, Error, "open circuit breaker on pod"},
	} {
		var r Report
		r.inbox(&c.in)
		want(t, r, "inbox", c.verdict, c.text)
	}
}
