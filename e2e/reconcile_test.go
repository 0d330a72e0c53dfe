package e2e

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// providerAPI starts a fake provider API. It requires an API key, allows only GET, and
// returns 429 to the first call.
func providerAPI(t *testing.T, responses map[string]http.HandlerFunc) string {
	var calls atomic.Int64
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch resp := responses[r.URL.Path]; {
		case r.Method != http.MethodGet || resp == nil:
			t.Errorf("the provider got %s %s", r.Method, r.URL)
		case r.Header.Get("Authorization") != "Bearer rk_live_...":
			http.Error(w, "no such key: "+r.Header.Get("Authorization"), http.StatusUnauthorized)
		case calls.Add(1) == 1:
			w.Header().Set("Retry-After", "0")
			w.WriteHeader(http.StatusTooManyRequests)
		default:
			resp(w, r)
		}
	}))
	t.Cleanup(s.Close)
	return s.URL
}

func always(text string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, text) }
}

type stripeEvent struct {
	id, kind, version string
	pending           int
	age               time.Duration
}

func (e stripeEvent) json() string {
	return fmt.Sprintf(`{"id":%q,"object":"event","api_version":%q,"created":%d,"pending_webhooks":%d,"type":%q,"data":{"object":{"amount":5}}}`,
		e.id, e.version, time.Now().Add(-e.age).Unix(), e.pending, e.kind)
}

// stripeAPI starts a fake Stripe API that returns one event per page. events must be sorted
// newest first.
func stripeAPI(t *testing.T, events []stripeEvent) string {
	return providerAPI(t, map[string]http.HandlerFunc{
		"/v1/webhook_endpoints": always(`{"object":"list","has_more":false,"data":[
			{"id":"we_1","url":"https://staging.example/stripe/webhook","status":"enabled","application":null,"enabled_events":["refund.created"]},
			{"id":"we_2","url":"https://shop.example/stripe/webhook","status":"enabled","api_version":"2024-06-20","enabled_events":["invoice.paid","refund.created"]}]}`),
		"/v1/events": func(w http.ResponseWriter, r *http.Request) {
			from, _ := strconv.ParseInt(r.FormValue("created[gte]"), 10, 64)
			rest := slices.Clone(events[1+slices.IndexFunc(events, func(e stripeEvent) bool { return e.id == r.FormValue("starting_after") }):])
			rest = slices.DeleteFunc(rest, func(e stripeEvent) bool {
				return time.Now().Add(-e.age).Unix() < from || r.FormValue("delivery_success") == "false" && e.pending == 0
			})
			fmt.Fprintf(w, `{"object":"list","has_more":%t,"data":[%s]}`, len(rest) > 1, rest[0].json())
		},
	})
}

func wantPayments(t *testing.T, shop *harness.Shop, want int) {
	t.Helper()
	if got := shop.Payments(t); got != want {
		t.Errorf("the shop has made %d payments, want %d", got, want)
	}
}

// recent is a negative age, which dates an event one hour in the future. The event is then
// certain to be newer than the time at which its route entered enforce mode.
const recent = -time.Hour

const publicShop = "public_url: https://shop.example\nprobe_interval: 0s\n"

