package setup

import (
	"fmt"
	"strings"
	"testing"

	"oncegate/config"
	"oncegate/install/setup/phpapp"
)

// routesOf describes the name and URL of each of a plan's routes.
func routesOf(p *Plan) string {
	var routes []string
	for _, r := range p.Config.Routes {
		routes = append(routes, r.Name+"="+r.Pattern.String())
	}
	return strings.Join(routes, " ")
}

func TestRouteIsThePastedURL(t *testing.T) {
	for pasted, want := range map[string]string{
		"/?give-listener=stripe":                                      "/?give-listener=stripe",
		"/wp-admin/admin-ajax.php?action=stripe_webhook":              "/wp-admin/admin-ajax.php?action=stripe_webhook",
		"https://shop.example/index.php?route=payment/stripe/webhook": "/index.php?route=payment/stripe/webhook",
		"https://SHOP.example?pay=stripe&order=*":                     "/?pay=stripe",
	} {
		f := newFixture(t, mainSite+"}")
		p := f.apply(t, "current", Options{Routes: []string{"stripe=" + pasted}})
		if got := routesOf(p); got != "stripe="+want {
			t.Errorf("%s: the routes are %s, want stripe=%s", pasted, got, want)
		}
		wantTexts(t, fmt.Sprint(p.Report), "the app must keep verifying")
		if diff := f.apply(t, "current", Options{}).Diff(); diff != "" {
			t.Errorf("%s: the second run changed:\n%s", pasted, diff)
		}
	}
}

func TestRouteThatCannotBeInstalledIsAnError(t *testing.T) {
	for route, want := range map[string]string{
		"paddle=/?listener=paddle&token=s3cret":    "PADDLE_WEBHOOK_SECRET is not set",
		"paddle=/paddle":                           "--route paddle:turns=URL",
		"acme=/acme":                               "--route acme:turns=URL",
		"stripe=hook.php":                          "must be PROVIDER=URL",
		"stripe=https://other.example/hook":        "does not belong to https://shop.example",
		"stripe=/?listener=stripe&order={id}":      "write *",
		"stripe=/a/../hook":                        "pass a corrected --route",
		"stripe=/{tenant}/hook":                    "add each path",
		"stripe=/hook\x1b[2J":                      "control character",
		"no good:turns=/hook":                      "route names must be",
		"stripe=/stripe-webhook.php?version=2&a=b": "is also used by route stripe",
	} {
		f := newFixture(t, mainSite+"}")
		_, err := f.Plan(t.Context(), Options{Kind: PHP, Dir: f.dir + "/current", Routes: []string{"stripe=/stripe-webhook.php", route}})
		if got := fmt.Sprint(err); !strings.Contains(got, want) || strings.Contains(got, "s3cret") || strings.Contains(got, "\x1b") {
			t.Errorf("%q: got the error %q, want %q in it", route, got, want)
		}
	}
}

func TestRouteWithAFullURLSurvivesANewDomain(t *testing.T) {
	f := newFixture(t, mainSite+"}")
	f.apply(t, "current", Options{Routes: []string{"stripe=https://shop.example/stripe-webhook.php"}})
	f.edit(t, "nginx.conf", "shop.example", "store.example")
	f.apply(t, "current", Options{})
	wantTexts(t, f.configText(t), "public_url: https://store.example", "/stripe-webhook.php")
}

func TestScriptsAreOnlySuggested(t *testing.T) {
	f := newFixture(t, mainSite+"}")
	f.write(t, "current/public/catalog/controller/payment/stripe_webhook.php", "class Stripe { function webhook() { file_get_contents('php://input'); } }")
	p, err := f.Plan(t.Context(), Options{Kind: PHP, Dir: f.dir + "/current"})
	wantTexts(t, fmt.Sprint(err), "found no webhook to protect")
	wantTexts(t, fmt.Sprint(p.Report), "if this is the URL that you gave a provider", "--route stripe=/stripe-webhook.php")
}

func TestWildcardReplacesTheAppsParameter(t *testing.T) {
	found := phpapp.Webhook{Path: "/stripe/webhook/{account}", Provider: "stripe", Source: "Closure"}
	for path, want := range map[string]bool{"/stripe/webhook/*": true, "/stripe/webhook/{id}": true, "/stripe/*": false} {
		if got := replaces(phpapp.Webhook{Path: path, Provider: "stripe", Source: fromFlag}, found); got != want {
			t.Errorf("--route stripe=%s replaces %s: %t, want %t", path, found.Path, got, want)
		}
	}
}

