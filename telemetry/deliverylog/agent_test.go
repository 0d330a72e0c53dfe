package deliverylog_test

import (
	"testing"

	"oncegate/telemetry/deliverylog"
	"oncegate/transport/agentproto"
)

func TestPartialAttemptDoesNotCallItsSavedStepsUnfinished(t *testing.T) {
	report := &deliverylog.AgentReport{Result: agentproto.Partial, Steps: "insert orders, insert payments"}
	if got, want := report.String(), "stopped halfway, after these steps: insert orders, insert payments"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