func TestReconcile(t *testing.T) {
	t.Parallel()
	const paid, version = "invoice.paid", "2024-06-20"
	events := []stripeEvent{
		{"evt_observed", paid, version, 1, recent}, {"evt_done", paid, version, 0, recent},
		{"evt_second", paid, version, 1, recent + time.Minute}, {"evt_first", paid, version, 1, recent + 2*time.Minute},
		{"evt_round", paid, version, 0, recent + 3*time.Minute}, {"evt_whose", "refund.created", version, 1, recent + 3*time.Minute},
		{"evt_version", paid, "2019-02-19", 1, 3 * time.Hour}, {"evt_unwanted", "plan.created", version, 1, 3 * time.Hour}, {"evt_old", paid, version, 1, 25 * time.Hour},
	}
	shop, sender := harness.NewShop(t, harness.ShopOptions{Work: time.Millisecond, Children: 2}), harness.NewSender()
	defer sender.Close()
	send := func(g *harness.Gate, e stripeEvent, want string) {
		t.Helper()
		if a := sender.Send(t.Context(), g.URL+harness.WebhookPath, harness.Event{ID: e.id, Body: []byte(e.json())}.Delivery()); a.Result() != want {
			t.Fatalf("%s: %v", e.id, a)
		}
	}
	c := harness.Config{Upstream: shop.URL, Routes: harness.StripeRoute, StateDir: testenv.Dir(t), Top: publicShop}
	gate := binary.Serve(t, c)
	c.Top += "mode: observe\n"
	observer := binary.Serve(t, c)
	send(observer, events[0], "observed")
	send(gate, events[1], "fresh")
	page, api := readGuide(t, "../docs/guides/reconcile.md"), stripeAPI(t, events)
	reconcile := func(block int, more string) string {
		return runScript(t, filepath.Dir(gate.File), "export STRIPE_RECONCILE_KEY=rk_live_...\n"+strings.TrimSpace(page[block].script)+" --api "+api+" "+more)
	}
	wantLines(t, reconcile(1, "--to "+observer.URL), "oncegate: nothing was delivered", "exit 1")
	observer.Stop(t) // saves the observed success
	wantLines(t, reconcile(1, "--since 40d"), "oncegate: .*retention")
	wantLines(t, reconcile(1, "--key-file - <<< wrong"), "oncegate: GET /v1/webhook_endpoints: 401: the provider rejected the API key; it must be a restricted key")
	wantLines(t, reconcile(0, ""), "missing +evt_first", "uncertain +evt_round", "uncertain +evt_whose", "differs +evt_version", "7 events: 2 done before", "exit 1")
	wantPayments(t, shop, 2)

	wantLines(t, reconcile(1, ""), "delivered +evt_first .*200 fresh\ndelivered +evt_second")
	wantLines(t, reconcile(1, ""), "7 events: 4 done before, 0 delivered")
	send(gate, events[2], "replay")
	wantPayments(t, shop, 4)
	wantLines(t, reconcile(1, "--include evt_whose,evt_version"), "delivered +evt_whose", "differs +evt_version")
	wantPayments(t, shop, 5)
}

// otherAPIs starts fake Paddle and GitHub APIs. Their pagination links point to another
// host, which reconcile must not contact.
func otherAPIs(t *testing.T) string {
	now := time.Now().Add(-recent).UTC().Format(time.RFC3339)
	notification := func(id, status string) string {
		return fmt.Sprintf(`{"id":"ntf_1","type":"transaction.paid","status":%q,"occurred_at":%q,"payload":{"event_id":%q,"data":{}}}`, status, now, id)
	}
	delivery := func(id, status int, kind string) string {
		return fmt.Sprintf(`{"id":%d,"guid":"guid-%[1]d","event":"push","status_code":%d,"delivered_at":%q,"request":{"payload":{"ref":"main"},
			"headers":{"X-GitHub-Delivery":"guid-%[1]d","X-GitHub-Hook-ID":"7","X-GitHub-Event":"push","X-Hub-Signature-256":"sha256=00","content-type":"application/%[4]s"}}}`, id, status, now, kind)
	}
	const hook = "/repos/octo/shop/hooks/7/deliveries"
	return providerAPI(t, map[string]http.HandlerFunc{
		"/notification-settings": always(`{"data":[{"id":"ntfset_1","destination":"https://shop.example/paddle"}]}`),
		"/notifications": func(w http.ResponseWriter, r *http.Request) {
			if r.FormValue("after") != "" {
				fmt.Fprintf(w, `{"data":[%s,%s,%s]}`, notification("evt_replayed", "failed"), notification("evt_503", "failed"), notification("evt_500", "needs_retry"))
			} else if r.FormValue("notification_setting_id") == "ntfset_1" {
				fmt.Fprintf(w, `{"data":[%s],"meta":{"pagination":{"has_more":true,"next":"http://127.0.0.1:1/notifications?after=ntf_1"}}}`, notification("evt_replayed", "delivered"))
			}
		},
		hook: func(w http.ResponseWriter, r *http.Request) {
			if r.FormValue("cursor") != "" {
				fmt.Fprintf(w, "[%s,%s]", delivery(2, 502, ""), delivery(1, 502, ""))
				return
			}
			w.Header().Set("Link", `<http://127.0.0.1:1/repositories/1/hooks/7/deliveries?cursor=v1_3>; rel="next"`)
			fmt.Fprintf(w, "[%s,%s]", delivery(4, 200, ""), delivery(3, 504, ""))
		},
		hook + "/1": always(delivery(1, 502, "json")),
		hook + "/2": always(delivery(2, 502, "x-www-form-urlencoded")),
	})
}

