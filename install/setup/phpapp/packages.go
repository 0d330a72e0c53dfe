package phpapp

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"oncegate/internal/untrusted"
)

// A composerPackage is a Composer package that provides a webhook handler.
type composerPackage struct {
	name, namespace string
	provider        string // empty if the package works with any provider
	path            string // default path, or empty if there is none
}

func knownPackages() []composerPackage {
	return []composerPackage{
		{"laravel/cashier", `Laravel\Cashier\`, "stripe", "/stripe/webhook"},
		{"laravel/cashier-paddle", `Laravel\Paddle\`, "paddle", "/paddle/webhook"},
		{"mollie/laravel-cashier-mollie", `Laravel\Cashier\`, "mollie-classic", "/webhooks/mollie"},
		{"lemonsqueezy/laravel", `LemonSqueezy\Laravel\`, "lemonsqueezy", "/lemon-squeezy/webhook"},
		{"spatie/laravel-stripe-webhooks", `Spatie\StripeWebhooks\`, "stripe", ""},
		{"spatie/laravel-github-webhooks", `Spatie\GitHubWebhooks\`, "github", ""},
		{"spatie/laravel-webhook-client", `Spatie\WebhookClient\`, "", ""},
	}
}

// maxLock is the size limit for composer.lock, in bytes.
const maxLock = 16 << 20

// installed returns the entries of knownPackages that the composer.lock in dir lists.
func installed(dir string) ([]composerPackage, error) {
	names, err := packageNames(dir)
	return slices.DeleteFunc(knownPackages(), func(p composerPackage) bool { return !slices.Contains(names, p.name) }), err
}

// UsesDoctrine reports whether the app in dir has the package laravel-doctrine/orm.
func UsesDoctrine(dir string) bool {
	names, _ := packageNames(dir) // Laravel.Webhooks reports the error
	return slices.Contains(names, "laravel-doctrine/orm")
}

// packageNames returns the packages that the composer.lock in dir lists.
func packageNames(dir string) (names []string, err error) {
	file := filepath.Join(dir, "composer.lock")
	text, err := untrusted.ReadFile(file, maxLock)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	var lock struct{ Packages []struct{ Name string } }
	if err := json.Unmarshal(text, &lock); err != nil {
		// Omit err, because it quotes part of the file. We may be running as root, and the
		// app's owner could have made composer.lock a link to a secret file.
		return nil, fmt.Errorf("%s is not a valid Composer lock file", file)
	}
	for _, locked := range lock.Packages {
		names = append(names, locked.Name)
	}
	return names, nil
}

// CashierCustomer returns the JSON pointer to the customer's ID in a provider's events, if
// the app in dir handles them with Laravel Cashier. Otherwise it returns "". The caller uses
// the ID for an object lock, because Cashier fails with a 500 when two events create the
// same subscription at once.
func CashierCustomer(dir, provider string) string {
	pointers := map[string]string{"laravel/cashier": "/data/object/customer", "laravel/cashier-paddle": "/data/customer_id"}
	packs, _ := installed(dir) // Laravel.Webhooks reports the error
	for _, p := range packs {
		if p.provider == provider && pointers[p.name] != "" {
			return pointers[p.name]
		}
	}
	return ""
}

// WooCommerceStripe is the webhook URL of WooCommerce's Stripe plugin.
const WooCommerceStripe = "/?wc-api=wc_stripe"

// WordPress returns the webhooks of the WooCommerce payment plugins of the WordPress under root.
// sites is the result of [Sites], or nil if that failed.
func WordPress(root string, sites []Site) (hooks []Webhook) {
	folders := pluginFolders(root, sites)
	for _, h := range []struct{ path, provider, plugin string }{
		{WooCommerceStripe, "stripe", "woocommerce-gateway-stripe"},
		{"/wp-json/paypal/v1/incoming", "paypal", "woocommerce-paypal-payments"},
		{"/wp-json/mollie/v1/webhook", "mollie-classic", "mollie-payments-for-woocommerce"},
		{"/wc-api/tbz_wc_paystack_webhook", "paystack", "woo-paystack"},
		{"/wc-api/wc_gateway_payfast", "payfast", "woocommerce-payfast-gateway"},
		{"/wp-json/wc/v3/payments/webhook", "", "woocommerce-payments"}, // no preset verifies Jetpack's signature
	} {
		for _, folder := range folders {
			if _, err := os.Stat(filepath.Join(folder, h.plugin)); err == nil {
				hooks = append(hooks, Webhook{
					Path: h.path, Provider: h.provider, Source: "the plugin " + h.plugin, Plugin: h.plugin, Uncertain: h.provider == "",
				})
				break
			}
		}
	}
	return append(hooks, otherGateways(folders, hooks)...)
}

// pluginFolders returns the folders that may contain plugins: those of the standard layout and of
// Bedrock's, and the one that WordPress reports. Debian's package keeps that outside of root.
func pluginFolders(root string, sites []Site) (folders []string) {
	candidates := []string{root + "/wp-content/plugins", root + "/app/plugins", root + "/content/plugins"}
	if sites != nil && filepath.IsAbs(sites[0].PluginFolder) {
		candidates = append(candidates, sites[0].PluginFolder)
	}
	for _, candidate := range candidates {
		if folder, err := filepath.EvalSymlinks(candidate); err == nil && !slices.Contains(folders, folder) {
			folders = append(folders, folder)
		}
	}
	return folders
}

// wooCommerceHandler matches the registration of a handler for /wc-api/NAME, and captures the name
// unless the plugin computes it.
var wooCommerceHandler = regexp.MustCompile(`add_action\(\s*['"]woocommerce_api_(?:([\w-]+)['"]\s*,)?`)

// otherGateways returns the wc-api handlers of the plugins that known does not cover.
func otherGateways(folders []string, known []Webhook) (hooks []Webhook) {
	for _, folder := range folders {
		// An unreadable plugin should not prevent the setup of the known ones.
		_ = eachSource(folder, func(name, text string) {
			plugin, _, _ := strings.Cut(name, "/")
			if plugin == "woocommerce" || slices.ContainsFunc(known, func(w Webhook) bool { return w.Plugin == plugin }) {
				return
			}
			for _, match := range wooCommerceHandler.FindAllStringSubmatch(text, -1) {
				handler := cmp.Or(match[1], "NAME_IN_"+plugin)
				hooks = append(hooks, Webhook{Path: "/wc-api/" + handler, Source: "the plugin " + plugin, Uncertain: true})
			}
		})
	}
	return hooks
}
