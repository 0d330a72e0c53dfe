package vps_test

import (
	"fmt"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stripe/stripe-go/v87/webhook"

	"oncegate/e2e/harness"
	"oncegate/e2e/vps"
	"oncegate/internal/testenv"
)

const (
	shopGuide = "../../docs/guides/one-server.md"

	wooCommerceURL = "/?wc-api=wc_stripe"
	controllerURL  = "/index.php?route=payment/stripe/webhook"
	tenantURL      = "/index.php?route=tenant/stripe&tenant="
)

// A phpShop is an app from testdata/shops.
type phpShop struct {
	name, root string
	install    string   // a script
	flags      string   // for init, in place of those in the guide
	webhooks   []string // the URLs to which Stripe sends events
	callback   string   // the URL of a sender without a preset
	pages      string   // separated by spaces
}

var (
	wordPressShop = phpShop{
		name: "WordPress", root: "/usr/share/wordpress", install: "bash /srv/shop/wordpress.sh",
		flags: "--wordpress /usr/share/wordpress --route 'stripe=https://shop.example/?give-listener=stripe' " +
			"--route 'stripe=/wp-admin/admin-ajax.php?action=stripe_webhook' --route 'acme:turns=/?acme-listener=paid'",
		webhooks: []string{wooCommerceURL, "/?give-listener=stripe", "/wp-admin/admin-ajax.php?action=stripe_webhook"},
		callback: "/?acme-listener=paid",
		pages:    "/ /wp-admin /wp-admin/ /wp-admin/admin-ajax.php?action=cart /?wc-ajax=checkout /?wc-api=wc_other /?give-listener=IPN",
	}
	controllerShop = phpShop{
		name: "front controller", root: "/var/www/shop", install: "install -D -m 644 -t /var/www/shop /srv/shop/index.php",
		flags: "--php /var/www/shop --route 'stripe=https://shop.example" + controllerURL + "&order=1001' " +
			"--route 'acme:turns=/index.php?route=payment/acme/callback' --route 'stripe:turns=" + tenantURL + "*'",
		webhooks: []string{controllerURL + "&order=1001"},
		callback: "/index.php?route=payment/acme/callback",
		pages:    "/ /index.php?route=checkout/checkout /index.php?route=payment/stripe/confirm /missing.png",
	}
)

func (s phpShop) isWordPress() bool { return slices.Contains(s.webhooks, wooCommerceURL) }

// followShopGuide follows docs/guides/one-server.md for each kind of shop and web server.
func followShopGuide(t *testing.T, dist string) {
	t.Run("rotating a secret", func(t *testing.T) {
		t.Parallel()
		tryRotation(t, dist)
	})
	t.Run("failures in the body", func(t *testing.T) {
		t.Parallel()
		newShopFixture(t, dist, notifiedShop).tryFailuresInTheBody(t)
	})
	for _, shop := range []phpShop{wordPressShop, controllerShop} {
		t.Run(shop.name+" behind nginx", func(t *testing.T) {
			t.Parallel()
			newShopFixture(t, dist, shop).followWithNginx(t)
		})
		t.Run(shop.name+" behind Apache", func(t *testing.T) {
			t.Parallel()
			newShopFixture(t, dist, shop).followWithApache(t)
		})
	}
	t.Run("tenants", func(t *testing.T) {
		t.Parallel()
		tryTenants(t, dist)
	})
}

// A shopFixture is a machine with a phpShop and oncegate's package.
type shopFixture struct {
	*vpsFixture
	phpShop
	pluginSecret string // the secret for wooCommerceURL
	before       string // what visitors see without oncegate
}

