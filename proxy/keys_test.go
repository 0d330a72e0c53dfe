package proxy_test

import (
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/url"
	"strings"
	"testing"
)

const jsonID = "key: [{json: /id}]"

func TestNoKey(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, open func(*testing.T) store) {
		ids := []string{"", `"id":null,`, `"id":"",`, `"id":"   ",`, `"id":{},`, `"id":[],`, `"id":false,`}
		t.Run("an unusable ID is rejected", func(t *testing.T) {
			f := newFixture(t, newApp(t), open(t), acmeRoute(jsonID))
			for _, id := range ids {
				for _, other := range []string{"1", "2"} {
					f.expect(f.acme("{"+id+`"n":`+other+"}"), 422, "unkeyed")
				}
			}
			f.wantHits(0)
			if f.records() != 0 {
				t.Error("something was stored")
			}
		})
		t.Run("on_missing_key forwards the delivery", func(t *testing.T) {
			f := newFixture(t, newApp(t), open(t), acmeRoute(jsonID+"\non_missing_key: forward"))
			n := 0
			for _, id := range ids {
				for _, other := range []string{"1", "2"} {
					n++
					resp := f.expect(f.acme("{"+id+`"n":`+other+"}"), 200, "unclaimed")
					if want := fmt.Sprint("response ", n); resp.body != want {
						t.Errorf("%s: got %q, want %q", id, resp.body, want)
					}
				}
			}
			if got := f.app.last(t); len(got.header["Oncegate-Event"])+len(got.header["Oncegate-Attempt"]) > 0 {
				t.Error("an unclaimed delivery has event headers")
			}
			if f.records() != 0 {
				t.Error("something was stored")
			}
			if got := f.metric(`oncegate_deliveries_total{result="unclaimed",route="acme"}`); got != fmt.Sprint(n) {
				t.Errorf("%s were counted, want %d", got, n)
			}
		})
		t.Run("there is no implicit fallback key", func(t *testing.T) {
			const byHeader = "key: [{header: X-Id}]"
			f := newFixture(t, newApp(t), open(t), acmeRoute(byHeader))
			forwards := newFixture(t, newApp(t), open(t), acmeRoute(byHeader+"\non_missing_key: forward"))
			digests := newFixture(t, newApp(t), open(t), acmeRoute("key: [{first: [{header: X-Id}, {digest: body}]}]"))
			for _, body := range []string{"", "{}"} {
				for i := range 3 {
					f.expect(f.acme(body), 422, "unkeyed")
					forwards.expect(forwards.acme(body), 200, "unclaimed")
					digests.expect(digests.acme(body), 200, []string{"fresh", "replay", "replay"}[i])
				}
			}
			f.wantHits(0)
			forwards.wantHits(6)
			digests.wantHits(2)
		})
	})
}

func TestKeys(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, open func(*testing.T) store) {
		t.Run("numbers are compared as text", func(t *testing.T) {
			f := newFixture(t, newApp(t), open(t), acmeRoute(jsonID))
			ids := []string{
				"9007199254740992", "9007199254740993", "616581622363398142", "616581622363398100",
				"1e21", "1000000000000000000000", "1", "1.0", `"1"`, "-0", "0",
			}
			for _, id := range ids {
				f.expect(f.acme(`{"id":`+id+`}`), 200, "fresh")
			}
			f.wantHits(len(ids))
			for i, id := range ids {
				if resp := f.expect(f.acme(`{"id":`+id+`}`), 200, "replay"); resp.body != fmt.Sprint("response ", i+1) {
					t.Errorf("%s got another event's response: %s", id, resp.body)
				}
			}
		})
		t.Run("the ID must be the one that PHP sees", func(t *testing.T) { testIDIsOneThatPHPSees(t, open) })
		t.Run("long IDs", func(t *testing.T) {
			f := newFixture(t, newApp(t), open(t), acmeRoute(jsonID))
			random := make([]byte, 48<<10)
			rand.Read(random)
			text := base64.RawURLEncoding.EncodeToString(random)
			for _, id := range []string{text[:2700], strings.Repeat("x", 8000), text[:16<<10]} {
				f.expect(f.acme(`{"id":"`+id+`"}`), 200, "fresh")
				f.expect(f.acme(`{"id":"`+id+`"}`), 200, "replay")
			}
			for _, id := range []string{text[:16<<10+1], text} {
				f.expect(f.acme(`{"id":"`+id+`"}`), 400, "malformed")
			}
			f.wantHits(3)
		})
		t.Run("shared fields do not make events duplicates", func(t *testing.T) {
			f := newFixture(t, newApp(t), open(t), stripeRoute)
			for i := range 4 {
				f.expect(f.stripe(fmt.Sprintf(`{"id":"evt_%d","created":1,"request":{"id":"req_1","idempotency_key":"k"},"data":{"object":{"id":"cus_1"}}}`, i)), 200, "fresh")
			}
			f.wantHits(4)
		})
		t.Run("routes, accounts and namespaces have separate keys", func(t *testing.T) { testKeyIsolation(t, open) })
	})
}

