package proxy_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"oncegate/config"
	"oncegate/internal/testenv"
	"oncegate/lock"
)

// turnsRoutes has a route without a preset, one with a preset, and a verified route whose locks
// have the same name as the second one's.
const turnsRoutes = longTimeouts + `
objects:
  gateway: {wait: 1m}
  stripe: {wait: 1m}
routes:
  gateway: {path: /callback, run: turns, max_body: 16KiB}
  stripe: {path: /tenants, provider: stripe, run: turns}
  own: {path: /stripe/webhook, provider: stripe, secrets: ` + secret + `, lock: auto}
`

func paymentEvent(id, payment string) string {
	return fmt.Sprintf(`{"id":%q,"data":{"object":{"id":%q}}}`, id, payment)
}

func (f *fixture) request(method, target, body string) *http.Request {
	req := f.post(target, body)
	req.Method = method
	return req
}

// wantConcurrent checks that the requests are all in the app at the same time.
func (f *fixture) wantConcurrent(t *testing.T, requests ...*http.Request) {
	t.Helper()
	f.app.take()
	_, release := f.app.hold(t)
	var responses []<-chan clientResponse
	for _, req := range requests {
		responses = append(responses, f.sendAsync(req))
	}
	testenv.Eventually(t, "the app has every request", func() bool { return f.app.count() == len(requests) })
	release()
	allOK(t, responses...)
}

const missedTurn = `"missed_turn":true`

func TestRequestsTakeTurnsAcrossReplicas(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, open func(*testing.T) store) {
		a, s := newApp(t), open(t)
		one, other := newFixture(t, a, s, turnsRoutes), newFixture(t, a, s, turnsRoutes)
		wantSerialized(t, one, one.post("/callback", "id=42"), other, other.post("/callback", "id=42", "X-Signature", "new"))
		wantSerialized(t, one, one.visit("/callback?id=42"), other, other.visit("/callback?id=42"))
		wantSerialized(t, one, one.post("/tenants", paymentEvent("evt_1", "pi_1")), other, other.post("/tenants", paymentEvent("evt_2", "pi_1")))
		// The preset's rules find no object in this event.
		wantSerialized(t, one, one.post("/tenants", paymentEvent("evt_3", "cus_1")), other, other.post("/tenants", paymentEvent("evt_3", "cus_1")))
		one.wantLogged(missedTurn, 0)
		other.wantLogged(missedTurn, 0)
	})
}

func TestCallbackWithAWildcardFieldTakesTurns(t *testing.T) {
	t.Parallel()
	for path, callback := range map[string]string{
		"/index.php?route=payment/acme/callback&order=*": "/index.php?route=payment/acme/callback&order=7",
		"/callback?order=*": "/callback?order=7",
		"/?acme_callback=*": "/?acme_callback=7",
	} {
		t.Run(path, func(t *testing.T) {
			a, s := newApp(t), newMem()
			route := longTimeouts + "objects: {acme: {wait: 1m}}\nroutes: {acme: {run: turns, path: '" + path + "'}}"
			one, other := newFixture(t, a, s, route), newFixture(t, a, s, route)
			one.expect(one.visit(callback), 200, "fresh")
			if !t.Failed() {
				wantSerialized(t, one, one.visit(callback), other, other.visit(callback))
			}
			one.expect(one.visit(strings.TrimSuffix(strings.TrimSuffix(callback, "order=7"), "=7")), 200, "")
		})
	}
}

func TestUnrelatedRequestsDoNotTakeTurns(t *testing.T) {
	t.Parallel()
	f := newFixture(t, newApp(t), newMem(), turnsRoutes)
	f.wantConcurrent(t, f.post("/callback", "id=1"), f.post("/callback", "id=2"), f.post("/callback?shop=2", "id=1"),
		f.post("/tenants", paymentEvent("evt_1", "pi_1")), f.post("/tenants", paymentEvent("evt_2", "pi_2")))
	f.wantConcurrent(t, f.visit("/callback"), f.visit("/callback"), f.visit("/callback/"), f.visit("/callback/"))
}

func TestTakingTurnsNeverReplaysOrRejects(t *testing.T) {
	t.Parallel()
	f := newFixture(t, newApp(t), newMem(), turnsRoutes)
	large := strings.Repeat("x", 100<<10)
	chunked := f.post("/callback", large)
	chunked.ContentLength = -1
	for i, c := range []struct {
		req  *http.Request
		body string
	}{
		{f.post("/callback", "id=42"), "id=42"},
		{f.post("/callback", "id=42"), "id=42"},
		{f.post("/callback", ""), ""},
		{f.post("/callback", large), large},
		{chunked, large},
		{f.request("PROPFIND", "/callback", "x"), "x"},
		{f.request("PUT", "/index.php/callback/?_method=GET", "x"), "x"},
		{f.post("/tenants", "{", "Content-Encoding", "gzip"), "{"},
		{f.post("/tenants", `{"id":1,"id":2}`, "Connection", "Content-Type"), `{"id":1,"id":2}`},
	} {
		got := f.send(c.req)
		if want := fmt.Sprint("response ", i+1); got.status != 200 || got.body != want {
			t.Errorf("request %d: got %d %.80q (%v), want 200 %q", i, got.status, got.body, got.err, want)
		}
		f.app.last(t).wantBody(t, c.body)
	}
	f.app.reply(400, "bad signature")
	f.expect(f.post("/callback", "id=42"), 400, "failed").wantBody(t, "bad signature")
}