func newShopFixture(t *testing.T, dist string, shop phpShop) *shopFixture {
	m := vps.Boot(t)
	s := &shopFixture{vpsFixture: &vpsFixture{Machine: m, sender: harness.NewSenderOver(m.Client())}, phpShop: shop}
	certificate, key := selfSigned(t, "shop.example")
	m.Write(t, "/etc/ssl/shop.pem", certificate)
	m.Write(t, "/etc/ssl/shop.key", key)
	upload(t, m, "testdata/shops", "*")
	m.Run(t, `mkdir /srv/shop; mv *.php *.sh /srv/shop
install -m 666 /dev/null /srv/shop/ledger
printf %s `+harness.Secret+` | tee /srv/shop/secret > /srv/shop/secret-first
cat /etc/ssl/shop.pem >> /etc/ssl/certs/ca-certificates.crt
echo '127.0.0.1 shop.example' >> /etc/hosts
`+shop.install)
	if shop.isWordPress() {
		s.setPluginSecret(t, "whsec_that_only_the_plugin_knows")
	}
	upload(t, m, dist, "*.deb")
	m.Run(t, "dpkg -i oncegate_*.deb")
	startChannel(t, m)
	return s
}

// steps returns the commands of each section of a guide, changed by r.
func steps(t *testing.T, guide string, r *strings.Replacer) map[string][]string {
	scripts := map[string][]string{}
	for _, block := range readGuide(t, guide) {
		scripts[block.section] = append(scripts[block.section], r.Replace(block.script))
	}
	return scripts
}

// startNginx starts PHP-FPM, and nginx with shopSite as its only site.
func (s *shopFixture) startNginx(t *testing.T) {
	s.Run(t, `sed -i 's/^worker_processes .*/worker_processes 1;/' /etc/nginx/nginx.conf
rm /etc/nginx/sites-enabled/*; ln -s `+shopSite+` /etc/nginx/sites-enabled
systemctl start nginx "$(basename /lib/systemd/system/php*-fpm.service)"`)
}

func (s *shopFixture) followWithNginx(t *testing.T) {
	const tls = "listen 443 ssl; ssl_certificate /etc/ssl/shop.pem; ssl_certificate_key /etc/ssl/shop.key;"
	s.Write(t, shopSite, strings.Replace(forgeSite("shop.example", tls, s.root), "/public;", ";", 1))
	s.startNginx(t)
	s.wantUnprotected(t)
	if !s.isWordPress() {
		s.wantOrders(t, 12)
		s.wantResend(t, 1)
	}

	guide := steps(t, shopGuide, strings.NewReplacer(
		"--php /var/www/shop --route 'stripe=https://shop.example"+controllerURL+"'", s.flags))
	blocks := guide["WooCommerce and other PHP shops"]
	if len(blocks) != 5 {
		t.Fatalf("the guide has %d code blocks for shops, want 5", len(blocks))
	}
	preview, observe, status, notify, enforce := blocks[0], blocks[1], blocks[2], blocks[3], blocks[4]
	out, _ := s.Try(t, preview) // fails if a secret is missing
	if missing := regexp.MustCompile(`add the line (\w+)=\.\.\. to ([\w/]+)`).FindStringSubmatch(out); missing != nil {
		s.Run(t, "echo "+missing[1]+"="+harness.Secret+" >> "+missing[2])
	}
	wantTexts(t, s.Run(t, preview), "the app must keep verifying", "Resend button", "If a handler sleeps")
	s.Run(t, observe)
	s.waitReload(t)
	s.wantRuns(t, "observed", 2)
	if !s.isWordPress() {
		s.correctPastedValue(t, enforce)
	}
	s.waitStatus(t, "", "is ready to enforce")
	s.Run(t, status+notify+enforce)
	s.waitReload(t)
	s.wantProtected(t)
	if s.isWordPress() {
		s.replacePluginSecret(t)
	} else {
		s.addTenant(t)
		s.resendAndRetry(t)
		s.letTheBrowserGoFirst(t)
	}

	s.Run(t, guide["Remove"][0])
	s.waitReload(t)
	s.wantUnprotected(t)
}

