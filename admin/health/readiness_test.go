package health_test

import (
	"testing"
	"time"

	"oncegate/admin/health"
	"oncegate/config"
	"oncegate/telemetry/fleet"
	"oncegate/telemetry/outcome"
)

func (s *site) observeTrial(trial outcome.Trial, wantReady bool) {
	s.t.Helper()
	s.route.Handling = config.HandleObserve
	time.Sleep(time.Second)
	s.service.Tracker.Record(&outcome.Outcome{Route: "stripe", Result: outcome.Observed, Status: 200, Trial: trial})
	if got := s.want(health.Observing).Routes[0].ReadyToEnforce; got != wantReady {
		s.t.Errorf("after the trial %q: got ready = %t, want %t", trial, got, wantReady)
	}
}

func TestFailedTrialCountsForAWeekOnEveryReplica(t *testing.T) {
	withSite(t, func(s *site) {
		s.observeTrial(outcome.TrialPassed, true)
		s.observeTrial(outcome.TrialWrongSignature, false)
		s.service.Tracker = fleet.NewTracker()
		time.Sleep(6 * 24 * time.Hour)
		s.observeTrial(outcome.TrialPassed, false)
		time.Sleep(24 * time.Hour)
		s.observeTrial(outcome.TrialPassed, true)
	})
}

func TestRouteIsReadyOnceTheProvidersKeysCanBeFetched(t *testing.T) {
	withSite(t, func(s *site) {
		s.observeTrial(outcome.TrialPassed, true)
		s.observeTrial(outcome.TrialUnverifiable, false)
		s.observeTrial(outcome.TrialPassed, true)
	})
}
