package setup

import (
	"strings"
	"testing"

	"oncegate/config"
)

func TestCashierRouteLocksTheCustomer(t *testing.T) {
	r := newFixture(t, mainSite+"}")
	r.write(t, "current/composer.lock", `{"packages": [{"name": "laravel/cashier"}]}`)
	_, output := r.plan(t, "current", Options{Kind: Laravel, Routes: []string{"stripe=/billing/in"}})
	if strings.Count(output, "+    lock: {object: customer, key: {json: /data/object/customer}}") != 2 {
		t.Errorf("both routes should lock the customer:\n%s", output)
	}
}

func TestWooCommerceStripeSucceedsOnlyWith200(t *testing.T) {
	r := newFixture(t, mainSite+"}")
	r.write(t, "current/public/wp-content/plugins/woocommerce-gateway-stripe/index.php", "<?php")
	r.write(t, "current/public/wp-config.php", "<?php\ndefine('WP_ALLOW_MULTISITE', true);\n// define('MULTISITE', true);\n")
	_, output := r.plan(t, "current", Options{Kind: WordPress})
	wantTexts(t, output, "+    success: [200]")
}

func TestInboxForProviderThatDisablesWebhooks(t *testing.T) {
	r := newFixture(t, mainSite+"}")
	r.write(t, "current/.env", "SHOPIFY_API_SECRET=5d41402abc4b2a76b9719d911017c592\n")
	for _, mode := range []config.Mode{config.ModeEnforce, config.ModeObserve, config.ModeOff} {
		p, output := r.plan(t, "current", Options{Mode: mode, Routes: []string{"shopify=/shopify"}})
		if p.Config == nil || p.Config.Routes[0].Mode != mode || p.Config.Routes[0].Inbox.On != (mode == config.ModeEnforce) {
			t.Errorf("--mode %s gave:\n%s", mode, output)
		}
	}
}

func TestMultisiteIsNeverTreatedAsOneSite(t *testing.T) {
	for file, text := range map[string]string{
		"public/wp-config.php":   "<?php define( 'MULTISITE', true );",
		"wp-config.php":          "<?php\nconst MULTISITE = true;",
		"config/application.php": "<?php\nConfig::define(\"MULTISITE\", env('MULTISITE'));",
	} {
		r := newFixture(t, mainSite+"}")
		r.write(t, "current/"+file, text)
		_, output := r.plan(t, "current", Options{Kind: WordPress, Routes: []string{"stripe=/wc-api/wc_stripe"}})
		wantTexts(t, output, "cannot list the sites of this WordPress multisite")
	}
}
