package health_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"oncegate/admin/health"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/fleet"
)

// skip records that an event ran at one host and was skipped at another.
func (s *site) skip(event string) {
	time.Sleep(time.Second)
	s.service.Tracker.AddSkip(&deliverylog.Skip{
		Original: deliverylog.Entry{Details: deliverylog.Details{Host: "books.example", URLID: "1"}},
		Copy:     deliverylog.Entry{Route: "stripe", Last: time.Now(), Count: 1, Details: deliverylog.Details{Text: event, Host: "games.example", URLID: "2"}},
	})
}

func TestSkippedCopyNotifiesForADayAndShowsForAWeek(t *testing.T) {
	withSite(t, func(s *site) {
		s.skip("evt_1")
		if !s.onlyWarning().Notify {
			t.Error("at first, Notify = false, want true")
		}
		time.Sleep(24 * time.Hour)
		if s.onlyWarning().Notify {
			t.Error("after a day, Notify = true, want false")
		}
		time.Sleep(6*24*time.Hour + time.Second)
		if problems := s.want(health.Unconfirmed).AllProblems(); len(problems) > 0 {
			t.Errorf("after a week, got the problems %+v, want none", problems)
		}
	})
}

func TestOnlyTheExamplesNameSkippedEventsAndHosts(t *testing.T) {
	withSite(t, func(s *site) {
		const events = fleet.MaxKeys + 5
		for i := range events {
			s.skip(fmt.Sprint("evt_", i))
		}
		p := s.onlyWarning()
		if p.Count != events || len(p.Examples) != fleet.MaxKeys {
			t.Fatalf("got the count %d and %d examples, want %d and %d", p.Count, len(p.Examples), events, fleet.MaxKeys)
		}
		if want := "evt_14 ran at books.example (URL 1), and was skipped at games.example (URL 2)"; !strings.HasSuffix(p.Examples[0], want) {
			t.Errorf("the first example is %q, want %q", p.Examples[0], want)
		}
		p.Examples = nil // as in a notification
		if text := strings.Join(p.Lines(""), "\n"); strings.Contains(text, "evt_") || strings.Contains(text, ".example") {
			t.Errorf("a notification would contain values from requests:\n%s", text)
		}
	})
}

// Notifications tell the problems of one kind apart by their subjects.
func TestBrowsersAndSkippedCopiesAreSeparateProblems(t *testing.T) {
	withSite(t, func(s *site) {
		s.visit()
		s.skip("evt_1")
		if problems := s.want(health.Unconfirmed).AllProblems(); len(problems) != 2 || problems[0].Subject == problems[1].Subject {
			t.Errorf("got the problems %+v, want two with different subjects", problems)
		}
	})
}
