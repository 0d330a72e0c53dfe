package doctor

import (
	"testing"

	"oncegate/admin"
	"oncegate/telemetry/fleet"
)

func TestOlderReplicasAreNamed(t *testing.T) {
	status := &admin.Status{Replicas: []fleet.Replica{
		{Host: "new", State: fleet.ReplicaUp, Features: []string{fleet.FeatureTurns, fleet.FeatureInbox}},
		{Host: "gone", State: fleet.ReplicaStopped}, {Host: "old", State: fleet.ReplicaUp},
	}}
	var plain, turns, inbox Report
	plain.replicas(load(t, "", ""), status)
	turns.replicas(load(t, "objects: {order: {}}\n", "    turn: {of: order, key: {json: /order}}\n"), status)
	inbox.replicas(load(t, "", "    mode: inbox\n"), status)
	want(t, turns, "replica", Warning, "takes no turns")
	want(t, inbox, "replica", Warning, "has no inbox")
	if len(plain) != 0 || len(turns) != 1 || turns[0].Where != "old" {
		t.Error(plain, turns)
	}
}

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
