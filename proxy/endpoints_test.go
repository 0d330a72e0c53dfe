package proxy_test

import (
	"encoding/hex"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/proxy/probe"
)

// alone is the control: it sends requests straight to the app, which must accept all of them.
// It then clears the app's recorded requests.
func (f *fixture) alone(requests ...*http.Request) {
	f.t.Helper()
	for _, req := range requests {
		req.URL.Host = f.app.Listener.Addr().String()
		f.expect(req, 200, "")
	}
	if got := len(f.app.take()); got != len(requests) {
		f.t.Fatalf("without oncegate, the app got %d of %d requests", got, len(requests))
	}
}

// twoEndpoints returns the routes old and new on one path. query is added to the path of new.
func twoEndpoints(query, oldSettings, newSettings string) string {
	return fmt.Sprintf(`routes:
  old: {path: /stripe/webhook, provider: stripe, secrets: %s, %s}
  new: {path: "/stripe/webhook%s", provider: stripe, secrets: %s, %s}
`, secret, oldSettings, query, newSecret, newSettings)
}

// signedWith returns a Stripe delivery of evt_1.
func (f *fixture) signedWith(key, query string, header ...string) *http.Request {
	const body = `{"id":"evt_1"}`
	return f.post("/stripe/webhook"+query, body, append(header, "Stripe-Signature", stripeSignature(key, body, now()))...)
}

func TestIgnoredCopyDoesNotBlockTheOtherEndpoint(t *testing.T) {
	t.Parallel()
	f := newFixture(t, newApp(t), newMem(), twoEndpoints("?version=2", "", ""))
	var effects atomic.Int64
	f.app.handle(func(_ http.ResponseWriter, req *http.Request) {
		if req.URL.Query().Get("version") == "2" {
			effects.Add(1)
		}
	})
	f.alone(f.signedWith(secret, ""), f.signedWith(newSecret, "?version=2"))
	want := effects.Swap(0)
	for _, result := range []string{"fresh", "replay"} {
		f.expect(f.signedWith(secret, ""), 200, result)
		f.expect(f.signedWith(newSecret, "?version=2"), 200, result)
	}
	if got := effects.Load(); got != 1 || want != 1 {
		t.Errorf("got %d effects, and %d without oncegate; want 1", got, want)
	}
}

func TestEndpointAcceptsOnlyItsOwnQuery(t *testing.T) {
	t.Parallel()
	f := newFixture(t, newApp(t), newMem(), twoEndpoints("?version=2", `accept_urls: "/stripe/webhook?*"`, ""))
	for _, query := range []string{"?version=2", "?%76ersion=%32", "?+version=2", "?version=1&version=2", "?version=2&version=1", "?a=1;version=2", "?version[]=2"} {
		f.expect(f.signedWith(secret, query), 401, "unverified")
	}
	f.expect(f.signedWith(secret, "", "X-Original-Url", "/stripe/webhook?version=2"), 401, "unverified")
	f.expect(f.signedWith(newSecret, ""), 401, "unverified")
	f.expect(f.signedWith(newSecret, "?version=1"), 401, "unverified")
	f.expect(f.signedWith(newSecret, "?version=2&version=1"), 503, "malformed")
	f.expect(f.signedWith(newSecret, "", "X-Original-Url", "/stripe/webhook?version=2"), 503, "malformed")
	f.expect(f.signedWith(newSecret, "?version=2", "X-Original-Url", "/stripe/webhook?version=1"), 503, "malformed")
	f.wantHits(0)
}

func TestSignedURLChoosesBetweenEndpointsWithOneSecret(t *testing.T) {
	t.Parallel()
	const settings = `verify: {hmac: sha256, header: X-Sig, signed: "{target}{body}"}, key: {json: /id}, secrets: ` + secret
	f := newFixture(t, newApp(t), newMem(), `routes: {a: {path: /hook, `+settings+`}, b: {path: "/hook?v=2", `+settings+`}}`)
	const body = `{"id":1}`
	captured := mac(secret, "/hook"+body)
	f.expect(f.post("/hook", body, "X-Sig", captured), 200, "fresh")
	f.send(f.post("/hook?v=2", body, "X-Sig", captured))
	f.send(f.post("/hook", body, "X-Sig", captured, "X-Original-Url", "/hook?v=2"))
	f.wantHits(1)
	f.expect(f.post("/hook?v=2", body, "X-Sig", mac(secret, "/hook?v=2"+body)), 200, "fresh")
}

func TestEndpointWithQueryProtectsTheWholePath(t *testing.T) {
	t.Parallel()
	f := newFixture(t, newApp(t), newMem(), `routes: {new: {path: "/stripe/webhook?version=2", provider: stripe, secrets: `+secret+`}}`)
	f.expect(f.post("/stripe/webhook", "{}"), 401, "unverified")
	f.expect(f.signedWith(secret, ""), 503, "malformed")
	f.expect(f.signedWith(secret, "?version=2"), 200, "fresh")
}

