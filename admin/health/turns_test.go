package health_test

import (
	"strings"
	"testing"
	"time"

	"oncegate/admin/health"
	"oncegate/config"
	"oncegate/config/configfile"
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
		s.route.Run = config.RunTurns
		s.route.Handling = config.HandleTurns
		s.want(health.Unconfirmed)
		s.service.Tracker.Record(&outcome.Report{Route: "stripe", Result: outcome.Fresh, Status: 200})
		report := s.want(health.TakingTurns)
		if !strings.HasSuffix(report.Headline, ": 1 taking turns") {
			t.Errorf("headline = %q, want it to count the route as taking turns", report.Headline)
		}
		if reason := report.Routes[0].Reason; !strings.Contains(reason, "Duplicates still reach the app") {
			t.Errorf("reason = %q, want it to say that duplicates reach the app", reason)
		}
	})
}

func TestRouteWithoutEventKeysIsNotCalledProtected(t *testing.T) {
	for _, mode := range []string{"enforce", "inbox"} {
		c, err := configfile.Load(configfile.Options{Path: "f", Overlay: map[string]string{
			"f": "state_dir: /srv\nupstream: http://app\nroutes: {stripe: {path: /hook, provider: mollie-classic, mode: " + mode + "}}",
		}})
		if err != nil {
			t.Fatal(err)
		}
		withSite(t, func(s *site) {
			*s.route = *c.Routes[0]
			s.restart("first")
			s.service.Tracker.Record(&outcome.Report{Route: "stripe", Result: outcome.Fresh, Status: 200})
			if reason := s.want(health.TakingTurns).Routes[0].Reason; !strings.Contains(reason, "Duplicates still reach the app") {
				t.Errorf("%s: reason = %q, want it to say that duplicates reach the app", mode, reason)
			}
		})
	}
}

func TestMissedTurnWarnsUnlessTheAppRejectsTheRequest(t *testing.T) {
	withSite(t, func(s *site) {
		s.route.Run = config.RunTurns
		s.route.Handling = config.HandleTurns
		s.service.Tracker.Record(&outcome.Report{Route: "stripe", Result: outcome.Fresh, Status: 200})
		for range 100 {
			time.Sleep(time.Minute)
			s.service.Tracker.Record(&outcome.Report{Route: "stripe", Result: outcome.Failed, Status: 400, MissedTurn: true})
		}
		s.wantWarnings(s.want(health.TakingTurns), "", 0)
		s.service.Tracker.Record(&outcome.Report{Route: "stripe", Result: outcome.Fresh, Status: 200, MissedTurn: true, Detail: "no store"})
		s.wantWarnings(s.want(health.TakingTurns), "1 request ran without a turn (no store)", 1)
	})
}

func TestReachingTheDailyLimitIsNotified(t *testing.T) {
	withSite(t, func(s *site) {
		s.deliver("evt_1", outcome.Fresh)
		s.service.Tracker.Record(&outcome.Report{Route: "stripe", Result: outcome.Unclaimed, Status: 200, OverQuota: true})
		if n := len(s.want(health.TakingTurns).Notifiable()); n != 1 {
			t.Errorf("got %d problems that cause a notification, want 1", n)
		}
		time.Sleep(time.Hour)
		s.wantWarnings(s.want(health.Protected), "exceeded max_daily_events", 1)
	})
}

func TestRequestThatIsTooLargeToClaimOnlyWarns(t *testing.T) {
	withSite(t, func(s *site) {
		s.deliver("evt_1", outcome.Fresh)
		s.service.Tracker.Record(&outcome.Report{Route: "stripe", Result: outcome.Unclaimed, Status: 200, TooLargeToClaim: true})
		report := s.want(health.Protected)
		s.wantWarnings(report, "exceeded 32 KiB", 1)
		if got := report.Notifiable(); len(got) > 0 {
			t.Errorf("got notifications about %+v, want none", got)
		}
	})
}