func (s *shopFixture) followWithApache(t *testing.T) {
	site, err := os.ReadFile("testdata/hosts/apache.conf")
	if err != nil {
		t.Fatal(err)
	}
	s.Write(t, "/etc/apache2/sites-available/shop.conf", strings.ReplaceAll(string(site), "/home/forge/shop/public", s.root))
	s.Run(t, `a2dissite -q 000-default; a2ensite -q shop; a2dismod -q mpm_event
a2enmod -q ssl mpm_prefork $(basename /etc/apache2/mods-available/php*.load .load); systemctl start apache2`)
	s.wantUnprotected(t)

	routes, expression := s.apacheRoutes(t)
	guide := steps(t, guideFile, strings.NewReplacer("/home/forge/shop/public", s.root, "stripe(/|%2f)++webhook", expression))
	install := regexp.MustCompile(`(?s)\n  stripe:\n.*\nEOF`).ReplaceAllLiteralString(guide["Configure"][0], "\n"+routes+"EOF")
	s.Run(t, install+guide["Configure"][1]+awaitOldWorkers("apache2", guide["Apache"][0]))
	s.Run(t, awaitOldWorkers("apache2", guide["Webhook URLs with a query"][0]))
	s.wantRuns(t, "observed", 2)
	s.waitStatus(t, "", "is ready to enforce")
	s.Run(t, strings.Join(slices.Concat(guide["3. Observe"], guide["4. Set up notifications"], guide["5. Enforce"]), ""))
	s.waitMode(t, "enforce")
	s.wantProtected(t)

	if s.isWordPress() {
		// An encoded letter sends this page through oncegate. Its redirect must not lead to the private copy.
		wantTexts(t, visitPages(t, s.Machine, "/wp-admin?%41"), "301 https://shop.example/wp-admin/?%41")
	}
	s.Run(t, awaitOldWorkers("apache2", guide["Remove the rule from Apache"][0])+guide["Remove the package"][0])
	s.wantUnprotected(t)
}

// apacheRoutes saves the shop's secrets. It returns the shop's routes as YAML, and the expression
// that the guide gives for them.
func (s *shopFixture) apacheRoutes(t *testing.T) (routes, expression string) {
	guide, err := os.ReadFile(guideFile)
	if err != nil {
		t.Fatal(err)
	}
	routes = fmt.Sprintf("  acme: {path: %q, run: turns}\n", s.callback)
	_, expression, _ = strings.Cut(s.callback, "?")
	for i, url := range s.webhooks {
		path, _, _ := strings.Cut(url, "&")
		row := regexp.MustCompile("\\| `" + regexp.QuoteMeta(path) + "` \\| `(.*)` \\|").FindSubmatch(guide)
		if row == nil {
			t.Fatalf("the guide has no expression for %s", path)
		}
		expression += "|" + string(row[1])
		name := strings.Repeat("other-", i) + "stripe"
		routes += fmt.Sprintf("  %s: {path: %q, provider: stripe, secrets: '${SECRET_%d}', success: [200]}\n", name, url, i)
		s.Run(t, fmt.Sprintf("echo SECRET_%d=%s >> /etc/oncegate/env", i, s.secretFor(url)))
	}
	return routes, expression
}

func (s *shopFixture) secretFor(url string) string {
	if url == wooCommerceURL {
		return s.pluginSecret
	}
	return harness.Secret
}

func (s *shopFixture) setPluginSecret(t *testing.T, secret string) {
	s.pluginSecret = secret
	s.Run(t, `runuser -u www-data -- php -r '$_SERVER["HTTP_HOST"] = "shop.example"; require "/usr/share/wordpress/wp-load.php";
update_option("woocommerce_stripe_settings", ["webhook_secret" => $argv[1]]);' `+secret)
}

// send delivers an event as Stripe does.
func (s *shopFixture) send(t *testing.T, url, secret string, e harness.Event) harness.Response {
	d := e.Delivery()
	d.Header.Set("Stripe-Signature", webhook.GenerateTestSignedPayload(&webhook.UnsignedPayload{Payload: e.Body, Secret: secret}).Header)
	return s.sender.Send(t.Context(), "https://shop.example"+url, d)
}