func TestUnexpectedQueryRecommendsASecondRoute(t *testing.T) {
	t.Parallel()
	f := newFixture(t, newApp(t), newMem(), stripeRoute)
	if got := f.expect(f.signedWith(secret, "?version=2"), 503, "malformed"); !strings.Contains(got.body, "its own route") {
		t.Errorf("got %s, want advice to add a route", got.body)
	}
}

func TestEndpointsRejectWhatNoneOfThemVerifies(t *testing.T) {
	t.Parallel()
	for _, query := range []string{"", "?version=2"} {
		for _, modes := range [][2]string{{"enforce", "inbox"}, {"observe", "enforce"}, {"enforce", "observe"}, {"off", "enforce"}, {"enforce", "off"}} {
			f := newFixture(t, newApp(t), newMem(), twoEndpoints(query, "mode: "+modes[0], "mode: "+modes[1]))
			f.expect(f.signedWith("forged", query), 401, "unverified")
			f.expect(f.visit("/stripe/webhook"+query), 405, "malformed")
			forged := "Stripe-Signature: " + stripeSignature("forged", "{}", now())
			for _, variant := range f.engine.Table().All[1].Pattern.Variants() {
				if variant.Matched {
					f.raw("{}", "POST "+variant.Target+" HTTP/1.1", "Host: h", jsonLine, forged)
					f.raw("{}", "POST /page HTTP/1.1", "Host: h", jsonLine, "X-Original-URL: "+variant.Target)
				}
			}
			f.wantHits(0)
		}
	}
}

func TestEndpointsKeepTheirOwnModes(t *testing.T) {
	t.Parallel()
	for _, other := range []string{"enforce", "observe", "off"} {
		f := newFixture(t, newApp(t), newMem(), twoEndpoints("", "mode: "+other, "mode: observe"))
		f.expect(f.signedWith(newSecret, ""), 200, "observed")
		f.expect(f.signedWith(newSecret, ""), 200, "observed")
		f.wantHits(2)
		testenv.Eventually(t, "the event is recorded", func() bool { return f.records() == 1 })
		f.claim("new")
	}
}

func TestTurningOneEndpointOffLeavesTheOtherProtected(t *testing.T) {
	t.Parallel()
	f := newFixture(t, newApp(t), newMem(), twoEndpoints("", "mode: off", ""))
	for _, result := range []string{"fresh", "replay"} {
		f.expect(f.signedWith(secret, ""), 200, "observed")
		f.expect(f.signedWith(newSecret, ""), 200, result)
		f.expect(f.signedWith("forged", ""), 401, "unverified")
	}
	f.wantHits(3)
}

func TestEndpointsKeepTheirOwnBodyLimits(t *testing.T) {
	t.Parallel()
	f := newFixture(t, newApp(t), newMem(), twoEndpoints("", "max_body: 1KiB", ""))
	body := `{"id":"evt_1"}` + strings.Repeat(" ", 2<<10)
	for key, status := range map[string]int{secret: 413, newSecret: 200} {
		for _, length := range []int{len(body), -1} {
			req := f.post("/stripe/webhook", body, "Stripe-Signature", stripeSignature(key, body, now()))
			req.ContentLength = int64(length)
			if got := f.send(req); got.status != status {
				t.Errorf("length %d: got %d, want %d", length, got.status, status)
			}
		}
	}
}

func TestStoredRequestReturnsToItsEndpoint(t *testing.T) {
	t.Parallel()
	for scope, settings := range map[string]string{"new": "mode: inbox", "both": "mode: inbox, scope: both, scope_shared: true"} {
		f := newFixture(t, newApp(t), newMem(), twoEndpoints("", settings, settings))
		f.expect(f.signedWith(newSecret, ""), 200, "accepted")
		claim := f.claim(scope)
		if _, err := f.engine.CanResend(claim.Key, unsealed(t, claim.Request)); err != nil {
			t.Error(err)
		}
		f.inbox.Start()
		f.becomes(scope, "evt_1", lock.StateDone)
		got := f.app.last(t)
		if got.header.Get("Stripe-Signature") != stripeSignature(newSecret, got.body, signedAt(got.header)) {
			t.Errorf("scope %s: the request is not signed with its endpoint's secret", scope)
		}
	}
}