func testIDIsOneThatPHPSees(t *testing.T, open func(*testing.T) store) {
	f := newFixture(t, newApp(t), open(t), acmeRoute(jsonID))
	for _, body := range []string{
		`{"id":"evt_A","id":"evt_B"}`, `{"\u0069d":"evt_A","id":"evt_B"}`, `{"id":"evt_A","\u0069d":"evt_A"}`,
		`{"id":"evt_A"}{}`, "\ufeff" + `{"id":"evt_A"}`, `{"id":"evt_A`, `{'id':"evt_A"}`,
	} {
		f.expect(f.acme(body), 400, "malformed")
	}
	for _, body := range []string{`{"ID":"evt_A"}`, `{"Id":"evt_A"}`, `{"ıd":"evt_A"}`} {
		f.expect(f.acme(body), 422, "unkeyed")
	}
	f.wantHits(0)
	if f.records() != 0 {
		t.Error("something was stored")
	}
	for i, body := range []string{`{"id":"evt_0","ID":"evt_B"}`, `{"ID":"evt_B","id":"evt_1"}`, `{"x":{"id":"evt_B"},"id":"evt_2"}`} {
		f.expect(f.acme(body), 200, "fresh")
		if got, want := f.app.last(t).header.Get("Oncegate-Event"), fmt.Sprint("acme:evt_", i); got != want {
			t.Errorf("%s: claimed as %s, want %s", body, got, want)
		}
	}
}

func testKeyIsolation(t *testing.T, open func(*testing.T) store) {
	f := newFixture(t, newApp(t), open(t), `
routes:
  stripe: {path: /stripe/webhook, provider: stripe, secrets: `+secret+`}
  connect: {path: /stripe/connect, provider: stripe, secrets: other_`+secret+`}
  github: {path: /github, provider: github, secrets: `+secret+`}
  shopify: {path: /shopify, provider: shopify, secrets: `+secret+`}
`)
	other := startFixture(t, f.url, f.store, "namespace: other"+stripeRoute)
	const evt = `{"id":"evt_1"}`
	sends := []struct {
		name string
		send func() clientResponse
	}{
		{"stripe", func() clientResponse { return f.send(f.stripe(evt)) }},
		{"the same, to another endpoint", func() clientResponse {
			return f.send(f.post("/stripe/connect", evt, "Stripe-Signature", stripeSignature("other_"+secret, evt, now())))
		}},
		{"github", func() clientResponse {
			return f.send(f.post("/github", evt, "X-Hub-Signature-256", "sha256="+mac(secret, evt), "X-GitHub-Delivery", "123"))
		}},
		{"shopify", func() clientResponse {
			return f.send(f.post("/shopify", evt, "X-Shopify-Hmac-Sha256", mac64(secret, evt), "X-Shopify-Event-Id", "123", "X-Shopify-Webhook-Id", "123", "X-Shopify-Topic", "orders/create", "X-Shopify-Shop-Domain", "s.myshopify.com"))
		}},
		{"an account", func() clientResponse { return f.send(f.stripe(`{"account":"acct_1","id":"evt_1"}`)) }},
		{"another account", func() clientResponse { return f.send(f.stripe(`{"account":"acct_2","id":"evt_1"}`)) }},
		{"another namespace", func() clientResponse { return other.send(other.stripe(evt)) }},
	}
	for round, result := range []string{"fresh", "replay"} {
		for i, send := range sends {
			resp := send.send()
			if resp.status != 200 || !sameResult(resp.result, result) {
				t.Errorf("%s, round %d: got %d %q, want 200 %q", send.name, round+1, resp.status, resp.result, result)
			}
			resp.wantBody(t, fmt.Sprint("response ", i+1))
		}
	}
	f.wantHits(len(sends))
}

