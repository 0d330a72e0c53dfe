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
	f := newFixture(t, newApp(t), newMem(), routes)
	t.Run("matching requests are verified and claimed", func(t *testing.T) {
		for i, target := range []string{"/?wc-api=WC_Gateway_Paypal", "/de/?lang=de&wc-api=wc_gateway_paypal", "/index.php/wc-api/WC_Gateway_Paypal/"} {
			if resp := f.raw("{}", "POST "+target+" HTTP/1.1", "Host: h", jsonLine, "X-Id: "+target, "X-Sig: "+mac(secret, "{}")); resp.status != 200 || resp.result != "fresh" {
				t.Errorf("%s: got %d %q", target, resp.status, resp.result)
			}
			f.wantHits(i + 1)
			if resp := f.raw("{}", "POST "+target+" HTTP/1.1", "Host: h", jsonLine, "X-Id: "+target, "X-Sig: "+mac(secret, "{}")); resp.status != 200 || resp.result != "replay" {
				t.Errorf("%s again: got %d %q", target, resp.status, resp.result)
			}
		}
		before := f.app.count()
		for _, target := range []string{"/?wc-api=WC_Gateway_Paypal", "/?wc-api[]=WC_Gateway_Paypal", "/?wc-api=wc_stripe&wc-api=x", "/?rest_route=/acme/v1/HOOK", "/?rest.route=/acme/v1/hook", "/x/wc-api/wc_stripe"} {
			if resp := f.raw("{}", "POST "+target+" HTTP/1.1", "Host: h", "X-Id: 1"); resp.status != 401 || resp.result != "unverified" {
				t.Errorf("%s unsigned: got %d %q", target, resp.status, resp.result)
			}
		}
		if resp := f.raw("{}", "POST /?wc-api=WC_Gateway_Paypal&wc-api=wc_stripe HTTP/1.1", "Host: h", "X-Id: 1", "X-Sig: "+mac(secret, "{}")); resp.status != 401 {
			t.Errorf("the last value should select the route: got %d %q", resp.status, resp.result)
		}
		f.wantHits(before)
	})
	t.Run("other requests pass through", func(t *testing.T) {
		before := f.app.count()
		for i, target := range []string{"/", "/?wc-api=WC_Gateway_Other", "/checkout/?wc-ajax=update_order_review", "/?rest_route=/wp/v2/posts"} {
			resp := f.raw("a=b&wc-api=other", "POST "+target+" HTTP/1.1", "Host: h", "Content-Type: application/x-www-form-urlencoded")
			resp.want(t, 200, "")
			f.app.last(t).wantTarget(t, target)
			f.wantHits(before + i + 1)
		}
	})
	t.Run("a form field cannot bypass the route", func(t *testing.T) {
		before := f.app.count()
		for _, body := range []string{"wc-api=WC_Gateway_Paypal", "a=b&rest_route=%2Facme%2Fv1%2Fhook"} {
			for _, target := range []string{"/", "/any/page", "/index.php?x=y"} {
				if resp := f.raw(body, "POST "+target+" HTTP/1.1", "Host: h", "Content-Type: application/x-www-form-urlencoded; charset=UTF-8"); resp.status != 400 || resp.result != "malformed" {
					t.Errorf("%s %s: got %d %q %v", target, body, resp.status, resp.result, resp.err)
				}
			}
		}
		f.wantHits(before)
		// The start of a large form reaches the app, but the field must not.
		big := "a=" + strings.Repeat("x", 1<<20) + "&wc-api=WC_Gateway_Paypal"
		f.raw(big, "POST / HTTP/1.1", "Host: h", "Content-Type: application/x-www-form-urlencoded")
		if f.app.count() > before {
			if got := f.app.last(t); strings.Contains(got.body, "wc-api") {
				t.Error("the app got the field")
			}
		}
	})
}
