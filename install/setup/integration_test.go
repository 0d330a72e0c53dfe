//go:build integration

package setup

import (
	"crypto/hmac"
	"crypto/sha256"
	"database/sql"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"time"

	"oncegate/admin/doctor"
	"oncegate/config"
	"oncegate/delivery"
	"oncegate/engine"
	"oncegate/internal/testenv"
	"oncegate/proxy/probe"
	"oncegate/transport/routing"
)

func init() { integration = true }

func TestOptionalSegments(t *testing.T) {
	f := newLaravelFixture(t, `Route::post('stripe/webhook/{configKey?}', $ok);`)
	_, output := f.plan(t, "current", Options{Kind: Laravel, Routes: []string{"stripe=/stripe/webhook/connect"}})
	wantTexts(t, output, "{webhook /stripe/webhook/{configKey?} warning", `+    path: "/stripe/webhook"`, `+    path: "/stripe/webhook/connect"`)
}

func TestAdviceForOptionalSegmentsIsQuoted(t *testing.T) {
	f := newLaravelFixture(t, stripeRoute+`Route::post('paddle/webhook;id/{key?}', $ok);`)
	_, output := f.plan(t, "current", Options{Kind: Laravel})
	wantTexts(t, output, "--route paddle='/paddle/webhook;id/connect'")
}

// networkTables creates the database of a WordPress multisite with four sites. Site 3 does
// not use the Stripe plugin, and site 4 is at the path /c/ on site 1's domain.
const networkTables = `CREATE DATABASE network; USE network;
CREATE TABLE wp_site AS SELECT 1 id, 'shop.example' domain, '/' path;
CREATE TABLE wp_sitemeta (meta_id INT, site_id INT, meta_key TEXT, meta_value TEXT);
CREATE TABLE wp_blogs (blog_id INT, site_id INT DEFAULT 1, domain TEXT, path TEXT, deleted INT DEFAULT 0);
INSERT INTO wp_blogs (blog_id, domain, path) VALUES (1, 'shop.example', '/'), (2, 'b.example', '/'), (3, 'blog.example', '/'), (4, 'shop.example', '/c/');
CREATE TABLE wp_options (option_name TEXT, option_value TEXT, autoload TEXT);
INSERT INTO wp_options VALUES ('active_plugins', 'a:1:{i:0;s:32:"woocommerce-gateway-stripe/a.php";}', 'yes');
CREATE TABLE wp_2_options AS SELECT * FROM wp_options;
CREATE TABLE wp_3_options LIKE wp_options;
CREATE TABLE wp_4_options AS SELECT * FROM wp_options`

// A wordPressFixture is a host with WordPress and WooCommerce's Stripe plugin.
type wordPressFixture struct {
	fixture
	db *sql.DB
}

func newWordPressFixture(t *testing.T, multisite bool) wordPressFixture {
	server := testenv.MariaDB(t)
	db, err := sql.Open("mysql", fmt.Sprintf("%s:%s@tcp(%s)/?multiStatements=true", server.User, server.Password, server.Addr))
	must(t, err)
	t.Cleanup(func() { db.Close() })
	_, err = db.Exec(networkTables)
	must(t, err)

	f := newFixture(t, mainSite+toPHP+"}")
	f.write(t, "current/public/wp-content/plugins/woocommerce-gateway-stripe/a.php", "<?php")
	f.write(t, "current/public/wp-config.php", fmt.Sprintf(`<?php
define('MULTISITE', %t);
const ABSPATH = '/usr/share/wordpress/', DB_NAME = 'network', DB_USER = '%s', DB_PASSWORD = '%s', DB_HOST = '%s';
$table_prefix = 'wp_';
require ABSPATH . 'wp-settings.php';`, multisite, server.User, server.Password, server.Addr))
	f.write(t, "current/public/wp-load.php", "<?php require 'DIR/current/public/wp-config.php';")
	return wordPressFixture{f, db}
}

