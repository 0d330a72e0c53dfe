package proxy_test

import (
	"strings"
	"testing"
)

func shopRoute(name, more string) string {
	return "  " + name + ": {path: /wc-api/wc_shop, provider: stripe, secrets: " + secret + name + ", " + more + "}\n"
}

// sendToShop sends one event, signed with the secret of the given shopRoute.
func (f *fixture) sendToShop(name, host, target string, status int, result string, header ...string) {
	f.t.Helper()
	const body = `{"id":"evt_1"}`
	req := f.post(target, body, append(header, "Stripe-Signature", stripeSignature(secret+name, body, now()))...)
	req.Host = host
	f.expect(req, status, result)
}

func TestEachHostRunsAnEventOnce(t *testing.T) {
	t.Parallel()
	for _, target := range []string{"/?wc-api=wc_shop", "/wc-api/wc_shop/"} {
		f := newFixture(t, newApp(t), newMem(), "routes:\n"+shopRoute("rest", "")+
			shopRoute("a", "host: [a.example, www.a.example]")+shopRoute("b", "host: B.example"))
		f.sendToShop("a", "b.example", target, 401, "unverified")
		f.sendToShop("rest", "b.example", target, 401, "unverified")
		f.sendToShop("a", "a.example", target, 200, "fresh")
		f.sendToShop("b", "b.example", target, 200, "fresh", "X-Forwarded-Host", "b.example:443")
		f.sendToShop("rest", "c.example", target, 200, "fresh")
		f.sendToShop("a", "WWW.A.example.:443", target, 200, "replay")
		f.wantHits(3)
	}
}

func TestOtherHostsCannotBypassARoute(t *testing.T) {
	t.Parallel()
	f := newFixture(t, newApp(t), newMem(), "routes:\n"+
		shopRoute("a", "host: a.example, mode: observe")+shopRoute("b", "host: b.example"))
	for _, target := range []string{"/?wc-api=wc_shop", "/wc-api/wc_shop", "/index.php//wc-api/wc_shop"} {
		f.sendToShop("b", "www.b.example", target, 503, "malformed")
		f.sendToShop("forger", "127.0.0.1", target, 503, "malformed")
		f.sendToShop("forger", "a.example", target, 400, "malformed", "X-Forwarded-Host", "a.example, b.example")
		f.sendToShop("forger", "a.example", target, 400, "malformed", "Forwarded", `for=x;Host="b.example"`)
		f.sendToShop("b", "b.example", target, 503, "malformed", "X-Forwarded-Host", "c.example")
	}
	f.wantHits(0)
	f.sendToShop("a", "a.example", "/?wc-api=wc_shop", 200, "observed")
	f.sendToShop("a", "c.example", "/checkout", 200, "")
}

func TestOnlyDifferentForwardedHostsAreLimited(t *testing.T) {
	t.Parallel()
	f := newFixture(t, newApp(t), newMem(), "routes:\n"+shopRoute("a", "host: a.example, mode: observe"))
	const target = "/?wc-api=wc_shop"
	f.sendToShop("a", "a.example", target, 200, "observed", "X-Forwarded-Host", strings.Repeat("a.example, ", 20))
	f.sendToShop("a", "a.example", target, 400, "malformed", "X-Forwarded-Host", "a.example, b, c, d, e, f, g, h, i")
}

func TestOpenRouteIsNoBypassForAnUnknownHost(t *testing.T) {
	t.Parallel()
	f := newFixture(t, newApp(t), newMem(), `
routes:
  shop: {host: shop.example, path: /stripe/webhook, `+signedRoute+`}
  nested: {host: shop.example, path: /hooks/stripe, `+signedRoute+`}
  page: {path: /open/page, verify: none, mode: off}
  rest: {path_prefix: /hooks/, verify: none, mode: off}
`)
	f.bypasses(t, []bypass{
		{"an open route in the query", "POST /stripe/webhook?x=/open/page", "", 400},
		{"an open prefix", "POST /hooks/stripe", "", 400},
		{"the open route passes", "POST /open/page?a=1", "", 200},
		{"the rest of the prefix passes", "POST /hooks/other", "", 200},
	})
}
