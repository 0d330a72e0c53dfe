package engine_test

import (
	"context"
	"strings"
	"testing"

	"oncegate/admin"
	"oncegate/config"
	"oncegate/engine/enginetest"
	"oncegate/lock"
	"oncegate/telemetry/outcome"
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