func TestBatches(t *testing.T) {
	t.Parallel()
	batch := func(ids ...string) string {
		items := make([]map[string]string, len(ids))
		for i, id := range ids {
			items[i] = map[string]string{"id": id}
		}
		b, err := json.Marshal(items)
		if err != nil {
			t.Fatal(err)
		}
		return string(b)
	}
	onStores(t, func(t *testing.T, open func(*testing.T) store) {
		t.Run("each event in a batch is claimed", func(t *testing.T) {
			f := newFixture(t, newApp(t), open(t), acmeRoute("key: [{json: /id}]\neach: \"#\""))
			f.expect(f.acme(batch("e1", "e2")), 200, "fresh")
			for _, again := range [][]string{{"e1", "e2"}, {"e2", "e1"}, {"e2"}, {"e1"}, {"e1", "e1"}} {
				if resp := f.expect(f.acme(batch(again...)), 200, "replay"); resp.body != "response 1" {
					t.Errorf("%v: got %q", again, resp.body)
				}
			}
			f.expect(f.acme(batch("e1", "e3")), 200, "fresh")
			f.wantHits(2)
			if body := f.app.last(t).body; body != batch("e1", "e3") {
				t.Errorf("the app got %s", body)
			}
			f.expect(f.acme(batch("e3", "e4", "e5")), 200, "fresh")
			f.expect(f.acme(batch("e5", "e4", "e3", "e2", "e1")), 200, "replay")
			f.expect(f.acme("[]"), 422, "unkeyed")
			f.expect(f.acme(batch("e9", "")), 422, "unkeyed")
			f.wantHits(3)
			if n := f.records(); n != 5 {
				t.Errorf("%d claims, want one for each of 5 events", n)
			}
		})
		t.Run("an event of a failed batch runs again, one that is done does not", func(t *testing.T) {
			f := newFixture(t, newApp(t), open(t), acmeRoute("key: [{json: /id}]\neach: \"#\""))
			f.expect(f.acme(batch("e1")), 200, "fresh")
			f.app.reply(503, "")
			f.expect(f.acme(batch("e1", "e2")), 503, "failed")
			f.app.handle(nil)
			f.expect(f.acme(batch("e1")), 200, "replay")
			f.expect(f.acme(batch("e2")), 200, "fresh")
		})
	})
}

// This test is not parallel, because its store calls need the processor to finish in time.
func TestBatchOfTenThousandEvents(t *testing.T) {
	f := newFixture(t, newApp(t), newMem(), slowMachine+acmeRoute("key: [{json: /id}]\neach: /events"))
	ids := make([]string, 10_000)
	for i := range ids {
		ids[i] = fmt.Sprint("e", i)
	}
	f.expect(f.acme(eventsOf(ids...)), 200, "fresh")
	f.expect(f.acme(eventsOf(ids...)), 200, "replay")
	f.expect(f.acme(eventsOf(append(ids, "e")...)), 400, "malformed")
	f.wantHits(1)
}

func TestForms(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, open func(*testing.T) store) {
		t.Run("a form that holds JSON", func(t *testing.T) {
			f := newFixture(t, newApp(t), open(t), acmeRoute("key: [{first: [{form: payload, json: /id}, {json: /id}]}]"))
			const form = "application/x-www-form-urlencoded"
			for i, body := range []string{
				"payload=%7B%22id%22%3A%22evt_0%22%7D",
				"a=1&payload=" + url.QueryEscape(`{ "id": "evt_1" }`),
				"payload=%7B%20%22id%22:%22evt_2%22%7D&b=",
			} {
				f.expect(f.acme(body, "Content-Type", form), 200, "fresh")
				got := f.app.last(t)
				got.wantBody(t, body)
				wantHeader(t, got.header, "Content-Type", form)
				wantHeader(t, got.header, "Oncegate-Event", fmt.Sprint("acme:evt_", i))
				f.expect(f.acme(body, "Content-Type", form), 200, "replay")
			}
			f.wantHits(3)
			for _, body := range []string{"payload={}&payload=%7B%22id%22%3A%22evt_9%22%7D", "payload[]=%7B%22id%22%3A%22evt_9%22%7D&payload=1"} {
				f.expect(f.acme(body, "Content-Type", form), 400, "malformed")
			}
			f.expect(f.acme(`{"id":"evt_json"}`), 200, "fresh")
			f.wantHits(4)
		})
	})
}

func TestDecompressionBombIsTooLarge(t *testing.T) {
	t.Parallel()
	f := newFixture(t, newApp(t), newMem(), "max_in_flight_bytes: 32MiB"+acmeRoute(jsonID))
	bomb := strings.Repeat(gzipOf(strings.Repeat(" ", 1<<20)), 400)
	f.expect(f.acme(bomb, "Content-Encoding", "gzip"), 413, "malformed")
}