func TestFormMaySelectAHandlerThatTakesTurns(t *testing.T) {
	t.Parallel()
	f := newFixture(t, newApp(t), newMem(), "routes: {a: {path: /, match: {query: wc-api, equals: gateway}, run: turns}}")
	f.expect(f.post("/page", "wc-api=gateway", "Content-Type", pageForm), 200, "")
}

func TestMissedTurnForwardsAndWarns(t *testing.T) {
	t.Run("the wait ends", func(t *testing.T) {
		f := newFixture(t, newApp(t), newMem(), strings.ReplaceAll(turnsRoutes, "wait: 1m", "wait: 1ms, on_timeout: reject"))
		f.wantConcurrent(t, f.post("/tenants", paymentEvent("evt_1", "pi_1")), f.post("/tenants", paymentEvent("evt_2", "pi_1")))
		f.wantLogged(missedTurn, 1)
	})
	for name, outage := range map[string]func(context.Context, []lock.Change) error{"the store is down": connRefused, "the store hangs": dropped} {
		t.Run(name, func(t *testing.T) {
			s := &faultyStore{store: newMem()}
			f := newFixture(t, newApp(t), s, "store_timeout: 50ms\nroutes: {a: {path: /callback, run: turns}}")
			s.fail(outage)
			defer s.fail(nil)
			f.expect(f.post("/callback", "id=42"), 200, "fresh")
			f.wantLogged(missedTurn, 1)
		})
	}
	for _, c := range []struct{ name, route, body string }{
		{"the body is malformed", "provider: stripe", `{"data":`},
		{"the body is too large", "max_body: 4", "id=42"},
		{"the route's own rule finds nothing", "lock: {key: {json: /order}}", `{}`},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := newFixture(t, newApp(t), newMem(), "routes: {a: {path: /callback, run: turns, "+c.route+"}}")
			f.expect(f.post("/callback", c.body), 200, "fresh")
			f.wantLogged(missedTurn, 1)
		})
	}
}

func TestTurnOutlastsItsSender(t *testing.T) {
	t.Parallel()
	a, s := newApp(t), newMem()
	f, other := newFixture(t, a, s, turnsRoutes), newFixture(t, a, s, turnsRoutes)
	arrived, release := f.app.hold(t)
	ctx, hangUp := context.WithCancel(t.Context())
	running := f.sendAsync(f.post("/callback", "id=42").WithContext(ctx))
	<-arrived
	waiting := other.sendAsync(other.post("/callback", "id=42").WithContext(ctx))
	other.awaitPolling()
	hangUp()
	<-running
	<-waiting
	other.awaitPolling()
	f.wantHits(1)
	release()
	testenv.Eventually(t, "the app has both requests", func() bool { return f.app.count() == 2 })
}

func TestStrangerFloodsOneObject(t *testing.T) {
	t.Parallel()
	f := newFixture(t, newApp(t), newMem(), turnsRoutes)
	stall, endFlood := context.WithCancel(t.Context())
	defer endFlood()
	f.app.handle(func(_ http.ResponseWriter, req *http.Request) {
		if req.Header.Get("X-Stranger") != "" {
			<-stall.Done()
		}
	})
	const flood, inLine = 200, 64
	var forgeries []<-chan clientResponse
	for range flood {
		forgeries = append(forgeries, f.sendAsync(f.post("/tenants", paymentEvent("evt_x", "pi_1"), "X-Stranger", "1")))
	}
	testenv.Eventually(t, "the app has the requests that are not in line", func() bool { return f.app.count() == flood-inLine })

	// The flood still holds the lock on pi_1, for which a request could wait a minute.
	f.expect(f.stripe(paymentEvent("evt_1", "pi_1")), 200, "fresh")
	if n := f.unlocked.Load(); n != 0 {
		t.Errorf("%d verified events ran without their lock", n)
	}
	f.expect(f.post("/tenants", paymentEvent("evt_2", "pi_1")), 200, "fresh")
	f.expect(f.visit("/"), 200, "")
	other := newFixture(t, f.app, f.store, turnsRoutes)
	wantSerialized(t, f, f.post("/tenants", paymentEvent("evt_3", "pi_2")), other, other.post("/tenants", paymentEvent("evt_4", "pi_2")))
	if n := f.records(); n > 5 {
		t.Errorf("the store has %d records, want only the verified event and a few locks", n)
	}
	endFlood()
	allOK(t, forgeries...)
}

