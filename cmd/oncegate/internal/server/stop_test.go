package server

import (
	"testing"

	"oncegate/config"
)

// Validation of drain_timeout assumes that the rest of shutdown fits in config.AfterDrain.
func TestShutdownFitsTimeBudget(t *testing.T) {
	if took := responseStopTimeout + adminStopTimeout + deliveryLogStopTimeout + telemetryStopTimeout + guardStopTimeout + healthStopTimeout + logStopTimeout; took > config.AfterDrain {
		t.Errorf("shutdown can take %s after draining, but config.AfterDrain is %s", took, config.AfterDrain)
	}
}
