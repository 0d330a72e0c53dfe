package health_test

import (
	"strings"
	"testing"
	"time"

	"oncegate/admin/health"
	"oncegate/config"
	"oncegate/lock"
	"oncegate/telemetry/outcome"
)

// wantCrash checks that the only problem has the given kind, names the crash and promises no retry.
func (s *site) wantCrash(kind health.Kind) {
	s.t.Helper()
	problems := s.want(health.Failing, kind).AllProblems()
	text := strings.Join(problems[0].Lines(""), "\n")
	if len(problems) != 1 || !strings.Contains(text, "PHP stopped with an error") {
		s.t.Errorf("got %+v, want one problem that names the crash", problems)
	}
	if strings.Contains(text, "waiting for a retry") || strings.Contains(text, "retrying") {
		s.t.Errorf("the problem suggests that the provider retries:\n%s", text)
	}
}

func TestCrashedEventIsHeldAtOnce(t *testing.T) {
	for _, state := range []lock.State{lock.StateUnknown, lock.StateReleased} {
		withSite(t, func(s *site) {
			s.onUnknown = lock.RetryUnknown
			s.deliver("evt_1", outcome.Fresh)
			r := lock.Record{Key: lock.KeyOf("shop", "stripe", "evt_2"), State: state, Cause: lock.CauseCrashed, Attempt: 1, Version: lock.NewVersion()}
			if _, err := s.Apply(s.t.Context(), []lock.Change{{Next: r, Seen: true}}); err != nil {
				s.t.Fatal(err)
			}
			s.wantCrash(health.KindHeld)
		})
	}
}

func TestObservedCrashIsReportedUntilTheEventIsResent(t *testing.T) {
	withSite(t, func(s *site) {
		s.route.Handling = config.HandleObserve
		report := outcome.Report{Route: "stripe", Key: "evt_1", Result: outcome.Observed, Status: 200, Signature: outcome.SignatureValid, Crashed: true}
		s.service.Tracker.Record(&report)
		time.Sleep(48 * time.Hour)
		s.wantCrash(health.KindLost)

		report.Crashed = false
		s.service.Tracker.Record(&report)
		s.want(health.Observing)
	})
}