// setStripeSecrets changes the Stripe plugin's settings in one of the options tables.
func (f wordPressFixture) setStripeSecrets(t *testing.T, table, live, test string) {
	settings := fmt.Sprintf(`a:2:{s:14:"webhook_secret";s:%d:"%s";s:19:"test_webhook_secret";s:%d:"%s";}`, len(live), live, len(test), test)
	_, err := f.db.Exec(fmt.Sprintf(`DELETE FROM network.%[1]s WHERE option_name = 'woocommerce_stripe_settings';
INSERT INTO network.%[1]s VALUES ('woocommerce_stripe_settings', '%s', 'yes')`, table, settings))
	must(t, err)
}

// wantSecrets checks that a route verifies deliveries with each of the wanted secrets, and with none
// of the others.
func wantSecrets(t *testing.T, route *config.Route, secrets map[string]bool) {
	t.Helper()
	for secret, want := range secrets {
		timestamp := strconv.FormatInt(time.Now().Unix(), 10)
		mac := hmac.New(sha256.New, []byte(secret))
		mac.Write([]byte(timestamp + ".{}"))
		request := httptest.NewRequest("POST", route.Pattern.Target(), nil)
		request.Header.Set("Stripe-Signature", fmt.Sprintf("t=%s,v1=%x", timestamp, mac.Sum(nil)))
		err := route.Verifier.Verify(t.Context(), delivery.Of(request, []byte("{}"), time.Now(), netip.Addr{}))
		if got := err == nil; got != want {
			t.Errorf("%s accepts %s: %t, want %t", route.Name, secret, got, want)
		}
	}
}

func TestStripeSecretsAreReadFromThePlugin(t *testing.T) {
	const live, test, replaced = "whsec_of_the_shop_when_live", "whsec_of_the_shop_in_test_mode", "whsec_after_the_plugins_update"
	f := newWordPressFixture(t, false)
	f.setStripeSecrets(t, "wp_options", "", test)
	p := f.apply(t, "current", Options{Kind: WordPress})
	wantSecrets(t, p.Config.Routes[0], map[string]bool{test: true, live: false, "whsec_of_these_tests_only": false})
	if shown := p.Diff() + fmt.Sprint(p.Report) + f.configText(t); strings.Contains(shown, "whsec_") {
		t.Errorf("init shows a secret:\n%s", shown)
	}

	f.write(t, "etc/oncegate.yaml", f.configText(t)+"# edited\n")
	f.setStripeSecrets(t, "wp_options", live, test)
	wantSecrets(t, f.apply(t, "current", Options{Kind: WordPress}).Config.Routes[0], map[string]bool{test: true, live: true})
	f.setStripeSecrets(t, "wp_options", replaced, test)
	wantSecrets(t, f.apply(t, "current", Options{Kind: WordPress}).Config.Routes[0], map[string]bool{replaced: true, live: false})

	f.write(t, "current/public/wp-load.php", "<?php exit(1);")
	p = f.apply(t, "current", Options{Kind: WordPress})
	wantSecrets(t, p.Config.Routes[0], map[string]bool{replaced: true})
	wantTexts(t, fmt.Sprint(p.Report), "or read the Stripe plugin's secret")
}

// setOption changes a row of WordPress's options table.
func (f wordPressFixture) setOption(t *testing.T, name, value string) {
	t.Helper()
	_, err := f.db.Exec("DELETE FROM network.wp_options WHERE option_name = ?", name)
	must(t, err)
	_, err = f.db.Exec("INSERT INTO network.wp_options VALUES (?, ?, 'yes')", name, value)
	must(t, err)
}

func TestStripePluginsSecretForAgenticCheckoutsIsRead(t *testing.T) {
	const live, agentic = "whsec_of_the_shop_when_live", "whsec_of_the_checkout_hooks"
	f := newWordPressFixture(t, false)
	f.setStripeSecrets(t, "wp_options", live, "")
	f.setOption(t, "wc_stripe_agentic_commerce_webhook_secret", agentic)
	wantSecrets(t, f.apply(t, "current", Options{Kind: WordPress}).Config.Routes[0], map[string]bool{live: true, agentic: true})
}