func TestEndpointsWithOneScopeRunAnEventOnce(t *testing.T) {
	t.Parallel()
	const shared = "scope: both, scope_shared: true"
	f := newFixture(t, newApp(t), newMem(), twoEndpoints("?version=2", shared, shared))
	f.alone(f.signedWith(secret, ""), f.signedWith(newSecret, "?version=2"))
	f.expect(f.signedWith(secret, ""), 200, "fresh")
	f.expect(f.signedWith(newSecret, "?version=2"), 200, "replay")
	f.wantHits(1)
}

func TestEveryEndpointRespondsToProbes(t *testing.T) {
	t.Parallel()
	f := newFixture(t, newApp(t), newMem(), twoEndpoints("", "", "mode: observe"))
	origin, _ := url.Parse(f.front.URL)
	for _, route := range f.engine.Table().Config.Routes {
		prober := probe.Prober{Client: http.DefaultClient, Namespace: "shop", Route: route}
		if got := prober.Send(t.Context(), origin, route.Pattern.Target()); got.By != probe.Oncegate || got.Mode != route.Mode() {
			t.Errorf("route %s: got %+v", route.Name, got)
		}
	}
}

func TestBothKindsOfAdyenWebhookShareAURL(t *testing.T) {
	t.Parallel()
	f := newFixture(t, newApp(t), newMem(), fmt.Sprintf(`routes:
  tokens: {path: /adyen, provider: adyen-platform, secrets: %s}
  payments: {path: /adyen, provider: adyen, secrets: %[1]s}
`, hex.EncodeToString([]byte(secret))))
	deliveries := func(key string) []*http.Request {
		all := []*http.Request{f.post("/adyen", `{"notificationItems":[{"NotificationRequestItem":{"pspReference":"P","merchantAccountCode":"M",`+
			`"eventCode":"CAPTURE","success":"true","additionalData":{"hmacSignature":"`+mac64(key, "P::M::::CAPTURE:true")+`"}}}]}`)}
		for _, ids := range [][2]string{{"E1", "T1"}, {"E2", "T1"}, {"E2", "T2"}} {
			body := fmt.Sprintf(`{"type":"recurring.token.updated","eventId":%q,"data":{"storedPaymentMethodId":%q}}`, ids[0], ids[1])
			all = append(all, f.post("/adyen", body, "Hmacsignature", mac64(key, body)))
		}
		return all
	}
	f.alone(deliveries(secret)...)
	for _, result := range []string{"fresh", "replay"} {
		for _, req := range deliveries(secret) {
			f.expect(req, 200, result)
		}
	}
	for _, req := range deliveries("forged") {
		f.expect(req, 401, "unverified")
	}
	f.wantHits(4)
}

func TestDifferentProvidersShareAURL(t *testing.T) {
	t.Parallel()
	f := newFixture(t, newApp(t), newMem(), stripeRoute+`
  meta: {path: /stripe/webhook, provider: meta, secrets: `+newSecret+`}
  acme: {path: /stripe/webhook, methods: [PUT], verify: {hmac: sha256, header: X-Sig}, key: {json: /id}, secrets: third-`+secret+`}
`)
	const challenge = "/stripe/webhook?hub.mode=subscribe&hub.challenge=1&hub.verify_token=a"
	f.alone(f.visit(challenge), f.signedWith(secret, ""))
	f.expect(f.visit(challenge), 200, "handshake")
	f.expect(f.signedWith(secret, ""), 200, "fresh")
	put := f.post("/stripe/webhook", `{"id":1}`, "X-Sig", mac("third-"+secret, `{"id":1}`))
	put.Method = http.MethodPut
	f.expect(put, 200, "fresh")

	// One route's handshake or method must not admit another route's events.
	f.send(f.post(challenge, `{"id":"evt_2"}`))
	f.send(f.visit(challenge + "&id=evt_2"))
	put = f.stripe(`{"id":"evt_2"}`)
	put.Method = http.MethodPut
	f.send(put)
	f.wantHits(3)
}

func TestWooCommerceEndpointsShareAHandler(t *testing.T) {
	t.Parallel()
	f := newFixture(t, newApp(t), newMem(), strings.ReplaceAll(twoEndpoints("?version=2", "", ""), "/stripe/webhook", "/wc-api/wc_shop"))
	deliver := func(key, target string) *http.Request {
		return f.post(target, `{"id":"evt_1"}`, "Stripe-Signature", stripeSignature(key, `{"id":"evt_1"}`, now()))
	}
	f.expect(deliver(newSecret, "/?wc-api=wc_shop"), 401, "unverified")
	f.expect(deliver(secret, "/?wc-api=wc_shop"), 200, "fresh")
	f.expect(deliver(newSecret, "/?wc-api=wc_shop&version=2"), 200, "fresh")
	f.expect(deliver(newSecret, "/wc-api/wc_shop?version=2"), 200, "replay")
	f.expect(f.post("/page", "wc-api=wc_shop", "Content-Type", "application/x-www-form-urlencoded"), 400, "malformed")
}

