package display_test

import (
	"strings"
	"testing"

	"oncegate/admin"
	"oncegate/admin/display"
	"oncegate/telemetry/deliverylog"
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

func TestResultsTitleIsPlainEnglish(t *testing.T) {
	for _, c := range []struct {
		action admin.Action
		counts deliverylog.Counts
		want   string
	}{
		{admin.ActionMarkDone, deliverylog.Counts{Succeeded: 1}, "Marked 1 event as done"},
		{admin.ActionDiscard, deliverylog.Counts{Succeeded: 2, Skipped: 1}, "Discarded 2 of 3 events"},
		{admin.ActionErase, deliverylog.Counts{Failed: 1}, "Erased the stored bodies of 0 of 1 event"},
		{admin.ActionForget, deliverylog.Counts{Succeeded: 1000}, "Forgot 1,000 events"},
		{admin.ActionRetry, deliverylog.Counts{Succeeded: 2, Failed: 1}, "Retry: 2 of 3 succeeded, 1 failed"},
	} {
		if got := (display.Summary{Counts: c.counts}).Title(c.action); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
