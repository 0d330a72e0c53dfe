package proxy_test

import (
	"net/http"
	"strings"
	"testing"
	"time"
)

const whenVerifiedRoutes = `
  stripe: {path: /stripe/webhook, provider: stripe, secrets: ` + secret + `, mode: when-verified}
  slack: {path: /slack, provider: slack, secrets: ` + secret + `, mode: when-verified}
  adyen: {path: /adyen, provider: adyen, secrets: 44782DEF547AAA06C910C43932B1EB0C71FC68D9D0C057550C48EC2ACF6BA056, mode: when-verified}
  mailgun: {path: /mailgun, provider: mailgun, secrets: ` + secret + `, mode: when-verified}
  both:
    path: /both
    mode: when-verified
    secrets: ` + secret + `
    verify: [{basic: true, secrets: "shop:` + secret + `"}, {hmac: sha256, header: X-Sig-*}]
    key: {json: /id}
`

func TestWhenVerified(t *testing.T) {
	t.Parallel()
	const event = `{"id":"evt_1"}`
	r := newFixture(t, newApp(t), newMem(), acmeRoute(jsonID+"\nmode: when-verified"))
	t.Run("deliveries without a signature or key are forwarded unclaimed", func(t *testing.T) {
		r.t = t
		for range 2 {
			r.expect(r.post("/hooks/acme", event), 200, "unclaimed")
			r.expect(r.acme(`{"type":"a"}`), 200, "unclaimed")
		}
		r.expect(r.acme(event+"\n"+event), 200, "unclaimed")
		r.wantHits(5)
		if n := r.records(); n != 0 {
			t.Errorf("%d claims", n)
		}
		eventually(t, func() bool { return strings.Contains(r.scrape(), `result="unclaimed",route="acme"} 5`) })
	})
	t.Run("a verified event runs once and is not replayed to unsigned requests", func(t *testing.T) {
		r.t = t
		r.expect(r.acme(event), 200, "fresh")
		r.expect(r.acme(event), 200, "replay")
		r.expect(r.post("/hooks/acme", event), 200, "unclaimed")
		r.wantHits(7)
	})
}

func TestWhenVerifiedRejects(t *testing.T) {
	t.Parallel()
	const (
		event = `{"id":"evt_1"}`
		bare  = `{"NotificationRequestItem":{"pspReference":"1"}}`
		wrong = `{"NotificationRequestItem":{"pspReference":"2","additionalData":{"hmacSignature":"AAAA"}}}`
	)
	r := newFixture(t, newApp(t), newMem(), acmeRoute(jsonID+"\nmode: when-verified")+whenVerifiedRoutes)
	for name, req := range map[string]*http.Request{
		"by another secret":                    r.post("/hooks/acme", event, "X-Sig", mac("other", event)),
		"that is malformed":                    r.post("/hooks/acme", event, "X-Sig", "?"),
		"that is empty":                        r.post("/hooks/acme", event, "X-Sig", ""),
		"in a header variant that PHP accepts": r.post("/hooks/acme", event, "X_Sig", mac("other", event)),
		"that has expired":                     r.post("/stripe/webhook", event, "Stripe-Signature", stripeSignature(secret, event, time.Now().Add(-time.Hour))),
		"without its time":                     r.post("/slack", event, "X-Slack-Signature", "v0="+mac(secret, event)),
		"of the second scheme":                 r.post("/both", event, "X-Sig-2", mac(secret, event)),
		"in a form":                            r.post("/mailgun", "signature=00", "Content-Type", "application/x-www-form-urlencoded"),
		"in the second item":                   r.post("/adyen", `{"notificationItems":[`+bare+`,`+wrong+`]}`),
		"in an ambiguous payload":              r.post("/adyen", `{"notificationItems":[],"notificationItems":[`+wrong+`]}`),
	} {
		t.Run("a signature "+name, func(t *testing.T) {
			r.t = t
			r.expect(req, 401, "unverified")
		})
	}
	r.t = t
	r.wantHits(0)
	for _, path := range []string{"/stripe/webhook", "/slack", "/both", "/adyen", "/mailgun"} {
		r.expect(r.post(path, "a=1", "Content-Type", "application/x-www-form-urlencoded"), 200, "unclaimed")
		r.expect(r.post(path, `{"notificationItems":[`+bare+`]}`+strings.Repeat(" ", 100<<10)), 200, "unclaimed")
	}
}
