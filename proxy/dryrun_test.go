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
	f := newFixture(t, newApp(t), newMem(), dryRunRoutes)
	c := f.load("namespace: shop\n" + dryRunRoutes)
	long := `{"x":"` + strings.Repeat("x", 64) + `"}`
	unix := func(at time.Time) string { return strconv.FormatInt(at.Unix(), 10) }
	slack := func(body string, at time.Time) *http.Request {
		stamp := unix(at)
		return f.post("/slack", body, "X-Slack-Request-Timestamp", stamp, "X-Slack-Signature", "v0="+mac(secret, "v0:"+stamp+":"+body))
	}
	put := f.stripe(`{"id":"evt_2"}`)
	put.Method = http.MethodPut
	hop := f.post("/forwards", `{"id":"h"}`, "Connection", "X-Sig", "X-Sig", mac(secret, `{"id":"h"}`))
	for _, q := range []struct {
		name  string
		req   *http.Request
		fresh bool // the result depends on the store, and will be "fresh"
	}{
		{"an event", f.stripe(`{"id":"evt_1"}`), true},
		{"unsigned", f.post("/stripe/webhook", `{"id":"evt_1"}`), false},
		{"wrong secret", f.post("/stripe/webhook", `{}`, "Stripe-Signature", stripeSignature("other", "{}", now())), false},
		{"signed long ago", f.post("/stripe/webhook", `{}`, "Stripe-Signature", stripeSignature(secret, "{}", now().Add(-time.Hour))), false},
		{"no key", f.stripe(`{"id":null}`), false},
		{"invalid JSON", f.stripe(`{"id":`), false},
		{"another method", put, false},
		{"too large", f.post("/forwards", long, "X-Sig", mac(secret, long)), false},
		{"no key, and forwarded", f.post("/forwards", `{}`, "X-Sig", mac(secret, `{}`)), false},
		{"a header named by Connection", hop, false},
		{"a signed handshake", slack(`{"type":"url_verification","challenge":"c"}`, now()), false},
		{"an unsigned handshake", f.post("/asana", `{}`, "X-Hook-Secret", "s"), false},
		{"a handshake with an invalid signature", f.post("/slack", `{"type":"url_verification","challenge":"c"}`, "X-Slack-Request-Timestamp", unix(now()), "X-Slack-Signature", "v0="+strings.Repeat("00", 32)), false},
		{"a provider-specific status", f.post("/sns", `{"Type":"Notification"}`), false},
		{"stored", f.post("/inbox", `{"id":"i"}`), false},
		{"observed", f.post("/watched", "id=tr_1"), false},
	} {
		t.Run(q.name, func(t *testing.T) {
			d := &delivery.Delivery{Method: q.req.Method, Target: q.req.URL.RequestURI(), Host: q.req.URL.Host, Header: q.req.Header, Body: []byte(bodyOf(t, q.req)), Arrived: now()}
			run := proxy.Explain(t.Context(), proxy.RoutesOf(c, d)[0], d)
			got := f.send(q.req)
			status, result := run.Status, string(run.Result)
			if status == 0 {
				status = 200
			}
			if q.fresh && result == "" && run.Err == nil {
				result = "fresh"
			}
			if got.status != status || got.result != result {
				t.Errorf("predicted %d %q (%v), got %d %q", status, result, run.Err, got.status, got.result)
			}
		})
	}
	t.Run("page views", func(t *testing.T) {
		d := &delivery.Delivery{Method: http.MethodGet, Target: "/stripe/webhook"}
		if run := proxy.Explain(t.Context(), proxy.RoutesOf(c, d)[0], d); run.Passes || run.Status != http.StatusMethodNotAllowed {
			t.Errorf("Explain = %+v, want a rejection with status 405", run)
		}
		if proxy.RoutesOf(c, &delivery.Delivery{Target: "/elsewhere"}) != nil || proxy.RoutesOf(c, &delivery.Delivery{Target: "//stripe/./webhook/?x"}) == nil {
			t.Error("RouteOf disagrees with the handler")
		}
	})
}
