package proxy_test

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"oncegate/config/configfile"
	"oncegate/delivery"
	"oncegate/verify/signing"
)

// TestShopExample runs the shop configuration from the documentation. Each provider sends an
// event three times, and the app must receive it once.
func TestShopExample(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../docs/reference/providers.md")
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(page), "<!-- example: shop -->\n```yaml\n")
	text, _, found := strings.Cut(rest, "```\n<!-- end -->")
	if !found {
		t.Fatal("docs/reference/providers.md has no example")
	}
	f := newFixture(t, newApp(t), newMem(), stripeRoute)
	file := filepath.Join(t.TempDir(), "oncegate.yaml")
	if err := os.WriteFile(file, []byte(strings.Replace(text, "http://127.0.0.1:8000", f.url, 1)), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := configfile.Load(configfile.Options{Path: file, Env: []string{
		"STATE_DIRECTORY=" + t.TempDir(), "STRIPE_WEBHOOK_SECRET=" + secret, "PAYPAL_WEBHOOK_ID=9XL90610J3647323C", "SHOPIFY_API_SECRET=shpss_5f1c07a9e2d84b36",
		"GITHUB_WEBHOOK_SECRET=secret-of-github", "TWILIO_AUTH_TOKEN=0123abcd", "ADYEN_HMAC_KEY=44782DEF547AAA06C910C43932B1EB0C71FC68D9D0C057550C48EC2ACF6BA056", "ACME_SECRET=acme-secret",
	}})
	if err != nil {
		t.Fatal(err)
	}
	for i, route := range c.Routes {
		sign := route.Verifier
		if route.Name == "paypal" {
			route.Verifier, sign = fakeProviderKeys(t, route.Preset.Verify, map[string]string{"webhook_id": "9XL90610J3647323C"})
		}
		if err := f.engine.Reload(c); err != nil {
			t.Fatal(err)
		}
		d := &delivery.Delivery{Method: "POST", Target: route.Path, Header: http.Header{"Content-Type": {"application/json"}}, Body: []byte(`{"account":{"id":"a"},"event":{"id":"e"}}`)}
		if route.Preset != nil {
			d = route.Preset.Delivery(route.Path)
			d.Target = route.Path
		}
		for _, result := range []string{"fresh", "replay", "replay"} {
			signed, err := signing.Complete(sign, d, time.Now())
			if err != nil {
				t.Fatalf("signing a delivery for %s: %v", route.Name, err)
			}
			req := f.post(signed.Target, string(signed.Body))
			req.Header = signed.Header
			f.expect(req, 200, result)
		}
		f.wantHits(i + 1)
		if event := f.app.last(t).header.Get("Oncegate-Event"); !strings.HasPrefix(event, route.Name+":") {
			t.Errorf("%s: the app got event %q", route.Name, event)
		}
	}
}
