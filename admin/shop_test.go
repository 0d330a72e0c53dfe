package admin_test

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/admin"
	"oncegate/admin/display"
	"oncegate/config"
	"oncegate/config/configfile"
	"oncegate/delivery"
	"oncegate/engine"
	"oncegate/engine/enginetest"
	"oncegate/keyextract"
	"oncegate/lock"
	"oncegate/lock/decision"
	"oncegate/lock/statetest"
	"oncegate/queue/dispatch"
	"oncegate/transport/inflight"
	"oncegate/verify/signing"
)

// A shop is a Service with a real engine and inbox, whose only route holds unknown outcomes. Use it
// in simulated time.
type shop struct {
	*enginetest.Fixture
	svc   *admin.Service
	audit *recordingLog
}

const (
	oldSecret = "secrets: the_secret_before_a_rotation"
	newSecret = "secrets: the_secret_after_a_rotation"
	inBatches = oldSecret + ", each: /events"
)

func shopYAML(settings string) string {
	if !strings.Contains(settings, "on_unknown") {
		settings += ", on_unknown: hold"
	}
	return "routes:\n  acme: {path: /acme, verify: {hmac: sha256, header: X-Sig}, key: {json: /id}, " + settings + "}\n"
}

func withShop(t *testing.T, settings string, test func(*testing.T, *shop)) {
	synctest.Test(t, func(t *testing.T) {
		store := statetest.NewStore(t)
		s := &shop{audit: &recordingLog{}}
		s.Fixture = enginetest.New(t, store, shopYAML(settings), func(g *lock.Gate, log *slog.Logger) enginetest.Inbox {
			return dispatch.New(dispatch.Options{Gate: g, Store: store, Namespace: enginetest.Namespace, Log: log})
		})
		s.svc = &admin.Service{
			Store: store, Catalog: store, DeliveryLog: s.audit, Namespace: enginetest.Namespace, Forwardable: s.Engine.CanResend,
			Config: func() *config.Config { return s.Engine.Table().Config },
			Scopes: func() []admin.Scope {
				return []admin.Scope{{Name: "acme", Retention: time.Hour, OnUnknown: lock.HoldUnknown}}
			},
			Resend: func(ctx context.Context, scope string, request []byte, reopenings lock.Reopenings) (admin.Run, error) {
				report, err := s.Engine.Resend(ctx, scope, request, reopenings)
				return admin.Run{Result: string(report.Result), Attempt: report.Attempt, Status: report.Status, Sent: report.Run.Reached()}, err
			},
		}
		s.Inbox.Start()
		test(t, s)
	})
}

func (s *shop) check(err error) {
	s.T.Helper()
	if err != nil {
		s.T.Fatal(err)
	}
}

// reconfigure replaces the route's settings.
func (s *shop) reconfigure(settings string) {
	s.T.Helper()
	yaml := "namespace: shop\nupstream: http://127.0.0.1:1\nstate_dir: " + s.svc.Settings().StateDir + "\n" + shopYAML(settings)
	c, err := configfile.Load(configfile.Options{Path: "test.yaml", Overlay: map[string]string{"test.yaml": yaml}})
	s.check(err)
	s.check(s.Engine.Reload(c))
	s.Engine.Table().All[0].App = s.App
}

// deliver sends the events, and makes the app respond with status. Afterwards, the app succeeds.
func (s *shop) deliver(status int, keys ...string) { s.deliverPadded(status, 0, keys...) }

