package engine_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/admin"
	"oncegate/config"
	"oncegate/engine/enginetest"
	"oncegate/engine/storedrequest"
	"oncegate/lock"
	"oncegate/lock/decision"
	"oncegate/telemetry/outcome"
	"oncegate/transport/forward"
)

// decide applies an operator's decision to the route's only event.
func (f *fixture) decide(d admin.Decision) {
	f.T.Helper()
	service := &admin.Service{
		Store: f.Store, Namespace: enginetest.Namespace, Forwardable: f.Engine.CanResend,
		Config: func() *config.Config { return f.Engine.Table().Config },
		Scopes: func() []admin.Scope { return nil },
		Resend: func(ctx context.Context, scope string, request []byte, reopenings lock.Reopenings) (admin.Run, error) {
			report, err := f.Engine.Resend(ctx, scope, request, reopenings)
			return admin.Run{Result: string(report.Result)}, err
		},
	}
	claim := f.OnlyClaim()
	d.Events = []admin.Ref{{Scope: claim.Scope, Digest: claim.Digest, Version: claim.Version}}
	d.Who = "alice"
	d.Reason = "the app was in maintenance"
	_, err := service.Decide(f.T.Context(), d)
	check(f.T, err)
}

func TestMarkDoneFollowsStoreRequests(t *testing.T) {
	for policy, kept := range map[string]bool{"full": true, "until-done": false} {
		enginetest.Run(t, policy, func(t *testing.T) {
			f := newFixture(t, acmeRoute("key: {json: /id}\non_unknown: hold\nstore_requests: "+policy))
			f.App.Reply(500, "")
			f.send(`{"id":"evt_1"}`, "Cookie", "CANARY").want(t, 500, outcome.Failed)
			f.decide(admin.Decision{Action: admin.ActionMarkDone})
			stored := string(f.AwaitState("evt_1", lock.StateDone).Request)
			if strings.Contains(stored, "evt_1") != kept || strings.Contains(stored, "CANARY") {
				t.Errorf("the stored request is %q", stored)
			}
		})
	}
}

func TestOperatorCanRunAFailedEventByDefault(t *testing.T) {
	for name, fail := range map[string]func(*enginetest.App){
		"the app is down":           func(app *enginetest.App) { app.Fail(forward.Unreached) },
		"the app is in maintenance": func(app *enginetest.App) { app.Reply(503, "", "Retry-After", "60") },
		"the app returns 404":       func(app *enginetest.App) { app.Reply(404, "") },
	} {
		enginetest.Run(t, name, func(t *testing.T) {
			f := newFixture(t, acmeRoute(jsonID))
			fail(f.App)
			f.send(event)
			f.AwaitState("e", lock.StateReleased)

			f.App.Reply(200, "")
			f.decide(admin.Decision{Action: admin.ActionRetry})
			if claim := f.AwaitState("e", lock.StateDone); claim.Request != nil {
				t.Errorf("the done event still stores the request %q", claim.Request)
			}
		})
	}
}

func TestRetryThatSendsNothingLeavesTheEventHeld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, acmeRoute(jsonID+"\non_unknown: hold"))
		f.App.Reply(500, "")
		f.expect(event, 500, outcome.Failed)

		f.App.Fail(forward.Unreached)
		f.decide(admin.Decision{Action: admin.ActionRetry})
		f.wantClaim(lock.StateUnknown, lock.CauseResponded)

		f.App.Reply(200, "")
		f.expect(event, 503, outcome.Held)
		f.decide(admin.Decision{Action: admin.ActionRetry})
		if got := f.AwaitState("e", lock.StateDone).Attempt; got != 2 {
			t.Errorf("the attempt is %d, want 2", got)
		}
	})
}

func TestRetryThatSendsNothingLeavesTheEventDone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, acmeRoute(jsonID+"\nstore_requests: full"))
		f.App.Reply(200, "")
		f.expect(event, 200, outcome.Fresh)

		f.App.Fail(forward.Unreached)
		f.decide(admin.Decision{Action: admin.ActionRetry})

		f.App.Reply(200, "")
		f.expect(event, 200, outcome.Replay)
		if got := f.OnlyClaim().Generation; got != 0 {
			t.Errorf("the marker's generation is %d, want 0", got)
		}
	})
}

// A bulk retry uses the count to get past the events that it has already tried.
func TestRetryThatSendsNothingCountsAsADecision(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, acmeRoute(jsonID))
		f.App.Fail(forward.Unreached)
		f.expect(event, 502, outcome.Unreached)
		f.decide(admin.Decision{Action: admin.ActionRetry})
		if got := f.OnlyClaim().Operator.Count; got != 1 {
			t.Errorf("the claim counts %d decisions, want 1", got)
		}
	})
}

