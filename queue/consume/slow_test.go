package consume

import (
	"testing"
	"time"

	"oncegate/internal/strictyaml"
	"oncegate/telemetry/fleet"
)

// runSlowly publishes a message to a queue without app_limit. Each of its attempts takes the given time.
func (f *fixture) runSlowly(takes time.Duration, verdict Verdict) {
	f.useDefaults()
	f.queue.FromBroker = true
	f.queue.AppLimit = 2 * time.Minute
	var busyUntil time.Time
	f.response = func(string, int) Verdict {
		if time.Now().Before(busyUntil) {
			return Busy
		}
		f.note("attempt")
		time.Sleep(takes)
		if takes > f.queue.AppLimit {
			busyUntil = time.Now().Add(f.queue.AppLimit)
		}
		return verdict
	}
	f.publish("m")
}

func TestSlowFailuresEndBeforeRabbitMQsConsumerTimeout(t *testing.T) {
	for takes := time.Minute; takes <= 25*time.Minute; takes += 30 * time.Second {
		withFixture(t, func(f *fixture) {
			f.runSlowly(takes, Failed)
			if q := f.runFor(28 * time.Minute); q.Dead != 1 {
				t.Errorf("with attempts of %v, the message is no dead letter after 28 minutes", takes)
			}
		})
	}
}

func TestTriesOfASlowMessage(t *testing.T) {
	for name, c := range map[string]struct {
		takes           time.Duration
		given           strictyaml.Given
		tries, attempts int
	}{
		"nginx's timeout":   {takes: time.Minute, tries: 10, attempts: 10},
		"a slow handler":    {takes: 5 * time.Minute, tries: 10, attempts: 3},
		"a hanging handler": {takes: 25 * time.Minute, tries: 10, attempts: 1},
		"many tries":        {takes: 25 * time.Minute, tries: 100, attempts: 7},
		"app_limit":         {takes: 5 * time.Minute, given: strictyaml.Given{"app_limit": true}, tries: 10, attempts: 10},
	} {
		withFixture(t, func(f *fixture) {
			f.runSlowly(c.takes, Failed)
			f.queue.PolicyGiven = c.given
			f.queue.Tries = c.tries
			f.runFor(4 * time.Hour)
			if got := len(f.with("attempt")); got != c.attempts {
				t.Errorf("%s: got %d attempts, want %d", name, got, c.attempts)
			}
		})
	}
}

func TestSlowHandlerIsNotIdle(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.runSlowly(20*time.Minute, Done)
		if q := f.runFor(19 * time.Minute); q.Idle > lagEvery.Seconds() {
			t.Errorf("got an idle time of %v seconds while the handler runs, want none", q.Idle)
		}
	})
}

func TestLostSessionIsReportedWhileSlowHandlerRuns(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.runSlowly(20*time.Minute, Done)
		f.runFor(time.Minute)
		f.breaks <- ErrSessionOver
		if q := f.runFor(time.Second); q.State != fleet.QueueDisconnected || q.Error == "" {
			t.Errorf("got the status %+v, want it to be disconnected with an error", q)
		}
	})
}