func TestReconcilePaddleAndGitHub(t *testing.T) {
	t.Parallel()
	// The first attempt gets the status in the event's ID, such as 503 for evt_503.
	app := harness.NewApp(t, testenv.Port(t), func(r *harness.Request) (reply harness.Reply) {
		if r.Header.Get("Oncegate-Attempt") == "1" {
			reply.Status, _ = strconv.Atoi(strings.TrimPrefix(r.Header.Get("Oncegate-Event"), "paddle:evt_"))
			reply.Header = []string{"Retry-After: 1"}
		}
		return reply
	})
	c := harness.Config{Upstream: app.URL, Top: publicShop + "on_unknown: hold\n"}
	for _, name := range []string{"paddle", "github", "shopify"} {
		c.Routes += fmt.Sprintf("\n  %s: {path: /%[1]s, provider: %[1]s, secrets: %s}", name, harness.Secret)
	}
	gate, api := binary.Serve(t, c), otherAPIs(t)
	reconcile := func(args string) string {
		return runScript(t, filepath.Dir(gate.File), "oncegate events reconcile --key-file - --api "+api+" "+args+" <<< rk_live_...")
	}
	wantLines(t, reconcile("paddle --apply"), "failed +evt_500", "failed +evt_503", "uncertain +evt_replayed")
	wantLines(t, reconcile("paddle"), "unfinished +evt_500 .*unknown", "unfinished +evt_503 .*last attempt failed")
	wantLines(t, reconcile("paddle --apply"), "failed +evt_500 .*503 held", "delivered +evt_503")
	wantLines(t, reconcile("github --apply --endpoint repos/octo/shop/hooks/7"), "delivered +7/guid-1", "differs +7/guid-2", "uncertain +7/guid-3", "uncertain +7/guid-4")
	wantLines(t, reconcile("shopify"), `oncegate: "shopify" cannot be reconciled`)
	if n := len(app.Requests()); n != 4 {
		t.Errorf("the app got %d requests, want 4", n)
	}
}

// GitHub does not sign the event key. If an event's outcome is unknown, oncegate therefore
// rejects a delivery with the same key but a different body until an operator allows it.
func TestReconcileUnknownGitHubEvent(t *testing.T) {
	t.Parallel()
	app := harness.NewApp(t, testenv.Port(t), func(r *harness.Request) (reply harness.Reply) {
		if r.Header.Get("Oncegate-Attempt") == "1" {
			reply.Status = http.StatusInternalServerError
		}
		return reply
	})
	gate := binary.Serve(t, harness.Config{Upstream: app.URL, Top: publicShop, Routes: "\n  github: {path: /github, provider: github, secrets: " + harness.Secret + "}"})
	sender, body, mac := harness.NewSender(), []byte(`{"ref": "main"}`), hmac.New(sha256.New, []byte(harness.Secret))
	defer sender.Close()
	mac.Write(body)
	if a := sender.Send(t.Context(), gate.URL+"/github", harness.Delivery{Body: body, Header: http.Header{
		"Content-Type": {"application/json"}, "X-Github-Delivery": {"guid-1"}, "X-Github-Hook-Id": {"7"}, "X-Hub-Signature-256": {fmt.Sprintf("sha256=%x", mac.Sum(nil))},
	}}); a.Result() != "failed" {
		t.Fatal(a)
	}
	dir, reconcile := filepath.Dir(gate.File), "oncegate events reconcile github <<< rk_live_... --key-file - --apply --endpoint repos/octo/shop/hooks/7 --api "+otherAPIs(t)
	wantLines(t, runScript(t, dir, reconcile), "differs +7/guid-1 .*events retry --next-delivery")
	wantLines(t, runScript(t, dir, "oncegate events retry --next-delivery 7/guid-1 --reason checked --yes; "+reconcile), "delivered +7/guid-1")
}