func TestPayPalWebhookIDFollowsThePlugin(t *testing.T) {
	f := newWordPressFixture(t, false)
	f.write(t, "current/.env", "PAYPAL_WEBHOOK_ID=9XL90610J3647323C\n")
	f.write(t, "current/public/wp-content/plugins/woocommerce-paypal-payments/a.php", "<?php")
	f.setOption(t, "active_plugins", `a:1:{i:0;s:33:"woocommerce-paypal-payments/a.php";}`)
	for _, id := range []string{"9XL90610J3647323C", "4JH86294D6297924G"} {
		f.setOption(t, "ppcp-webhook", `a:1:{s:2:"id";s:17:"`+id+`";}`)
		f.apply(t, "current", Options{Kind: WordPress})
		wantTexts(t, f.configText(t), `webhook_id: "`+id+`"`)
	}
}

func TestPayPalWebhookIDIsKeptWhileWordPressIsDown(t *testing.T) {
	f := newWordPressFixture(t, false)
	f.write(t, "current/.env", "PAYPAL_WEBHOOK_ID=9XL90610J3647323C\n")
	f.write(t, "current/public/wp-content/plugins/woocommerce-paypal-payments/a.php", "<?php")
	f.setOption(t, "active_plugins", `a:1:{i:0;s:33:"woocommerce-paypal-payments/a.php";}`)
	f.setOption(t, "ppcp-webhook", `a:1:{s:2:"id";s:17:"4JH86294D6297924G";}`)
	f.apply(t, "current", Options{Kind: WordPress})

	f.write(t, "current/public/wp-config.php", "<?php exit(1);")
	f.apply(t, "current", Options{Kind: WordPress})
	wantTexts(t, f.configText(t), `webhook_id: "4JH86294D6297924G"`)
}

func TestInactivePluginNeedsNoSettings(t *testing.T) {
	f := newWordPressFixture(t, false)
	f.write(t, "current/public/wp-content/plugins/woocommerce-paypal-payments/a.php", "<?php")
	_, output := f.plan(t, "current", Options{Kind: WordPress})
	wantTexts(t, output, "+    provider: stripe", "woocommerce-paypal-payments is not active")
	if strings.Contains(output, "PAYPAL_") {
		t.Errorf("init asks for a PayPal setting:\n%s", output)
	}
}

func TestMultisiteGetsOneRoutePerShop(t *testing.T) {
	f := newWordPressFixture(t, true)
	const twoSecrets = "STRIPE_WEBHOOK_SECRET_SITE_1=whsec_of_the_first_shop\nSTRIPE_WEBHOOK_SECRET_SITE_2=whsec_of_the_second_shop\n"
	f.write(t, "current/.env", twoSecrets)
	_, output := f.plan(t, "current", Options{Kind: WordPress})
	wantTexts(t, output, "STRIPE_WEBHOOK_SECRET_SITE_4 is not set", "would reject its webhooks")

	f.setStripeSecrets(t, "wp_4_options", "whsec_of_the_third_of_the_shops", "")
	p, output := f.plan(t, "current", Options{Kind: WordPress, Mode: config.ModeEnforce})
	if p.Config == nil || len(p.Config.Routes) != 3 {
		t.Fatalf("want three routes:\n%s", output)
	}
	wantTexts(t, output, `secrets: ["file:DIR/etc/STRIPE_WEBHOOK_SECRET_SITE_2.secret"]`)
	wantSecrets(t, p.Config.Routes[2], map[string]bool{"whsec_of_the_third_of_the_shops": true, "whsec_of_the_second_shop": false})
	var scopes routing.Table[string]
	for _, route := range p.Config.Routes {
		scopes.Add(route.Pattern, route.Scope)
	}
	for _, c := range []struct{ host, folder, want string }{
		{"shop.example", "/", "stripe-site-1"}, {"www.b.example", "/", "stripe-site-2"}, {"shop.example", "/c/", "stripe-site-4"},
	} {
		if got, _ := scopes.Find(routing.Request{Method: "POST", Host: c.host, Target: c.folder + "?wc-api=wc_stripe"}); got != c.want {
			t.Errorf("%s%s has the scope %q, want %s", c.host, c.folder, got, c.want)
		}
	}
	wantNoBypass(t, p)
	f.writeFiles(t, p)
	if again, output := f.plan(t, "current", Options{Kind: WordPress}); again.Config == nil || again.Diff() != "" {
		t.Errorf("the second plan should change nothing:\n%s", output)
	}
}

