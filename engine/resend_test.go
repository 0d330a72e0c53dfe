package engine_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"oncegate/admin"
	"oncegate/config"
	"oncegate/engine/enginetest"
	"oncegate/lock"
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
		Resend: func(ctx context.Context, scope string, request []byte) (admin.Run, error) {
			report, err := f.Engine.Resend(ctx, scope, request)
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