// recorded returns how many lines of the shop's ledger match an expression.
func (s *shopFixture) recorded(t *testing.T, line string) int {
	ledger, err := os.ReadFile(s.Path("/srv/shop/ledger"))
	if err != nil {
		t.Fatal(err)
	}
	return len(regexp.MustCompile(`(?m)^`+line+`$`).FindAll(ledger, -1))
}

// wantRuns sends a new event twice to each webhook. result is the Oncegate-Result of the duplicate.
func (s *shopFixture) wantRuns(t *testing.T, result string, runs int) {
	t.Helper()
	for _, url := range s.webhooks {
		e := s.event()
		first, second := s.send(t, url, s.secretFor(url), e), s.send(t, url, s.secretFor(url), e)
		if first.Status != 200 || second.Status != 200 || second.Result() != result {
			t.Errorf("%s: got %v, then %v; want 200, then 200 %q", url, first, second, result)
		}
		if got := s.recorded(t, e.ID); got != runs {
			t.Errorf("%s: the event ran %d times, want %d", url, got, runs)
		}
	}
}

// wantPayments sends two copies of a callback at once, and checks how often the order is paid.
func (s *shopFixture) wantPayments(t *testing.T, want int) {
	t.Helper()
	order := s.event().ID
	form := harness.Delivery{Header: http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}, Body: []byte("order=" + order)}
	var senders sync.WaitGroup
	for range 2 {
		senders.Go(func() { s.sender.Send(t.Context(), "https://shop.example"+s.callback, form) })
	}
	senders.Wait()
	if got := s.recorded(t, "checked "+order); got != 2 {
		t.Errorf("%d of the 2 callbacks reached the shop", got)
	}
	if got := s.recorded(t, "paid "+order); got != want {
		t.Errorf("the order was paid %d times, want %d", got, want)
	}
}

func (s *shopFixture) wantPages(t *testing.T, when string) {
	t.Helper()
	got := visitPages(t, s.Machine, s.phpShop.pages)
	if s.before == "" {
		s.before = got
	}
	if got != s.before || strings.Contains(got, ": 50") {
		t.Errorf("%s, visitors get\n%s\nwant\n%s", when, got, s.before)
	}
}

// wantUnprotected is the control.
func (s *shopFixture) wantUnprotected(t *testing.T) {
	t.Helper()
	s.wantPages(t, "without oncegate")
	s.wantRuns(t, "", 2)
	s.wantPayments(t, 2)
}

func (s *shopFixture) wantProtected(t *testing.T) {
	t.Helper()
	s.wantRuns(t, "replay", 1)
	s.wantPayments(t, 1)
	for _, url := range s.webhooks {
		disguised := strings.Replace(url, "stripe", "%73tripe", 1)
		for _, target := range []string{url, disguised} {
			if got := s.send(t, target, "whsec_of_a_forger", s.event()); got.Result() != "unverified" {
				t.Errorf("a forgery to %s got %v, want unverified", target, got)
			}
		}
	}
	s.wantPages(t, "after the installation")
	s.Run(t, "systemctl stop oncegate")
	s.wantPages(t, "with oncegate stopped")
	s.Run(t, "systemctl start oncegate")
	retryUntilSuccess(t, s.Machine, "oncegate healthcheck")
}

// correctPastedValue checks that observing reveals an order's number in the pasted URL.
func (s *shopFixture) correctPastedValue(t *testing.T, enforce string) {
	s.webhooks = []string{controllerURL + "&order=1002"}
	s.wantRuns(t, "observed", 2)
	s.waitStatus(t, "", "write order=*")
	wantFailure(t, s.Machine, enforce, "nothing was changed", "write order=*")
	s.Run(t, "oncegate init --route 'stripe="+controllerURL+"&order=*' --apply")
	s.waitReload(t)
	s.wantRuns(t, "observed", 2)
}

