package phpapp

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"oncegate/internal/untrusted"
)

// A pack is a Composer package that brings a webhook's handler.
type pack struct {
	name, namespace string
	provider        string // empty: anybody's
	path            string // where it listens unless the app says otherwise; empty: the app must say
}

func knownPackages() []pack {
	return []pack{
		{"laravel/cashier", `Laravel\Cashier\`, "stripe", "/stripe/webhook"},
		{"laravel/cashier-paddle", `Laravel\Paddle\`, "paddle", "/paddle/webhook"},
		{"mollie/laravel-cashier-mollie", `Laravel\Cashier\`, "mollie-classic", "/webhooks/mollie"},
		{"lemonsqueezy/laravel", `LemonSqueezy\Laravel\`, "lemonsqueezy", "/lemon-squeezy/webhook"},
		{"spatie/laravel-stripe-webhooks", `Spatie\StripeWebhooks\`, "stripe", ""},
		{"spatie/laravel-github-webhooks", `Spatie\GitHubWebhooks\`, "github", ""},
		{"spatie/laravel-webhook-client", `Spatie\WebhookClient\`, "", ""},
	}
}

// maxLock bounds composer.lock, in bytes.
const maxLock = 16 << 20

// installed returns the known packages that composer.lock lists.
func installed(dir string) (packs []pack, err error) {
	file := filepath.Join(dir, "composer.lock")
	text, err := untrusted.ReadFile(file, maxLock)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	var lock struct{ Packages []struct{ Name string } }
	if err := json.Unmarshal(text, &lock); err != nil {
		return nil, fmt.Errorf("%s is not as Composer writes it", file) // err quotes it, and it may be a link
	}
	for _, p := range knownPackages() {
		for _, locked := range lock.Packages {
			if locked.Name == p.name {
				packs = append(packs, p)
			}
		}
	}
	return packs, nil
}

// WordPress returns the webhooks of the WooCommerce gateways that lie in a document
// root, in WordPress's own layout or in Bedrock's.
func WordPress(root string) (hooks []Webhook) {
	for _, h := range []struct{ path, provider, plugin string }{
		{"/wc-api/wc_stripe", "stripe", "woocommerce-gateway-stripe"},
		{"/wp-json/paypal/v1/incoming", "paypal", "woocommerce-paypal-payments"},
		{"/wp-json/mollie/v1/webhook", "mollie-classic", "mollie-payments-for-woocommerce"},
		{"/wc-api/tbz_wc_paystack_webhook", "paystack", "woo-paystack"},
		{"/wc-api/wc_gateway_payfast", "payfast", "woocommerce-payfast-gateway"},
	} {
		for content := range strings.FieldsSeq("wp-content app content") {
			if _, err := os.Stat(filepath.Join(root, content, "plugins", h.plugin)); err == nil {
				hooks = append(hooks, Webhook{Path: h.path, Provider: h.provider, Source: "the plugin " + h.plugin})
				break
			}
		}
	}
	return hooks
}
