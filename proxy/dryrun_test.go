package proxy_test

import (
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"oncegate/delivery"
	"oncegate/proxy"
)

const dryRunRoutes = `
routes:
  stripe: {path: /stripe/webhook, provider: stripe, secrets: ` + secret + `}
  slack: {path: /slack, provider: slack, secrets: ` + secret + `}
  asana: {path: /asana, provider: asana, secrets: ` + secret + `}
  sns: {path: /sns, provider: amazon-sns, params: {topic_arn: "arn:aws:sns:us-east-1:1:t"}}
  watched: {path: /watched, provider: mollie-classic, mode: observe}
  inbox: {path: /inbox, verify: none, key: {json: /id}, mode: inbox, app_checks_time: false, inbox_response: {status: 202}}
  forwards: {path: /forwards, secrets: ` + secret + `, verify: {hmac: sha256, header: X-Sig}, key: {json: /id}, on_missing_key: forward, max_body: 64B}
`

// A dry run must predict the handler's response.
func TestDryRun(t *testing.T) {
	t.Parallel()
	r := newFixture(t, newApp(t), newMem(), dryRunRoutes)
	c := r.load("namespace: shop\n" + dryRunRoutes)
	long := `{"x":"` + strings.Repeat("x", 64) + `"}`
	unix := func(at time.Time) string { return strconv.FormatInt(at.Unix(), 10) }
	slack := func(body string, at time.Time) *http.Request {
		stamp := unix(at)
		return r.post("/slack", body, "X-Slack-Request-Timestamp", stamp, "X-Slack-Signature", "v0="+mac(secret, "v0:"+stamp+":"+body))
	}
	put := r.stripe(`{"id":"evt_2"}`)
	put.Method = http.MethodPut
	hop := r.post("/forwards", `{"id":"h"}`, "Connection", "X-Sig", "X-Sig", mac(secret, `{"id":"h"}`))
	for _, q := range []struct {
		name  string
		req   *http.Request
		fresh bool // the result depends on the store, and will be "fresh"
	}{
		{"an event", r.stripe(`{"id":"evt_1"}`), true},
		{"unsigned", r.post("/stripe/webhook", `{"id":"evt_1"}`), false},
		{"wrong secret", r.post("/stripe/webhook", `{}`, "Stripe-Signature", stripeSignature("other", "{}", now())), false},
		{"signed long ago", r.post("/stripe/webhook", `{}`, "Stripe-Signature", stripeSignature(secret, "{}", now().Add(-time.Hour))), false},
		{"no key", r.stripe(`{"id":null}`), false},
		{"invalid JSON", r.stripe(`{"id":`), false},
		{"another method", put, false},
		{"too large", r.post("/forwards", long, "X-Sig", mac(secret, long)), false},
		{"no key, and forwarded", r.post("/forwards", `{}`, "X-Sig", mac(secret, `{}`)), false},
		{"a header named by Connection", hop, false},
		{"a signed handshake", slack(`{"type":"url_verification","challenge":"c"}`, now()), false},
		{"an unsigned handshake", r.post("/asana", `{}`, "X-Hook-Secret", "s"), false},
		{"a handshake with an invalid signature", r.post("/slack", `{"type":"url_verification","challenge":"c"}`, "X-Slack-Request-Timestamp", unix(now()), "X-Slack-Signature", "v0="+strings.Repeat("00", 32)), false},
		{"a provider-specific status", r.post("/sns", `{"Type":"Notification"}`), false},
		{"stored", r.post("/inbox", `{"id":"i"}`), false},
		{"observed", r.post("/watched", "id=tr_1"), false},
	} {
		t.Run(q.name, func(t *testing.T) {
			d := &delivery.Delivery{Method: q.req.Method, Target: q.req.URL.RequestURI(), Host: q.req.URL.Host, Header: q.req.Header, Body: []byte(bodyOf(t, q.req)), Arrived: now()}
			f := proxy.Explain(t.Context(), proxy.RoutesOf(c, d)[0], d)
			got := r.send(q.req)
			status, result := f.Status, string(f.Result)
			if status == 0 {
				status = 200
			}
			if q.fresh && result == "" && f.Err == nil {
				result = "fresh"
			}
			if got.status != status || got.result != result {
				t.Errorf("predicted %d %q (%v), got %d %q", status, result, f.Err, got.status, got.result)
			}
		})
	}
	t.Run("page views", func(t *testing.T) {
		d := &delivery.Delivery{Method: http.MethodGet, Target: "/stripe/webhook"}
		if f := proxy.Explain(t.Context(), proxy.RoutesOf(c, d)[0], d); f.Passes || f.Status != http.StatusMethodNotAllowed {
			t.Errorf("Explain = %+v, want a rejection with status 405", f)
		}
		if proxy.RoutesOf(c, &delivery.Delivery{Target: "/elsewhere"}) != nil || proxy.RoutesOf(c, &delivery.Delivery{Target: "//stripe/./webhook/?x"}) == nil {
			t.Error("RouteOf disagrees with the handler")
		}
	})
}
