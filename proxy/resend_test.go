package proxy_test

import (
	"context"
	"testing"

	"oncegate/admin"
	"oncegate/config"
	"oncegate/lock"
)

func TestResendOfABatch(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, open func(*testing.T) store) {
		for name, c := range map[string]struct {
			status int
			result string
		}{"done": {200, "fresh"}, "held": {500, "failed"}} {
			t.Run("a single request when all events are "+name, func(t *testing.T) {
				r := newFixture(t, newApp(t), open(t), acmeRoute("key: [{json: /id}]\neach: /events\nstore_requests: full\non_unknown: hold"))
				r.app.reply(c.status, "")
				r.expect(r.acme(eventsOf("a", "b", "c", "d", "e")), c.status, c.result)
				r.app.reply(200, "")
				for _, o := range r.retryAll(5) {
					if !o.Succeeded() || o.Run == nil {
						t.Errorf("retry = %+v with run %+v, want a successful run", o, o.Run)
					}
				}
				r.wantHits(2)
				r.expect(r.acme(eventsOf("e", "a")), 200, "replay")
			})
		}
	})
}

// retryAll retries all n events as an operator.
func (r *fixture) retryAll(n int) []admin.Outcome {
	r.t.Helper()
	return r.decideAll(n, admin.Decision{Action: admin.ActionRetry})
}

// decideAll applies an operator's decision to all n events.
func (r *fixture) decideAll(n int, all admin.Decision) []admin.Outcome {
	r.t.Helper()
	service := &admin.Service{
		Config: func() *config.Config { return r.engine.Table().Config },
		Store:  r.store, Namespace: "shop", Scopes: func() []admin.Scope { return nil }, Forwardable: r.engine.CanResend,
		Resend: func(ctx context.Context, scope string, request []byte) (admin.Run, error) {
			out, err := r.engine.Resend(ctx, scope, request)
			return admin.Run{Result: string(out.Result)}, err
		},
	}
	records, err := r.store.List(r.t.Context(), lock.Filter{Namespace: "shop", Scope: "acme"}, lock.Cursor{}, n+1)
	if err != nil || len(records) != n {
		r.t.Fatalf("%d claims, %v", len(records), err)
	}
	all.Who, all.Reason = "alice", "the app was in maintenance"
	for _, c := range records {
		all.Events = append(all.Events, admin.Ref{Scope: c.Scope, Digest: c.Digest, Version: c.Version})
	}
	outcomes, err := service.Decide(r.t.Context(), all)
	if err != nil {
		r.t.Fatal(err)
	}
	return outcomes
}

func unsealed(t *testing.T, blob []byte) []byte {
	t.Helper()
	text, err := lock.Unseal(blob)
	if err != nil {
		t.Error(err)
	}
	return text
}