func TestRefusedRetryKeepsTheStatus(t *testing.T) {
	for want, first := range map[lock.State]int{lock.StateUnknown: 500, lock.StateDone: 200} {
		enginetest.Run(t, want.String(), func(t *testing.T) {
			f := newFixture(t, acmeRoute(jsonID+"\non_unknown: hold\nstore_requests: full"))
			f.App.Reply(first, "")
			f.expect(event, first, map[int]outcome.Result{500: outcome.Failed, 200: outcome.Fresh}[first])

			f.App.Reply(429, "")
			f.decide(admin.Decision{Action: admin.ActionRetry})
			if got := f.OnlyClaim(); got.State != want || got.Attempt != 2 {
				t.Errorf("the claim is %s after attempt %d, want %s after attempt 2", got.State, got.Attempt, want)
			}
		})
	}
}

func TestRetryDoesNotRunAnEventThatHasChanged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, acmeRoute(jsonID))
		f.App.Reply(500, "")
		f.expect(event, 500, outcome.Failed)
		seen := f.OnlyClaim()
		d := decision.Decision{Verb: decision.Resend, Key: seen.Key, Version: seen.Version, Who: "alice", Why: "no charge"}
		checked := d.Preview(&seen)
		check(t, checked.Err)

		f.expect(event, 500, outcome.Failed)
		reopenings := lock.Reopenings{seen.Key: {Expect: seen.Version, Next: checked.Record}}
		_, err := f.Engine.Resend(t.Context(), "acme", storedrequest.Marshal(f.request(event).Delivery), reopenings)
		check(t, err)
		f.App.WantCount(2)
	})
}

// retry sends the stored request of the first event, as an operator who has chosen all of them.
func (f *fixture) retry(ids ...string) outcome.Report {
	f.T.Helper()
	reopenings := lock.Reopenings{}
	for _, id := range ids {
		seen := f.Claim(id)
		d := decision.Decision{Verb: decision.Resend, Key: seen.Key, Version: seen.Version, Who: "alice", Why: "no charge"}
		checked := d.Preview(seen)
		check(f.T, checked.Err)
		reopenings[seen.Key] = lock.Change{Expect: seen.Version, Next: checked.Record}
	}
	stored, err := lock.Unseal(f.Claim(ids[0]).Request)
	check(f.T, err)
	report, err := f.Engine.Resend(f.T.Context(), "acme", stored, reopenings)
	check(f.T, err)
	return report
}

func TestReportOfARefusedRetryHasTheRestoredState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, acmeRoute(jsonID+"\nstore_requests: full"))
		f.expect(event, 200, outcome.Fresh)
		f.App.Reply(429, "")
		if got := f.retry("e").State; got != lock.StateDone {
			t.Errorf("the reported state is %s, want done", got)
		}
	})
}

// The next attempt reuses the numbers, and the delivery log must not have them twice.
func TestUnsentRetryOfABatchReportsNoAttempts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, acmeRoute(batches+"\non_unknown: hold"))
		f.App.Reply(500, "")
		f.expect(eventsOf("a", "b"), 500, outcome.Failed)
		f.App.Fail(forward.Unreached)
		if report := f.retry("a", "b"); report.Attempt != 0 || report.Attempts != nil {
			t.Errorf("the report has attempt %d and the numbers %v, want none", report.Attempt, report.Attempts)
		}
	})
}

func TestRetryRunsTheHeldEventAfterItsSecondaryKeyHasExpired(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, acmeRoute(jsonID+"\nsecondary_key: {json: /order}\non_mismatch: replay\non_unknown: hold"))
		f.App.Reply(429, "")
		f.expect(`{"id":"a","order":7}`, 429, outcome.Failed)
		f.App.Reply(500, "")
		f.expect(`{"id":"b","order":7}`, 500, outcome.Failed)
		time.Sleep(f.Engine.Table().All[0].Retention + time.Hour)

		f.App.Reply(200, "")
		f.retry("a")
		if got := f.Claim("a").State; got != lock.StateDone {
			t.Errorf("the retried event is %s, want done", got)
		}
		f.expect(`{"id":"c","order":7}`, 200, outcome.Replay)
	})
}

func TestRunningEventStoresNoRequestByDefault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, acmeRoute(jsonID))
		release := f.App.Block()
		await := f.start(event)
		if claim := f.AwaitState("e", lock.StateRunning); claim.Request != nil {
			t.Errorf("the stored request is %q, want none", claim.Request)
		}
		release()
		await()
	})
}

func TestFailedRequestsThatAreNotStored(t *testing.T) {
	for name, yaml := range map[string]string{
		"store_requests: none": acmeRoute(jsonID + "\nstore_requests: none"),
		"without a signature":  "routes: {acme: {path: /hooks/acme, verify: none, key: {json: /id}}}",
		"a broker's message":   `queues: {acme: {path: /acme, sqs: {url: "http://sqs/1/acme"}, key: {json: /id}}}`,
	} {
		enginetest.Run(t, name, func(t *testing.T) {
			f := newFixture(t, yaml)
			f.App.Reply(404, "")
			f.send(event)
			if claim := f.AwaitState("e", lock.StateReleased); claim.Request != nil {
				t.Errorf("the stored request is %q, want none", claim.Request)
			}
		})
	}
}