func TestReconcileStaysOnItsRoute(t *testing.T) {
	t.Parallel()
	app := harness.NewApp(t, testenv.Port(t), func(r *harness.Request) harness.Reply {
		if r.Header.Get("Oncegate-Event") == "" || r.Header.Get("X-Forwarded-Proto") != "https" {
			t.Errorf("the app got %v", r.Header)
		}
		return harness.Reply{}
	})
	gate := binary.Serve(t, harness.Config{Upstream: app.URL, Top: publicShop, Routes: fmt.Sprintf(`
  github: {path: /github, provider: github, secrets: %s, match: {header: X-GitHub-Event, in: [issues]}}
  paddle: {path: /paddle, provider: paddle, secrets: %[1]s, match: {header: Paddle-Version}}`, harness.Secret)})
	reconcile := "oncegate events reconcile <<< rk_live_... --key-file - --apply --api " + otherAPIs(t)
	wantLines(t, runScript(t, filepath.Dir(gate.File), reconcile+" github --endpoint repos/octo/shop/hooks/7"), "differs +7/guid-1 .*does not meet the route's match conditions")
	wantLines(t, runScript(t, filepath.Dir(gate.File), reconcile+" paddle"), "delivered +evt_500")
}

// The provider considers an event delivered as soon as the inbox acknowledges it. `oncegate
// reconcile` must report the event's status in oncegate instead, because the app may not
// have processed it.
func TestReconcileInbox(t *testing.T) {
	t.Parallel()
	app := harness.NewApp(t, testenv.Port(t), func(r *harness.Request) (reply harness.Reply) {
		reply.Status, _ = strconv.Atoi(strings.TrimPrefix(r.Header.Get("Oncegate-Event"), "stripe:evt_"))
		return reply
	})
	gate := binary.Serve(t, harness.Config{Upstream: app.URL, Top: publicShop + "on_unknown: hold\n",
		Routes: harness.StripeRoute + "    mode: inbox\n    schedule: [1h]\n    give_up_on: [410]\n    unknown_statuses: [-410]\n"})
	events := []stripeEvent{{"evt_200", "invoice.paid", "2024-06-20", 1, 0}}
	for _, id := range []string{"evt_410", "evt_500", "evt_429"} {
		events = append(events, stripeEvent{id, "invoice.paid", "2024-06-20", 0, 0})
		wantLines(t, runScript(t, filepath.Dir(gate.File), "oncegate send --event "+id), "1 +200 +accepted")
	}
	api := stripeAPI(t, events)
	reconcile := func() string {
		return runScript(t, filepath.Dir(gate.File), "oncegate events reconcile stripe --apply --include all --key-file - <<< rk_live_... --api "+api)
	}
	wantLines(t, reconcile(), "delivered +evt_200 .*200 accepted")
	testenv.Eventually(t, "each attempt has ended", func() bool { return len(app.Requests()) >= 4 && !strings.Contains(reconcile(), "running") })
	wantLines(t, reconcile(), "held +evt_410 .*dead", "held +evt_500 .*unknown", "pending +evt_429", "4 events: 1 done before, 0 delivered now, 2 left", "exit 1")
	if n := len(app.Requests()); n != 4 {
		t.Errorf("the app got %d requests, want 4", n)
	}
}
