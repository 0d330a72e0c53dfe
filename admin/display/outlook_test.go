package display

import (
	"strings"
	"testing"

	"oncegate/admin"
	"oncegate/lock"
)

func TestRetryThatCrashesNamesTheCrash(t *testing.T) {
	got := Outcome(&admin.Outcome{Status: admin.StatusHeld, Run: &admin.Run{Result: "failed", Attempt: 2, Status: 200, Crashed: true}})
	if !strings.Contains(got, "PHP stopped with an error") {
		t.Errorf("%q does not name the crash", got)
	}
}

func TestCrashedEventStillRunsOnAResend(t *testing.T) {
	event := &admin.Event{Status: admin.StatusHeld, OutcomeUnknown: true, Cause: lock.CauseCrashed, WaitingFor: admin.WaitsForOperator, OnUnknown: "retry"}
	got := strings.Join(Outlook(event), " ")
	for _, want := range []string{"the sender will not retry", "another delivery would run the event again"} {
		if !strings.Contains(got, want) {
			t.Errorf("%q lacks %q", got, want)
		}
	}
}

func TestHeldEventNamesTheSettingThatAllowsRetries(t *testing.T) {
	for status, want := range map[int]string{404: "unknown_statuses: [-404]", 0: "unknown_statuses"} {
		event := &admin.Event{Status: admin.StatusHeld, OutcomeUnknown: true, Cause: lock.CauseResponded, AppStatus: status}
		if got := strings.Join(Outlook(event), " "); !strings.Contains(got, want) {
			t.Errorf("status %d: %q does not mention %s", status, got, want)
		}
	}
}
