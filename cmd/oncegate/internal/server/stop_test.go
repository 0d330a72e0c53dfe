package server

import (
	"testing"

	"oncegate/config/configfile"
)

// The time limits of the shutdown steps after draining must add up to at most
// configfile.AfterDrain. Package configfile uses that constant to check that drain_timeout leaves
// enough time before the process is killed.
func TestShutdownFitsTimeBudget(t *testing.T) {
	if took := responseStopTimeout + adminStopTimeout + deliveryLogStopTimeout + telemetryStopTimeout + guardStopTimeout + healthStopTimeout + logStopTimeout; took > configfile.AfterDrain {
		t.Errorf("shutdown can take %s after draining, but configfile.AfterDrain is %s", took, configfile.AfterDrain)
	}
}
