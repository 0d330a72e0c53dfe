package display_test

import (
	"strings"
	"testing"

	"oncegate/admin"
	"oncegate/admin/display"
	"oncegate/telemetry/outcome"
)

func TestRetryThatMeetsAnotherAttemptDoesNotBlameTheApp(t *testing.T) {
	for result, status := range map[outcome.Result]admin.EventStatus{
		outcome.Busy:     admin.StatusRunning,
		outcome.Settling: admin.StatusUnknown,
		outcome.Held:     admin.StatusHeld,
	} {
		o := admin.Outcome{Action: admin.ActionRetry, Status: status, Run: &admin.Run{Result: string(result), Attempt: 2, Status: 503}}
		if got := display.Outcome(&o); strings.Contains(got, "sent the stored request") {
			t.Errorf("for the result %s, got %q, although nothing was sent", result, got)
		}
	}
}
