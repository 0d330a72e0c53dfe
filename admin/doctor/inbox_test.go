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
		{admin.Inbox{Routes: routed, Full: 80}, Fault, "80 % full"},
		{admin.Inbox{Events: 1, Accepted: 1}, Fault, "no route"},
		{admin.Inbox{Events: 2, Unknown: 1, Dead: 1}, Fault, "1 event for which there is no route"},
		{admin.Inbox{Routes: routed, Events: 1, Dead: 1}, Warning, "1 event is dead"},
		{admin.Inbox{Routes: routed, Paused: note}, Warning, "paused by alice"},
		{admin.Inbox{Routes: routed, Paused: note, Overdue: 3600}, Fault, "paused by alice"},
		{admin.Inbox{Routes: routed, Overdue: 3600}, Fault, "no replica delivers"},
		{admin.Inbox{Routes: routed, Events: 5, BreakerOpen: []string{"pod"}}, Fault, "open breaker on pod"},
	} {
		var r Report
		r.inbox(&c.in)
		want(t, r, "inbox", c.verdict, c.text)
	}
}
