package configfile

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"oncegate/config"
)

// The full example in docs/reference/providers.md must load and behave as its comments
// describe.
func TestShopExample(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/providers.md")
	if err != nil {
		t.Fatal(err)
	}
	_, rest, found := strings.Cut(string(page), "<!-- example: shop -->\n```yaml\n")
	text, _, closed := strings.Cut(rest, "```\n<!-- end -->")
	if !found || !closed {
		t.Fatal("docs/reference/providers.md has no example")
	}
	file := filepath.Join(t.TempDir(), "oncegate.yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := Load(Options{Path: file, Env: []string{
		"STATE_DIRECTORY=" + t.TempDir(), "STRIPE_WEBHOOK_SECRET=whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw", "PAYPAL_WEBHOOK_ID=9XL90610J3647323C",
		"SHOPIFY_API_SECRET=shpss_0123456789abcdef", "GITHUB_WEBHOOK_SECRET=It's a Secret to Everybody", "TWILIO_AUTH_TOKEN=0123abcd",
		"ADYEN_HMAC_KEY=44782DEF547AAA06C910C43932B1EB0C71FC68D9D0C057550C48EC2ACF6BA056", "ACME_SECRET=acme-secret",
	}})
	if err != nil {
		t.Fatal(err)
	}
	if len(c.Warnings) != 3 || !strings.Contains(c.Warnings[0], "routes.paypal.provider: PayPal signs only a checksum") {
		t.Errorf("got warnings %q, want only those about the signatures of PayPal, Shopify and GitHub", c.Warnings)
	}
	if len(c.Routes) != 7 {
		t.Fatalf("got %d routes, want 7", len(c.Routes))
	}
	for _, r := range c.Routes {
		if !r.Enforced() {
			t.Errorf("%s: mode = %s, want enforce", r.Name, r.Mode())
		}
		if r.Verifier == nil {
			t.Errorf("%s verifies no signature", r.Name)
		}
		if r.Rules == nil {
			t.Errorf("%s has no key rule", r.Name)
		}
		if (r.SenderTimeout == 0) != (r.Preset == nil) {
			t.Errorf("%s: sender timeout = %s, want one if and only if the route has a preset", r.Name, r.SenderTimeout)
		}
		if forwards := r.OnStoreOutage == "forward"; forwards != (r.Name == "github" || r.Name == "twilio") { // these two do not retry after an error response
			t.Errorf("%s: on_store_outage %s", r.Name, r.OnStoreOutage)
		}
		if r.Batches != (r.Name == "adyen") || (r.Batch != config.BatchWhole) != r.Batches {
			t.Errorf("%s: batches %v, split %v", r.Name, r.Batches, r.Batch)
		}
	}
}
