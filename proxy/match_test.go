package proxy_test

import (
	"strings"
	"testing"
)

// TestMatch checks routes that are selected by a query field.
func TestMatch(t *testing.T) {
	t.Parallel()
	const routes = `
routes:
  paypal: {path: /, match: {query: wc-api, equals: WC_Gateway_Paypal}, verify: {hmac: sha256, header: X-Sig}, secrets: ` + secret + `, key: {header: X-Id}}
  stripe: {path: /, match: {query: wc-api, equals: wc_stripe}, verify: {hmac: sha256, header: X-Sig}, secrets: other-` + secret + `, key: {header: X-Id}}
  rest: {path: /wp-json/acme/v1/hook, verify: {hmac: sha256, header: X-Sig}, secrets: ` + secret + `, key: {header: X-Id}}
`
	r := newFixture(t, newApp(t), newMem(), routes)
	t.Run("matching requests are verified and claimed", func(t *testing.T) {
		for i, target := range []string{"/?wc-api=WC_Gateway_Paypal", "/de/?lang=de&wc-api=wc_gateway_paypal", "/index.php/wc-api/WC_Gateway_Paypal/"} {
			if s := r.raw("{}", "POST "+target+" HTTP/1.1", "Host: h", jsonLine, "X-Id: "+target, "X-Sig: "+mac(secret, "{}")); s.status != 200 || s.result != "fresh" {
				t.Errorf("%s: got %d %q", target, s.status, s.result)
			}
			r.wantHits(i + 1)
			if s := r.raw("{}", "POST "+target+" HTTP/1.1", "Host: h", jsonLine, "X-Id: "+target, "X-Sig: "+mac(secret, "{}")); s.status != 200 || s.result != "replay" {
				t.Errorf("%s again: got %d %q", target, s.status, s.result)
			}
		}
		before := r.app.count()
		for _, target := range []string{"/?wc-api=WC_Gateway_Paypal", "/?wc-api[]=WC_Gateway_Paypal", "/?wc-api=wc_stripe&wc-api=x", "/?rest_route=/acme/v1/HOOK", "/?rest.route=/acme/v1/hook", "/x/wc-api/wc_stripe"} {
			if s := r.raw("{}", "POST "+target+" HTTP/1.1", "Host: h", "X-Id: 1"); s.status != 401 || s.result != "unverified" {
				t.Errorf("%s unsigned: got %d %q", target, s.status, s.result)
			}
		}
		if s := r.raw("{}", "POST /?wc-api=WC_Gateway_Paypal&wc-api=wc_stripe HTTP/1.1", "Host: h", "X-Id: 1", "X-Sig: "+mac(secret, "{}")); s.status != 401 {
			t.Errorf("the last value should select the route: got %d %q", s.status, s.result)
		}
		r.wantHits(before)
	})
	t.Run("other requests pass through", func(t *testing.T) {
		before := r.app.count()
		for i, target := range []string{"/", "/?wc-api=WC_Gateway_Other", "/checkout/?wc-ajax=update_order_review", "/?rest_route=/wp/v2/posts"} {
			s := r.raw("a=b&wc-api=other", "POST "+target+" HTTP/1.1", "Host: h", "Content-Type: application/x-www-form-urlencoded")
			s.want(t, 200, "")
			r.app.last(t).wantTarget(t, target)
			r.wantHits(before + i + 1)
		}
	})
	t.Run("a form field cannot bypass the route", func(t *testing.T) {
		before := r.app.count()
		for _, body := range []string{"wc-api=WC_Gateway_Paypal", "a=b&rest_route=%2Facme%2Fv1%2Fhook"} {
			for _, target := range []string{"/", "/any/page", "/index.php?x=y"} {
				if s := r.raw(body, "POST "+target+" HTTP/1.1", "Host: h", "Content-Type: application/x-www-form-urlencoded; charset=UTF-8"); s.status != 400 || s.result != "malformed" {
					t.Errorf("%s %s: got %d %q %v", target, body, s.status, s.result, s.err)
				}
			}
		}
		r.wantHits(before)
		// The start of a large form reaches the app, but the field must not.
		big := "a=" + strings.Repeat("x", 1<<20) + "&wc-api=WC_Gateway_Paypal"
		r.raw(big, "POST / HTTP/1.1", "Host: h", "Content-Type: application/x-www-form-urlencoded")
		if r.app.count() > before {
			if got := r.app.last(t); strings.Contains(got.body, "wc-api") {
				t.Error("the app got the field")
			}
		}
	})
}
