package health_test

import (
	"strings"
	"testing"
	"time"

	"oncegate/admin/health"
	"oncegate/telemetry/outcome"
)

func (s *site) wantWarnings(report *health.Report, text string, n int) {
	s.t.Helper()
	problems := report.AllProblems()
	if len(problems) != n || n > 0 && !strings.Contains(problems[0].Reason, text) {
		s.t.Errorf("got the problems %+v, want %d with %q", problems, n, text)
	}
}

func TestRouteThatTakesTurnsIsNotCalledProtected(t *testing.T) {
	withSite(t, func(s *site) {
		s.route.TakesTurns = true
		s.want(health.Unconfirmed)
		s.service.Tracker.Record(&outcome.Outcome{Route: "stripe", Result: outcome.Fresh, Status: 200})
		report := s.want(health.TakingTurns)
		if !strings.HasSuffix(report.Headline, ": 1 taking turns") {
			t.Errorf("headline = %q, want it to count the route as taking turns", report.Headline)
		}
		if reason := report.Routes[0].Reason; !strings.Contains(reason, "Duplicates still reach the app") {
			t.Errorf("reason = %q, want it to say that duplicates reach the app", reason)
		}
	})
}

func TestMissedTurnWarnsUnlessTheAppRejectsTheRequest(t *testing.T) {
	withSite(t, func(s *site) {
		s.route.TakesTurns = true
		s.service.Tracker.Record(&outcome.Outcome{Route: "stripe", Result: outcome.Fresh, Status: 200})
		for range 100 {
			time.Sleep(time.Minute)
			s.service.Tracker.Record(&outcome.Outcome{Route: "stripe", Result: outcome.Failed, Status: 400, MissedTurn: true})
		}
		s.wantWarnings(s.want(health.TakingTurns), "", 0)
		s.service.Tracker.Record(&outcome.Outcome{Route: "stripe", Result: outcome.Fresh, Status: 200, MissedTurn: true, Detail: "no store"})
		s.wantWarnings(s.want(health.TakingTurns), "1 request ran without a turn (no store)", 1)
	})
}

func TestDailyLimitWarns(t *testing.T) {
	withSite(t, func(s *site) {
		s.deliver("evt_1", outcome.Fresh)
		s.service.Tracker.Record(&outcome.Outcome{Route: "stripe", Result: outcome.Unclaimed, Status: 200, OverQuota: true})
		s.wantWarnings(s.want(health.Protected), "exceeded `max_daily_events`", 1)
	})
}
