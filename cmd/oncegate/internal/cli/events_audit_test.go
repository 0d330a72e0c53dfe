package cli

import (
	"regexp"
	"strings"
	"testing"

	"oncegate/admin"
	"oncegate/telemetry/deliverylog"
)

func TestAuditShowsWhatARetryHasLeft(t *testing.T) {
	entries := []admin.LogEntry{
		{Action: admin.BulkRetry, Result: admin.RetryFinished, Totals: &deliverylog.RetryTotals{Selected: 2, Succeeded: 2}},
		{Action: admin.BulkRetry, Result: admin.RetryStarted, Totals: &deliverylog.RetryTotals{Selected: 5}},
		{Action: admin.BulkRetry, Result: admin.RetryAppFailed, Totals: &deliverylog.RetryTotals{Selected: 300, Succeeded: 237, Failed: 10, Skipped: 53}},
		{Action: "retry", Key: "evt_1", Result: admin.RetryFailed, Status: 500},
	}
	pages := func(yield func([]admin.LogEntry, error) bool) { yield(entries, nil) }
	var out strings.Builder
	if err := (&program{stdout: &out, stderr: &out}).printDecisions(pages); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		`\(300 events\) +app_failed`, `evt_1 +failed 500`, `237 of 300 succeeded, 10 failed, 53 skipped\. It stopped because`,
		`still running, or its end was not recorded`, `events list --status unfinished`,
	} {
		if !regexp.MustCompile(want).MatchString(out.String()) {
			t.Errorf("the output does not match %q:\n%s", want, &out)
		}
	}
	if strings.Contains(out.String(), "2 of 2") {
		t.Errorf("a retry that has left nothing is listed after the table:\n%s", &out)
	}
}
