package display

import (
	"strings"
	"testing"

	"oncegate/admin"
	"oncegate/config"
	"oncegate/lock"
)

func TestRetryBlockedByObjectLockIsNotCalledAnAttempt(t *testing.T) {
	got := Outcome(&admin.Outcome{Run: &admin.Run{Result: "busy", Status: 503}})
	if !strings.HasPrefix(got, "nothing was sent") {
		t.Errorf("Outcome = %q, want it to report that nothing was sent", got)
	}
}

// After an emergency stop, the provider's retry runs the event, and its claim still shows the failure.
func TestHeldEventWithoutEffectMayHaveRunWhileOncegateWasOff(t *testing.T) {
	e := &admin.Event{Status: admin.StatusHeld, Cause: lock.CauseUnsent, WaitingFor: admin.WaitsForOperator, OnUnknown: config.UnknownHold}
	for _, text := range []string{Advice(e.Status, e.Cause, false), strings.Join(Outlook(e), " ")} {
		if !strings.Contains(text, "off or bypassed") {
			t.Errorf("got %q, want a warning about deliveries that oncegate did not see", text)
		}
	}
}