// deliverPadded is like deliver, and adds the given number of bytes to the body.
func (s *shop) deliverPadded(status, padding int, keys ...string) {
	s.T.Helper()
	r := s.Engine.Table().All[0]
	body := `{"id":"` + strings.Join(keys, `"},{"id":"`) + `"}`
	if r.Batches {
		body = `{"events":[` + body + `]}`
	}
	d, err := signing.Complete(r.Verifier, &delivery.Delivery{
		Method: http.MethodPost, Target: r.Path, Host: "shop.test", Body: []byte(body + strings.Repeat(" ", padding)), Arrived: time.Now(),
		Header: http.Header{"Content-Type": {"application/json"}},
	}, time.Now())
	s.check(err)
	req := &engine.Request{Route: r, Delivery: d, Authorized: true, Document: keyextract.Parse(d), Slot: new(inflight.Slot), Report: new(r.NewReport(d.Arrived))}
	req.Values, err = r.Rules.Extract(req.Document)
	s.check(err)
	if !s.Engine.Limiter().Admit(req.Slot, int64(len(d.Body))) {
		s.T.Fatal("the engine is overloaded")
	}
	defer req.Slot.Leave()
	s.App.Reply(status, "")
	if r.Handling == config.HandleInbox {
		s.Engine.Enqueue(s.T.Context(), req)
	} else {
		s.Engine.Deliver(s.T.Context(), req)
	}
	s.settle()
	s.App.Reply(http.StatusOK, "")
}

// deliverDead leaves the events in the inbox as dead letters.
func (s *shop) deliverDead(keys ...string) {
	s.T.Helper()
	s.deliver(http.StatusTooManyRequests, keys...)
	for _, key := range keys {
		claim := s.Claim(key)
		drop := decision.Decision{Verb: decision.Drop, Key: claim.Key, Version: claim.Version, Who: "oncegate", Why: "no tries left"}
		s.check(decision.Decide(s.T.Context(), s.Store, []decision.Decision{drop})[0].Err)
	}
}

// settle lets the inbox's workers do what is due.
func (s *shop) settle() {
	time.Sleep(3 * time.Second)
	synctest.Wait()
}

// decision returns a decision about the events' current versions.
func (s *shop) decision(action admin.Action, keys ...string) admin.Decision {
	d := admin.Decision{Action: action, Who: "alice", Reason: "checked"}
	for _, key := range keys {
		d.Events = append(d.Events, admin.Ref{Scope: "acme", Digest: lock.KeyOf("", "", key).Digest, Version: s.Claim(key).Version})
	}
	return d
}

func (s *shop) plan(d admin.Decision) *admin.Plan {
	s.T.Helper()
	plan, err := s.svc.Plan(s.T.Context(), d)
	s.check(err)
	return plan
}

// decide applies d, and checks its summary and the number of requests that it causes.
func (s *shop) decide(d admin.Decision, wantSummary string, wantRequests int) []admin.Outcome {
	s.T.Helper()
	before := s.App.Count()
	outcomes, err := s.svc.Decide(s.T.Context(), d)
	s.check(err)
	s.settle()
	var summary display.Summary
	for i := range outcomes {
		summary.Add(&outcomes[i])
	}
	if got := s.App.Count() - before; summary.String() != wantSummary || got != wantRequests {
		s.T.Errorf("got %q after %d requests, want %q after %d; the first outcome is %+v", summary, got, wantSummary, wantRequests, outcomes[0])
	}
	return outcomes
}

// wantNote checks that the plan's description contains each phrase.
func (s *shop) wantNote(plan *admin.Plan, phrases ...string) {
	s.T.Helper()
	var text strings.Builder
	for _, note := range display.PlanNotes(plan) {
		fmt.Fprintln(&text, note.Text)
	}
	for _, phrase := range phrases {
		if !strings.Contains(text.String(), phrase) {
			s.T.Errorf("the plan lacks %q:\n%s", phrase, &text)
		}
	}
}

// wantSiblings checks the keys of the plan's siblings with the given fate.
func (s *shop) wantSiblings(plan *admin.Plan, fate admin.Fate, want string) {
	s.T.Helper()
	var keys []string
	for _, sibling := range plan.Siblings(fate) {
		keys = append(keys, sibling.Key)
	}
	if got := strings.Join(keys, " "); got != want {
		s.T.Errorf("the siblings with the fate %q are %q, want %q", fate, got, want)
	}
}

func (s *shop) wantState(want lock.State, keys ...string) {
	s.T.Helper()
	for _, key := range keys {
		if got := s.Claim(key).State; got != want {
			s.T.Errorf("event %s is %s, want %s", key, got, want)
		}
	}
}

func numbered(n int) (keys []string) {
	for i := range n {
		keys = append(keys, fmt.Sprint("e", i+1))
	}
	return keys
}
