package proxy_test

import (
	"strings"
	"testing"
)

// deliverTo sends a signed event to a raw target, which is also its ID.
func (f *fixture) deliverTo(target string) clientResponse {
	return f.raw("{}", "POST "+target+" HTTP/1.1", "Host: h", jsonLine, "X-Id: "+target, "X-Sig: "+mac(secret, "{}"))
}

func TestRouteIsTheURLThatTheProviderCalls(t *testing.T) {
	t.Parallel()
	for webhook, page := range map[string]string{
		"/?give-listener=stripe":                         "/?give-listener=IPN",
		"/wp-admin/admin-ajax.php?action=stripe_webhook": "/wp-admin/admin-ajax.php?action=heartbeat",
		"/index.php?route=payment/mollie/webhook":        "/index.php?route=checkout/checkout",
		"/shop/index.php?option=com_shop&task=notify":    "/shop/index.php?option=com_shop&task=checkout",
		"/index.php/paypal/ipn/":                         "/index.php/paypal/express/",
	} {
		t.Run(webhook, func(t *testing.T) {
			f := newFixture(t, newApp(t), newMem(), "routes:\n  shop: {path: '"+webhook+"', "+signedRoute+"}\n")
			f.deliverTo(webhook).want(t, 200, "fresh")
			f.app.last(t).wantTarget(t, webhook)
			f.deliverTo(webhook).want(t, 200, "replay")
			f.expect(f.post(webhook, "{}"), 401, "unverified")
			f.expect(f.post(page, "{}"), 200, "")
		})
	}
}

func TestPastedValueThatChangesIsReported(t *testing.T) {
	t.Parallel()
	const route = "routes:\n  shop: {path: '/?tenant=acme&pay-listener=stripe&order=1001', " + signedRoute + "}\n"
	const other = "/?tenant=globex&pay-listener=stripe&order=1002"
	f := newFixture(t, newApp(t), newMem(), route)
	f.expect(f.post("/?pay-listener=stripe", "{}"), 401, "unverified")
	got := f.deliverTo(other)
	got.want(t, 503, "malformed")
	if want := "write tenant=* and order=*"; !strings.Contains(got.body, want) {
		t.Errorf("the response is %q, want %q in it", got.body, want)
	}

	f = newFixture(t, newApp(t), newMem(), strings.NewReplacer("=acme", "=*", "=1001", "=*").Replace(route))
	f.deliverTo(other).want(t, 200, "fresh")
}

func TestOneDeliveryCannotSelectTwoPlugins(t *testing.T) {
	t.Parallel()
	f := newFixture(t, newApp(t), newMem(), `routes:
  give: {path: "/?give-listener=stripe", accept_urls: "/?give-listener=stripe&*", `+signedRoute+`}
  edd: {path: "/?edd-listener=stripe", `+strings.Replace(signedRoute, secret, "other-"+secret, 1)+`}
`)
	f.deliverTo("/?give-listener=stripe&a=b").want(t, 200, "fresh")
	f.deliverTo("/?edd-listener=stripe").want(t, 401, "unverified")
	f.deliverTo("/?give-listener=stripe&edd-listener=stripe").want(t, 400, "malformed")
}

func TestPageWithAQueryLocksOnlyThatPage(t *testing.T) {
	t.Parallel()
	const roundTrips = "oncegate_store_round_trip_duration_seconds_count"
	f := newFixture(t, newApp(t), newMem(), strings.Replace(stripeCheckout, "/checkout/success", `"/index.php?route=checkout/success"`, 1))
	f.expect(f.visit("/index.php?route=checkout/cart&session_id=cs_1"), 200, "")
	if n := f.sum(roundTrips); n != 0 {
		t.Errorf("another page asked the store %d times", n)
	}
	f.expect(f.visit("/index.php?route=checkout/success&session_id=cs_1"), 200, "")
	if f.sum(roundTrips) == 0 {
		t.Error("the page took no lock")
	}
}