const ipnRoute = longTimeouts + "objects: {paypal-ipn: {wait: 1m}}\nroutes: {ipn: {path: /ipn, provider: paypal-ipn, lock: auto, max_daily_events: 3}}"

func (f *fixture) ipn(payment, signature string) *http.Request {
	return f.post("/ipn", "txn_id="+payment+"&verify_sign="+signature, "Content-Type", pageForm)
}

func (f *fixture) claims(scope string) []lock.Record {
	f.t.Helper()
	list, err := f.store.List(f.t.Context(), lock.Filter{Namespace: "shop", Scope: scope}, lock.Cursor{}, 1000)
	if err != nil {
		f.t.Fatal(err)
	}
	return list
}

func TestEventsBeyondTheDailyLimitOnlyTakeTurns(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, open func(*testing.T) store) {
		a, s := newApp(t), open(t)
		one, other := newFixture(t, a, s, ipnRoute), newFixture(t, a, s, ipnRoute)
		one.expect(one.ipn("T1", "real"), 200, "fresh")
		for i := range 20 {
			replica := []*fixture{one, other}[i%2]
			replica.send(replica.ipn("T1", fmt.Sprint("guess", i)))
		}
		if n := len(one.claims("ipn")); n != 6 {
			t.Errorf("the store has %d claims, want 3 for each of the two replicas", n)
		}
		one.reloadWith(func(*config.Config) {})
		one.expect(one.ipn("T1", "real"), 200, "replay")
		one.expect(one.ipn("T2", "real"), 200, "unclaimed")
		a.last(t).wantBody(t, "txn_id=T2&verify_sign=real")
		wantSerialized(t, one, one.ipn("T3", "pending"), other, other.ipn("T3", "completed"))
	})
}

func TestLargeRequestsDoNotUseUpTheDailyLimit(t *testing.T) {
	t.Parallel()
	f := newFixture(t, newApp(t), newMem(), "routes: {ipn: {path: /ipn, provider: paypal-ipn}}")
	for _, size := range []int{4_094_000, 4_094_001, 33 << 10} {
		f.expect(f.ipn("T1", strings.Repeat("x", size)), 200, "unclaimed")
	}
	f.expect(f.ipn("T1", "real"), 200, "fresh")
	f.expect(f.ipn("T1", "real"), 200, "replay")
	if n := len(f.claims("ipn")); n != 1 {
		t.Errorf("the store has %d claims, want only that of the small request", n)
	}
}

func TestLargeHeaderDoesNotLetADuplicateThrough(t *testing.T) {
	t.Parallel()
	f := newFixture(t, newApp(t), newMem(), ipnRoute)
	f.expect(f.ipn("T1", "real"), 200, "fresh")
	padded := f.ipn("T1", "real")
	padded.Header.Set("X-Padding", strings.Repeat("x", 33<<10))
	f.expect(padded, 200, "replay")
}

func TestUnknownClaimsCannotPileUpFromDayToDay(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, open func(*testing.T) store) {
		f := newFixture(t, newApp(t), open(t), ipnRoute)
		for i := range 3 {
			left := lock.Record{Key: lock.KeyOf("shop", "ipn", fmt.Sprint("yesterday", i)), State: lock.StateUnknown, Cause: lock.CauseTimeout}
			if _, err := f.gate.Client().Replace(t.Context(), lock.None, left); err != nil {
				t.Fatal(err)
			}
		}
		f.expect(f.ipn("T1", "guess"), 200, "unclaimed")
	})
}

func TestForgeryThatFailsLeavesNothingForever(t *testing.T) {
	t.Parallel()
	f := newFixture(t, newApp(t), newMem(), ipnRoute)
	f.app.reply(500, "PayPal IPN Request Failure")
	f.expect(f.ipn("T1", "guess"), 500, "failed")
	if claim := f.claim("ipn"); !claim.Expires() || claim.Request != nil {
		t.Errorf("the claim is %s with a request of %d bytes, want one that expires and has none", claim.State, len(claim.Request))
	}
}

func TestPageInResponseToAForgeryIsNotStored(t *testing.T) {
	t.Parallel()
	f := newFixture(t, newApp(t), newMem(), ipnRoute)
	page := strings.Repeat("x", 100<<10)
	f.app.reply(200, page)
	f.expect(f.ipn("T1", "guess"), 200, "fresh").wantBody(t, page)
	f.expect(f.ipn("T1", "guess"), 200, "replay").wantBody(t, "")
}