func TestShopifySubscriptions(t *testing.T) {
	t.Parallel()
	f := newFixture(t, newApp(t), newMem(), "routes: {shopify: {path_prefix: /webhook/, provider: shopify, secrets: "+secret+"}}")
	cases := []struct{ path, topic, event, webhook, name, body, want string }{
		{"orders", "orders/create", "e1", "w1", "", `{"id":1}`, "fresh"},
		{"orders", "orders/create", "e1", "w2", "", `{"id":1}`, "replay"},
		{"orders/", "orders/create", "e1", "w1", "", `{"id":1}`, "replay"},
		{"orders", "orders/paid", "e1", "w3", "", `{"id":1}`, "fresh"},
		{"orders", "orders/create", "e2", "w4", "", `{"id":1}`, "fresh"},
		// Deliberate subscriptions have their own fields, name or handler.
		{"orders", "orders/create", "e1", "w5", "", `{"id":1,"note":""}`, "fresh"},
		{"orders", "orders/create", "e1", "w6", "audit", `{"id":1}`, "fresh"},
		{"audit", "orders/create", "e1", "w7", "", `{"id":1}`, "fresh"},
		// Without an event ID, the webhook ID decides.
		{"orders", "orders/create", "", "w8", "", `{"id":1}`, "fresh"},
		{"orders", "orders/create", "", "w9", "", `{"id":1}`, "fresh"},
		{"orders", "orders/create", "", "w9", "", `{"id":1}`, "replay"},
	}
	for _, c := range cases {
		delivery := func() *http.Request {
			return f.post("/webhook/"+c.path, c.body, "X-Shopify-Hmac-Sha256", mac64(secret, c.body), "X-Shopify-Shop-Domain", "a.myshopify.com",
				"X-Shopify-Topic", c.topic, "X-Shopify-Event-Id", c.event, "X-Shopify-Webhook-Id", c.webhook, "X-Shopify-Name", c.name)
		}
		f.alone(delivery())
		if got := f.send(delivery()); got.result != c.want {
			t.Errorf("%+v: got %d %s", c, got.status, got.result)
		}
		f.app.take()
	}
	f.expect(f.post("/index.php/webhook/any", "{}"), 401, "unverified")
}

func TestObserveNoticesAnEventAtTwoURLs(t *testing.T) {
	t.Parallel()
	const (
		signed = "verify: {hmac: sha256, header: X-Sig}, secrets: " + secret + ", "
		usual  = signed + "key: {json: /id}"
		body   = `{"id":"evt_1"}`
	)
	for name, c := range map[string]struct {
		settings, second string
		statuses         [2]int
		want             int64
	}{
		"another host":       {usual, "b.shop.example/hooks/a", [2]int{200, 200}, 1},
		"another path":       {usual, "shop.example/hooks/b", [2]int{200, 200}, 1},
		"same secondary key": {signed + "key: {header: X-Id}, secondary_key: {digest: body}", "shop.example/hooks/b", [2]int{200, 200}, 1},
		"another event":      {signed + "key: {header: X-Id}", "shop.example/hooks/b", [2]int{200, 200}, 0},
		"www and a port":     {usual, "WWW.Shop.Example.:8443/hooks/a", [2]int{200, 200}, 0},
		"another query":      {usual + `, accept_urls: "/hooks/a?try=*"`, "shop.example/hooks/a?try=2", [2]int{200, 200}, 0},
		"first is rejected":  {usual, "shop.example/hooks/b", [2]int{404, 200}, 0},
		"second is rejected": {usual, "shop.example/hooks/b", [2]int{200, 404}, 0},
		"confirmed":          {usual + ", scope_shared: true", "shop.example/hooks/b", [2]int{200, 200}, 0},
		"unverified":         {"verify: none, key: {json: /id}", "shop.example/hooks/b", [2]int{200, 200}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, newApp(t), newMem(), "routes:\n  acme: {path_prefix: /hooks/, mode: observe, "+c.settings+"}\n")
			for i, address := range []string{"shop.example/hooks/a", c.second} {
				host, path, _ := strings.Cut(address, "/")
				req := f.post("/"+path, body, "X-Sig", mac(secret, body), "X-Id", fmt.Sprint(i))
				req.Host = host
				f.app.reply(c.statuses[i], "")
				f.expect(req, c.statuses[i], "observed")
				testenv.Eventually(t, "the delivery is reported", func() bool { return f.reports.Load() > int64(i) })
			}
			if got := f.otherURL.Load(); got != c.want {
				t.Errorf("%d deliveries were reported as copies for another URL, want %d", got, c.want)
			}
		})
	}
}
