package proxy_test

import (
	"io"
	"net/http"
	"strings"
	"testing"
)

const urlEncodedForm = "application/x-www-form-urlencoded"

// WooCommerce's PayPal and Stripe gateways share a path. A fake PayPal server confirms the
// notifications.
func TestPayPalIPN(t *testing.T) {
	t.Parallel()
	paypal := newApp(t)
	r := newFixture(t, newApp(t), newMem(), `
routes:
  paypal-ipn: {path: /, match: {query: wc-api, equals: WC_Gateway_Paypal}, verify: {postback: {url: "`+paypal.URL+`/cgi-bin/webscr", valid_response: VERIFIED}}, key: [{form: txn_id}, {form: payment_status}]}
  stripe: {path: /, match: {query: wc-api, equals: wc_stripe}, provider: stripe, secrets: `+secret+`}
`)
	const payment = "txn_id=61E67681CH3238416&first_name=J%F6rg+K&payment_status="
	ipn := func(rest string) *http.Request {
		return r.post("/?wc-api=WC_Gateway_Paypal", payment+rest, "Content-Type", urlEncodedForm, "Cookie", "a=b")
	}
	for name, failure := range map[string]http.HandlerFunc{
		"a 403": func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "INVALID", http.StatusForbidden) },
		"a 500": func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "VERIFIED", 500) },
		"a redirect": func(w http.ResponseWriter, req *http.Request) {
			http.Redirect(w, req, r.app.URL, http.StatusTemporaryRedirect)
		},
		"an unexpected body": func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "UNVERIFIED") },
		"an oversized body":  func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "VERIFIED"+strings.Repeat(" ", 2000)) },
		"a reset":            func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
	} {
		paypal.handle(failure)
		r.expect(ipn("Pending"), 503, "unavailable")
		if n := len(paypal.take()); n != 1 {
			t.Errorf("%s: %d postbacks", name, n)
		}
	}
	paypal.reply(200, "INVALID")
	r.expect(ipn("Pending"), 401, "unverified")
	r.wantHits(0)

	paypal.reply(200, "VERIFIED")
	r.expect(ipn("Pending"), 200, "fresh")
	if got := paypal.last(t); got.body != "cmd=_notify-validate&"+payment+"Pending" || got.target != "/cgi-bin/webscr" || got.header.Get("Cookie") != "" {
		t.Errorf("PayPal got %+v", got)
	}
	r.expect(ipn("Completed"), 200, "fresh")
	r.expect(ipn("Completed"), 200, "replay")
	r.expect(ipn("Completed&resend=true"), 200, "replay")
	r.expect(r.post("/?wc-api=wc_stripe", payment+"Refunded", "Content-Type", urlEncodedForm), 401, "unverified")
	r.expect(r.post("/?wc-api=wc_stripe", `{"id":"evt_1"}`, "Stripe-Signature", stripeSignature(secret, `{"id":"evt_1"}`, now())), 200, "fresh")
	r.wantHits(3)
}