func TestWildcardReplacesThePastedValueAndKeepsTheClaims(t *testing.T) {
	for _, c := range []struct{ pasted, warning, corrected, want string }{
		{"/?listener=stripe&order=1001", "with order=* in its place", "/?listener=stripe&order=*", "stripe=/?listener=stripe"},
		{"/pay/notify/1001", "if 1001 changes with each order", "/pay/notify/*", "stripe=/pay/notify/"},
	} {
		f := newFixture(t, mainSite+"}")
		p := f.apply(t, "current", Options{Routes: []string{"stripe=" + c.pasted}})
		wantTexts(t, fmt.Sprint(p.Report), c.warning)
		for _, o := range []Options{{Routes: []string{"stripe=" + c.corrected}}, {}} {
			p = f.apply(t, "current", o)
			if got := routesOf(p); got != c.want {
				t.Errorf("after %s, the routes are %s, want %s", c.corrected, got, c.want)
			}
			if report := fmt.Sprint(p.Report); strings.Contains(report, "each order") {
				t.Errorf("after %s, init still warns: %s", c.corrected, report)
			}
		}
	}
}

func TestPastedURLReplacesThePluginsRoute(t *testing.T) {
	for _, pasted := range []string{"/?wc-api=wc_stripe", "https://shop.example/index.php?wc-api=wc_stripe", "/wc-api/wc_stripe/"} {
		f := newFixture(t, mainSite+"}")
		f.write(t, "current/public/wp-content/plugins/woocommerce-gateway-stripe/index.php", "<?php")
		f.apply(t, "current", Options{Kind: WordPress})
		p := f.apply(t, "current", Options{Kind: WordPress, Routes: []string{"stripe=" + pasted}})
		if len(p.Config.Routes) != 1 || p.Config.Routes[0].Name != "stripe" {
			t.Errorf("%s: the routes are %s, want only stripe", pasted, routesOf(p))
		}
		wantTexts(t, f.configText(t), "success: [200]")
	}
}

func TestTurnsNeedNoSecretOrPreset(t *testing.T) {
	f := newAgentFixture(t, toPHP)
	f.write(t, "current/.env", "")
	p := f.apply(t, "current", enforcing("stripe:turns=/tenants/*", "acme:turns=/index.php?route=payment/acme/callback", "shopify:turns=/shopify"))
	wantRoutes(t, p, "enforce off retry, enforce off retry, enforce off retry")
	for _, route := range p.Config.Routes {
		if route.Run != config.RunTurns {
			t.Errorf("%s does not take turns", route.Name)
		}
	}
	limits := strings.Join(p.Limits(), "\n")
	wantTexts(t, limits, "the app must keep verifying", "a refund or a mail can still repeat")
	if strings.Contains(limits, "Resend") {
		t.Errorf("Resend works on these routes, but init says:\n%s", limits)
	}
}

func TestPayPalIPNIsEnforcedWithoutTheAgent(t *testing.T) {
	p := newAgentFixture(t, toPHP).apply(t, "current", enforcing("paypal-ipn=/ipn"))
	wantRoutes(t, p, "enforce off retry")
	if p.Config.Routes[0].MaxDailyEvents == 0 {
		t.Error("anyone can fill the store through the route")
	}
}

func TestResendIsSaidToBeBlockedOnlyIfItKeepsTheKey(t *testing.T) {
	f := newFixture(t, mainSite+"}")
	f.write(t, "current/.env", "")
	p := f.apply(t, "current", enforcing("paypal-ipn=/ipn"))
	if limits := strings.Join(p.Limits(), "\n"); strings.Contains(limits, "Resend") {
		t.Errorf("a resent IPN runs again, but init says:\n%s", limits)
	}

	f = newFixture(t, mainSite+"}")
	p = f.apply(t, "current", enforcing("paypal-ipn=/ipn", "stripe=/stripe/webhook"))
	wantTexts(t, strings.Join(p.Limits(), "\n"), "Once you enforce stripe, the provider's Resend button")
}

func TestResendIsNotMentionedIfTheProviderHasNone(t *testing.T) {
	f := newFixture(t, mainSite+"}")
	f.write(t, "current/.env", "SHOPIFY_API_SECRET=5d41402abc4b2a76b9719d911017c592\n")
	p := f.apply(t, "current", enforcing("shopify=/shopify"))
	if limits := strings.Join(p.Limits(), "\n"); strings.Contains(limits, "Resend") {
		t.Errorf("Shopify cannot resend an event, but init prints:\n%s", limits)
	}
}

func TestScriptThatSleepsGetsNoLock(t *testing.T) {
	for source, wantLock := range map[string]bool{
		"if ($type == 'updated') sleep(2);": false, `\usleep (500);`: false,
		"// sleep(2);": true, "/* sleep(2);\n*/": true, "$device->sleep(); $asleep = is_sleep(1);": true,
	} {
		f := newFixture(t, mainSite+"}")
		f.write(t, "current/public/stripe-webhook.php", "<?php "+source)
		p := f.apply(t, "current", Options{Mode: config.ModeEnforce})
		if got := p.Config.Routes[0].Ordering != nil; got != wantLock {
			t.Errorf("%s: the route has a lock: %t, want %t", source, got, wantLock)
		}
		if wantLock {
			wantTexts(t, strings.Join(p.Limits(), "\n"), "If a handler sleeps")
		} else {
			wantTexts(t, fmt.Sprint(p.Report), "gets no lock, because the handler sleeps", "add this to the route: lock: auto")
		}
	}
}
