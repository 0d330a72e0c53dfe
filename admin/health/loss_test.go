package health_test

import (
	"testing"
	"time"

	"oncegate/admin/health"
	"oncegate/lock/store/continuity"
)

func TestLossOfDataIsAWarningThatNamesThePeriod(t *testing.T) {
	withSite(t, func(s *site) {
		facts := health.Gather(s.t.Context(), s.service)
		detected := time.Date(2026, 3, 1, 14, 5, 30, 0, time.UTC)
		facts.Loss = continuity.Loss{Detected: detected}
		s.wantWarnings(health.Evaluate(facts), "before Mar 1 14:06 UTC", 1)
		facts.Loss.From = detected.Add(-5 * time.Minute)
		s.wantWarnings(health.Evaluate(facts), "between Mar 1 14:00 UTC and Mar 1 14:06 UTC", 1)
	})
}
