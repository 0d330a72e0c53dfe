package health_test

import (
	"slices"
	"testing"

	"oncegate/admin/health"
	"oncegate/lock"
	"oncegate/telemetry/outcome"
)

func TestCrashIsNotifiedOnlyForAVerifiedEvent(t *testing.T) {
	withSite(t, func(s *site) {
		s.deliver("evt_1", outcome.Fresh)
		crash := outcome.Report{Route: "stripe", Key: "evt_2", Result: outcome.Failed, State: lock.StateUnknown, Attempt: 1, Crashed: true}
		s.service.Tracker.Record(&crash)
		if got := s.want(health.Protected).Notifiable(); len(got) != 0 {
			s.t.Fatalf("without a signature: got %+v, want no notification", got)
		}

		crash.Signature = outcome.SignatureValid
		s.service.Tracker.Record(&crash)
		got := s.want(health.Protected).Notifiable()
		if len(got) != 1 || !slices.Equal(got[0].Events, []string{"evt_2"}) {
			s.t.Errorf("got %+v, want one notification that names evt_2", got)
		}
	})
}
