package engine_test

import (
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/admin"
	"oncegate/engine/enginetest"
	"oncegate/lock"
	"oncegate/telemetry/outcome"
	"oncegate/transport/agentproto"
	"oncegate/transport/forward"
)

// All events of lockedRoute share one lock.
const (
	lockedRoute = jsonID + "\napp_limit: 60s\nlock: {key: {const: all}}"
	sibling     = `{"id":"sibling"}`
)

func repliesAfter(d time.Duration, status int) func(*enginetest.App) {
	return func(a *enginetest.App) {
		a.Handle(func(w http.ResponseWriter, _ *http.Request) {
			time.Sleep(d)
			w.WriteHeader(status)
		})
	}
}

// wantRunAfter checks that a delivery of body waits for the given time, and then runs.
func (f *fixture) wantRunAfter(body string, want time.Duration) {
	f.T.Helper()
	start := time.Now()
	f.expect(body, 200, outcome.Fresh)
	if got := time.Since(start).Round(time.Second); got != want {
		f.T.Errorf("the delivery waited for %v, want %v", got, want)
	}
}

// wantMayRunFor checks for how long the route's only claim blocks another attempt.
func (f *fixture) wantMayRunFor(want time.Duration) {
	f.T.Helper()
	if got := f.OnlyClaim().MayRunFor.Round(time.Second); got != want {
		f.T.Errorf("the next attempt must wait for %v, want %v", got, want)
	}
}

func TestQuickGatewayErrorOnlyDelays(t *testing.T) {
	for _, status := range []int{502, 503} {
		for name, next := range map[string]string{"a retry": event, "a sibling": sibling} {
			enginetest.Run(t, fmt.Sprint(name, " after a ", status), func(t *testing.T) {
				f := newFixture(t, acmeRoute(lockedRoute))
				repliesAfter(9*time.Second, status)(f.App)
				f.expect(event, status, outcome.Failed)
				f.wantClaim(lock.StateUnknown, lock.CauseGateway)
				newReplica(t, f.Store, acmeRoute(lockedRoute)).wantRunAfter(next, 2*time.Second)
			})
		}
	}
}

func TestQuickGatewayErrorOnlyDelaysANotification(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, acmeRoute("run: latest\napp_limit: 60s\nlock: {key: {json: /id}}"))
		f.App.Reply(502, "")
		f.expect(event, 502, outcome.Failed)
		f.App.Reply(200, "")
		f.wantRunAfter(event, 2*time.Second)
	})
}

func TestQuickGatewayErrorIsHeldUnderHold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, acmeRoute(lockedRoute+"\non_unknown: hold"))
		f.App.Reply(502, "")
		f.expect(event, 502, outcome.Failed)
		time.Sleep(time.Hour)
		f.expect(event, 503, outcome.Held)
	})
}

func TestOtherFailuresKeepTheFullWait(t *testing.T) {
	for name, inject := range map[string]func(*enginetest.App){
		"a late 502":          repliesAfter(10*time.Second, 502),
		"a late 503":          repliesAfter(10*time.Second, 503),
		"a quick 504":         replies(504),
		"a truncated 502":     truncates(502),
		"a broken connection": fails(forward.Broken),
	} {
		enginetest.Run(t, name, func(t *testing.T) {
			f := newFixture(t, acmeRoute(lockedRoute))
			inject(f.App)
			f.send(event)
			other := newReplica(t, f.Store, acmeRoute(lockedRoute))
			time.Sleep(30 * time.Second)
			other.expect(event, 503, outcome.Settling)
			other.expect(sibling, 503, outcome.Busy)
		})
	}
}

func TestInboxKeepsTheFullWaitAfterAQuickGatewayError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newInboxFixture(t, "app_limit: 60s\nschedule: 1s")
		f.App.Reply(502, "")
		f.Inbox.Start()
		f.expect(event, 200, outcome.Accepted)
		time.Sleep(59 * time.Second)
		f.App.WantCount(1)
	})
}

func TestOperatorsRetryKeepsTheFullWaitAfterAQuickGatewayError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, acmeRoute(lockedRoute))
		f.App.Reply(502, "")
		f.expect(event, 502, outcome.Failed)
		time.Sleep(2 * time.Second)
		f.decide(admin.Decision{Action: admin.ActionRetry}) // it needs no force
		f.App.WantCount(2)
		if got := f.OnlyClaim().MayRunFor; got < 50*time.Second {
			t.Errorf("the next attempt must wait for %v, want nearly all of app_limit", got)
		}
	})
}

func TestWaitAfterAQuickGatewayErrorWithTheAgent(t *testing.T) {
	for mode, want := range map[agentproto.Mode]time.Duration{agentproto.Track: 2 * time.Second, agentproto.Transaction: time.Minute} {
		enginetest.Run(t, string(mode), func(t *testing.T) {
			f := newAgentFixture(t, acmeRoute(lockedRoute+"\nagent: "+string(mode)))
			f.App.Handle(agentHandler(t, func(ticket *agentproto.Ticket) (int, agentproto.Outcome) {
				if precedesRun(ticket) {
					return 200, agentproto.Outcome{Result: agentproto.Absent}
				}
				return 502, agentproto.Outcome{}
			}))
			f.expect(event, 502, outcome.Failed)
			f.wantMayRunFor(want)
		})
	}
}

// Varnish's error page has Retry-After, so it looks like the app's own 503.
func TestListed503KeepsTheFullWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const route = lockedRoute + "\nunknown_statuses: [5xx]"
		f := newFixture(t, acmeRoute(route))
		f.App.Handle(func(w http.ResponseWriter, _ *http.Request) {
			time.Sleep(15 * time.Second)
			w.Header().Set("Retry-After", "5")
			w.WriteHeader(503)
		})
		f.expect(event, 503, outcome.Failed)
		other := newReplica(t, f.Store, acmeRoute(route))
		other.expect(event, 503, outcome.Settling)
		other.expect(sibling, 503, outcome.Busy)
	})
}