func (s *shopFixture) replacePluginSecret(t *testing.T) {
	s.setPluginSecret(t, "whsec_after_an_update_of_the_plugin")
	e := s.event()
	if got := s.send(t, wooCommerceURL, s.pluginSecret, e); got.Status != 401 {
		t.Errorf("with the new secret, a delivery got %v, want 401", got)
	}
	s.waitStatus(t, "", "oncegate init --apply")
	s.Run(t, "oncegate init --apply")
	s.waitReload(t)
	if got := s.send(t, wooCommerceURL, s.pluginSecret, e); got.Status != 200 || s.recorded(t, e.ID) != 1 {
		t.Errorf("after the repair, the retry got %v and ran %d times; want 200 and 1", got, s.recorded(t, e.ID))
	}
}

func (s *shopFixture) addTenant(t *testing.T) {
	const secret = "whsec_of_the_second_tenant"
	s.Run(t, "printf "+secret+" > /srv/shop/secret-second")
	for _, c := range []struct {
		tenant, secret string
		status         int
	}{{"first", harness.Secret, 200}, {"second", secret, 200}, {"first", secret, 400}} {
		if got := s.send(t, tenantURL+c.tenant, c.secret, s.event()); got.Status != c.status || got.Result() == "" {
			t.Errorf("the tenant %s got %v, want %d through oncegate", c.tenant, got, c.status)
		}
	}
}

// wantResend delivers an event that the shop acknowledges and drops, and then resends it.
func (s *shopFixture) wantResend(t *testing.T, runs int) harness.Event {
	t.Helper()
	e := s.event()
	s.Run(t, "touch /srv/shop/api-is-down")
	s.send(t, s.webhooks[0], harness.Secret, e)
	s.Run(t, "rm /srv/shop/api-is-down")
	if got := s.send(t, s.webhooks[0], harness.Secret, e); !got.OK() || s.recorded(t, e.ID) != runs {
		t.Errorf("the resent event got %v and ran %d times, want 200 and %d", got, s.recorded(t, e.ID), runs)
	}
	return e
}

func (s *shopFixture) resendAndRetry(t *testing.T) {
	e := s.wantResend(t, 0)
	s.Run(t, "oncegate events retry "+e.ID+" --scope stripe --reason resend --yes")
	testenv.Eventually(t, "the event has run", func() bool { return s.recorded(t, e.ID) == 1 })
}

// wantOrders lets six buyers return to the shop, while each one's webhook arrives between the page's
// check and its write. The page knows the buyer only by a cookie.
func (s *shopFixture) wantOrders(t *testing.T, want int) {
	t.Helper()
	group := s.event().ID
	var events []string
	for i := range 6 {
		buyer := fmt.Sprint(group, "_", i)
		var page sync.WaitGroup
		page.Go(func() {
			s.sender.Send(t.Context(), "https://shop.example/index.php?route=checkout/success", harness.Delivery{Header: http.Header{"Cookie": {"buyer=" + buyer}}})
		})
		testenv.Eventually(t, "the buyer has returned", func() bool { return s.recorded(t, "returned "+buyer) == 1 })
		s.sent++
		e := harness.NewEventOf(s.sent, buyer)
		events = append(events, e.ID)
		s.send(t, s.webhooks[0], harness.Secret, e)
		s.Run(t, "echo continue "+buyer+" >> /srv/shop/ledger")
		page.Wait()
	}
	testenv.Eventually(t, "all webhooks have run", func() bool { return s.recorded(t, "("+strings.Join(events, "|")+")") == 6 })
	if got := s.recorded(t, "order "+group+"_.*"); got != want {
		t.Errorf("six buyers have %d orders, want %d", got, want)
	}
}

func (s *shopFixture) letTheBrowserGoFirst(t *testing.T) {
	s.Run(t, `sed -i 's/^  stripe:$/&\n    mode: inbox\n    delay: 10s/' /etc/oncegate/oncegate.yaml; oncegate init --apply`)
	s.waitReload(t)
	s.wantOrders(t, 6)
	s.Run(t, "oncegate inbox drain stripe --reason removal") // as the guide requires before its last step
}
