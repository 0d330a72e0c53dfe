package notify

import (
	"testing"
	"time"

	"oncegate/admin/health"
	"oncegate/config"
	"oncegate/lock/store/continuity"
	"oncegate/telemetry/fleet"
)

func TestEachLossOfDataIsReportedOnceAndExpiresSilently(t *testing.T) {
	withCluster(t, func(c *cluster) {
		facts := &health.Facts{Config: &config.Config{}, Replicas: []fleet.Replica{{State: fleet.ReplicaUp}}}
		for _, lasts := range []time.Duration{time.Hour, 24 * time.Hour} {
			facts.Loss = continuity.Loss{Detected: time.Now()}
			c.run(lasts, health.Evaluate(facts).Problems...)
			c.want("The store has lost data")
		}
		c.run(48 * time.Hour)
		c.want()
	})
}

func TestLossOfDataIsReportedWithTheEventsThatItHolds(t *testing.T) {
	withCluster(t, func(c *cluster) {
		c.run(time.Hour, health.Problem{Kind: health.KindDataLoss, Warning: true, Notify: true, Reason: "Data is lost."}, held)
		c.want("Data is lost (and 1 more)")
	})
}