// wantNoBypass probes the plan's routes on a server that receives all of the site's requests.
func wantNoBypass(t *testing.T, p *Plan) {
	var routes routing.Table[*config.Route]
	for _, route := range p.Config.Routes {
		routes.Add(engine.PatternOf(p.Config, route), route)
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		host, _, _ := strings.Cut(req.Host, ":")
		if route, ok := routes.Find(routing.Request{Method: req.Method, Host: host, Target: req.RequestURI}); ok {
			probe.Respond(w, req, p.Name, "", route)
		} else {
			http.NotFound(w, req)
		}
	}))
	defer server.Close()
	at := probe.Origin{URL: &url.URL{Scheme: "http", Host: server.Listener.Addr().String()}, Public: true}
	for _, route := range p.Config.Routes {
		results := probe.Prober{Client: server.Client(), Namespace: p.Name, Route: route}.Survey(t.Context(), at)
		if report := doctor.Probed(route, at, results, false); report.Errors() > 0 {
			t.Errorf("%s is reported as unprotected: %v", route.Name, report)
		}
	}
}

func TestPrefixDoesNotCoverOtherRoutesOfTheApp(t *testing.T) {
	for other, want := range map[string]string{"stripe/webhooks": `+    path_prefix: "/stripe/webhook/"`, "stripe/webhook/settings": "add each path"} {
		f := newLaravelFixture(t, `Route::post('stripe/webhook/{type}', $ok); Route::get('`+other+`', $ok);`)
		_, output := f.plan(t, "current", Options{Kind: Laravel})
		wantTexts(t, output, want)
	}
}

func TestWildcardMayCoverARouteWithAParameter(t *testing.T) {
	f := newLaravelFixture(t, `Route::post('stripe/webhook/{account}', $ok);`)
	p := f.apply(t, "current", Options{Kind: Laravel, Routes: []string{"stripe=/stripe/webhook/*"}})
	if routes := routesOf(p); len(p.Config.Routes) != 1 || !strings.HasPrefix(routes, "stripe=/stripe/webhook/") {
		t.Errorf("the routes are %s, want one for the prefix", routes)
	}
}

// nginx cannot reach PHP in this test. The copy of the site must say so in its status, because
// oncegate decides from the status whether the app may still be running.
func TestCopyOfTheSiteReportsGatewayErrors(t *testing.T) {
	const missingPage, zone = "error_page 500 502 504 /50x.html;", "limit_req_zone $host zone=hooks:32k rate=1r/m;"
	for name, c := range map[string]struct {
		http, server, location string
		site, copied           int
	}{
		"page in http":     {http: missingPage, site: 404, copied: 502},
		"page in server":   {server: missingPage, site: 404, copied: 502},
		"page in location": {http: missingPage, location: "error_page 404 502 /50x.html;", site: 404, copied: 502},
		"changed status":   {server: "error_page 502 =200 /stripe-webhook.php;", site: 200, copied: 502},
		"routing by error": {location: "error_page 418 502 = /stripe-webhook.php; return 418;", site: 200, copied: 200},
		"rate limit":       {http: zone, location: "limit_req zone=hooks;", site: 503, copied: 429},
	} {
		t.Run(name, func(t *testing.T) {
			rules := c.server + "location = /hook { " + c.location + " fastcgi_pass 127.0.0.1:1; } }"
			f := newFixture(t, c.http+mainSite+rules)
			p := f.apply(t, "current", Options{})
			for _, server := range []struct {
				name, text string
				want       int
			}{
				{"site", "server { listen " + p.Inner + "; root " + p.site.root + ";" + rules, c.site},
				{"copy", p.Files[p.innerFile()].Written.Text, c.copied},
			} {
				nginx := testenv.Nginx(t, func(listen, _ string) string { return c.http + strings.Replace(server.text, p.Inner, listen, 1) })
				status := 0
				for range 2 { // the second request exceeds a rate limit
					resp, err := http.Post(nginx.URL+"/hook", "", nil)
					must(t, err)
					resp.Body.Close()
					status = resp.StatusCode
				}
				if status != server.want {
					t.Errorf("the %s responded with %d, want %d", server.name, status, server.want)
				}
			}
		})
	}
}
