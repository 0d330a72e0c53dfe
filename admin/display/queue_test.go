package display

import (
	"strings"
	"testing"

	"oncegate/admin"
	"oncegate/lock"
)

func TestRejectedMessageMayBeTooLarge(t *testing.T) {
	e := &admin.Event{Status: admin.StatusDead, Cause: lock.CauseUnreadable, WaitingFor: admin.WaitsForOperator, FromQueue: true, InInbox: true}
	if got := Outlook(e)[0]; !strings.Contains(got, "too large") {
		t.Errorf("the cause is %q, want it to name the size", got)
	}
	if got := Advice(e); !strings.Contains(got, "max_body") {
		t.Errorf("the advice is %q, want it to name max_body", got)
	}
}

// The outlook also describes an event that was skipped because it changed during a decision.
func TestOutlookOfAFailingMessageAdvisesAPause(t *testing.T) {
	for name, c := range map[string]struct {
		event admin.Event
		want  bool
	}{
		"between tries": {admin.Event{Status: admin.StatusUnknown, FromQueue: true}, true},
		"during a try":  {admin.Event{Status: admin.StatusRunning, Attempt: 2, FromQueue: true}, true},
		"a dead letter": {admin.Event{Status: admin.StatusDead, FromQueue: true}, false},
		"a webhook":     {admin.Event{Status: admin.StatusFailed}, false},
	} {
		outlook := strings.Join(Outlook(&c.event), " ")
		if got := strings.Contains(outlook, "Pause the queue"); got != c.want {
			t.Errorf("%s: the outlook is %q, want advice to pause: %t", name, outlook, c.want)
		}
	}
}
