package vps_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"oncegate/e2e/harness"
)

// A hostLayout is an arrangement of web servers in front of the shop.
type hostLayout struct {
	name    string
	prepare string // a script that builds the layout from the files in testdata/hosts
	plain   string // an address at which the shop accepts plain HTTP
	// guide names the web server whose setup steps the test takes from
	// docs/guides/manual-setup.md. If guide is empty, the test runs init instead, and expects
	// each string in findings in the output.
	guide    string
	findings []string
	drop     string // a script that removes oncegate from the site, as a hosting panel may do
}

const (
	dropFromNginx = "sed -i /oncegate/d " + shopSite + "; systemctl restart nginx"
	prepareApache = `
printf '%s\n' 'RewriteEngine On' 'RewriteCond %{REQUEST_FILENAME} !-f' 'RewriteRule ^ index.php [L]' > /home/forge/shop/public/.htaccess
cp apache.conf /etc/apache2/sites-available/shop.conf
a2dissite -q 000-default; a2ensite -q shop; a2enmod -q rewrite ssl
php=$(basename /etc/apache2/mods-available/php*.load .load)
`
)

var hostLayouts = []hostLayout{{
	name: "CloudPanel", plain: "127.0.0.1:8080", drop: dropFromNginx,
	findings: []string{"needs no change", "pool.d/shop.conf", "time out only after 7200s"},
	prepare: `cp cloudpanel.conf ` + shopSite + `
mv /etc/nginx/sites-enabled/shop{,.conf}
sed -i '/conf\.d/d; s|sites-enabled/\*|&.conf|; /^http {/a set_real_ip_from 127.0.0.1;' /etc/nginx/nginx.conf
cd /etc/php/*/fpm/pool.d
sed 's/^\[www\]/[shop]/; s/^listen = .*/listen = 127.0.0.1:17001\nrequest_terminate_timeout = 7200s/' www.conf > shop.conf
systemctl restart nginx 'php*-fpm.service'`,
}, {
	name: "nginx in front of Apache", plain: "127.0.0.1:80", drop: dropFromNginx,
	findings: []string{"pool.d/www.conf", "Listen 127.0.0.1:8080"},
	prepare: prepareApache + `cp nginx-to-apache.conf ` + shopSite + `
echo Listen 8080 > /etc/apache2/ports.conf
a2enmod -q proxy_fcgi; a2dismod -q $php; a2enconf -q $php-fpm
systemctl restart nginx apache2`,
}, {
	name: "Apache alone", guide: "Apache", plain: "127.0.0.1:80",
	drop: awaitOldWorkers("apache2", "sed -i /oncegate/d /etc/apache2/sites-available/shop.conf; systemctl reload apache2"),
	prepare: prepareApache + `systemctl stop nginx; rm /etc/nginx/sites-enabled/*
a2dismod -q mpm_event; a2enmod -q mpm_prefork $php
systemctl start apache2`,
}, {
	name: "Caddy", guide: "Caddy", plain: "127.0.0.1:80",
	drop: "sed -i '/import oncegate$/d' /etc/caddy/Caddyfile; systemctl reload caddy",
	prepare: `systemctl stop nginx; rm /etc/nginx/nginx.conf
cp Caddyfile /etc/caddy
usermod --append --groups forge,www-data caddy
systemctl start caddy`,
}}

// awaitOldWorkers extends a script that reloads program, so that it also waits until the old
// workers have exited. Until then, Apache's workers use the old configuration, and PHP-FPM's may
// be killed while they run a request. It adds no wait if program is not running.
func awaitOldWorkers(program, script string) string {
	return "workers=$(pgrep -u www-data " + program + " || true)\n" + script + `
for pid in $workers; do timeout 60 tail --pid=$pid -s 0.1 -f /dev/null; done
`
}

// tryHosts sets up oncegate on each kind of server that the guides support.
func tryHosts(t *testing.T, dist string) {
	add := func(name string, test func(*testing.T, *vpsFixture)) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newVPSShop(t)
			upload(t, f.Machine, dist, "*.deb")
			upload(t, f.Machine, "testdata/hosts", "*")
			f.Run(t, "dpkg -i oncegate_*.deb; systemctl set-environment ONCEGATE_PROBE_INTERVAL=3s")
			test(t, f)
		})
	}
	for _, layout := range hostLayouts {
		add(layout.name, layout.try)
	}
	add("several sites", trySeveralSites)
	add("restarts", tryRestarts)
	add("wrong secret and mode changes", tryModeChanges)
	add("unsafe changes", tryUnsafeChanges)
	add("custom senders", tryCustomSenders)
	add("hacked sites", tryHackedSites)
}

// try checks setup, a duplicate, bypass attempts, bypass detection and removal.
func (l hostLayout) try(t *testing.T, f *vpsFixture) {
	f.Run(t, l.prepare)
	const siteFiles = "; cat /etc/apache2/sites-enabled/* /etc/caddy/Caddyfile"
	before := f.Run(t, snapshot+siteFiles)
	f.deliverTwice(t, "", "", 2)
	if open := f.variantsReachingHandler(t, l.plain); !slices.Contains(open, "/index.php/stripe/webhook") {
		t.Errorf("control failed: without oncegate, only these URLs reach the handler: %q", open)
	}
	// This page describes the request that the app received. Its path is below the webhook's path,
	// so the web server will send it through oncegate too.
	const describe = `curl -fsS --interface 127.0.0.9 'https://shop.example/stripe/webhook/echo?a=%2F+b' | grep -o '^.*"route_url"'`
	f.Run(t, `echo "Route::get('stripe/webhook/echo', EchoController::class);" >> /home/forge/shop/routes/web.php`)
	retryUntilSuccess(t, f.Machine, describe)
	direct := f.Run(t, describe)
	f.recordPages(t)

	setup, repair, undo := "oncegate init --laravel /home/forge/shop --mode enforce --apply", "oncegate init --apply", "oncegate undo"
	if l.guide != "" {
		wantFailure(t, f.Machine, setup, "/usr/share/doc/oncegate/docs/guides/manual-setup.md")
		guide := map[string]string{}
		for _, block := range readGuide(t, f.Path("/usr/share/doc/oncegate/docs/guides/manual-setup.md")) {
			guide[block.section] += block.script
		}
		repair = awaitOldWorkers("apache2", guide[l.guide])
		undo = awaitOldWorkers("apache2", guide["Remove the rule from "+l.guide]) + awaitOldWorkers("php-fpm", guide["Remove the package"])
		startChannel(t, f.Machine)
		f.Run(t, guide["Configure"]+awaitOldWorkers("php-fpm", guide["Limit the time of a request"]))
		// A bypass is at first only a warning if no probe has ever arrived. Wait for that warning
		// to come and go, so that the bypass below is reported as a failure.
		f.waitStatus(t, "", "does not lead to this oncegate yet")
		f.Run(t, repair)
		retryUntilSuccess(t, f.Machine, `out=$(oncegate status --json); [[ $out != *'"kind":"public_url"'* ]]`)
		f.deliverTwice(t, "observed", "observed", 2)
		f.waitStatus(t, "", "is ready to enforce")
		setup = guide["3. Observe"] + guide["4. Set up notifications"] + guide["5. Enforce"]
	}
	wantTexts(t, f.Run(t, setup), l.findings...)
	if l.guide != "" {
		f.waitMode(t, "enforce")
	}
	f.deliverTwice(t, "fresh", "replay", 1)
	if open := f.variantsReachingHandler(t, l.plain); open != nil {
		t.Errorf("these URLs bypass oncegate: %q", open)
	}
	if proxied := f.Run(t, describe); proxied != direct {
		t.Errorf("through oncegate, the app sees\n%swant\n%s", proxied, direct)
	}
	f.wantPagesIndependent(t)
	f.waitStatus(t, "", `"state":"protected"`)

	f.Run(t, l.drop)
	f.waitStatus(t, "", `"kind":"bypassed"`)
	if out := f.Run(t, repair); strings.Contains(out, "failing") {
		t.Errorf("the bypass is still reported after the repair:\n%s", out)
	}
	f.waitStatus(t, "", `"state":"protected"`)

	f.Run(t, undo)
	if l.guide == "" {
		f.waitNginx(t, false)
	}
	f.deliverTwice(t, "", "", 2)
	f.wantSamePages(t, "after the removal")
	if now := f.Run(t, snapshot+siteFiles); now != before {
		t.Errorf("system files changed from\n%s\nto\n%s", before, now)
	}
}

// variantsReachingHandler returns the URL variants for which an unsigned request reaches the shop's
// webhook handler.
func (f *vpsFixture) variantsReachingHandler(t *testing.T, address string) []string {
	var reached []string
	for _, target := range harness.URLVariants() {
		lines := []string{"POST " + target + " HTTP/1.1", "Host: shop.example", "Content-Type: application/json"}
		if resp := harness.SendRawOver(t.Context(), f.Dial, address, lines, harness.NewEvent(1).Body); bytes.Contains(resp.Body, []byte(harness.HandlerRejection)) {
			reached = append(reached, target)
		}
	}
	return reached
}

// waitStatus waits until the output of `oncegate status --json` with the given flags contains want.
func (f *vpsFixture) waitStatus(t *testing.T, flags, want string) {
	t.Helper()
	f.Run(t, `for _ in {1..120}; do
	out=$(oncegate status --json `+flags+` 2>&1 || true)
	[[ $out != *'`+want+`'* ]] || exit 0
	sleep 1
done
echo "$out"; exit 1`)
}

func trySeveralSites(t *testing.T, f *vpsFixture) {
	const staging = "--site staging.shop.example"
	before := f.Run(t, snapshot)
	toStaging := func(e harness.Event, want string) {
		t.Helper()
		if got := f.sender.Send(t.Context(), "http://staging.shop.example"+harness.WebhookPath, e.Delivery()); !got.OK() || got.Result() != want {
			t.Errorf("staging returned %v, want 200 %q", got, want)
		}
	}
	startChannel(t, f.Machine)
	f.Run(t, `oncegate init --laravel /home/forge/shop --app-limit 60s --mode enforce --apply
oncegate init --laravel /home/forge/staging --mode enforce --apply --notify `+channelURL)
	f.waitNginx(t, true)

	// An event that is sent to both sites runs once in each.
	e := f.event()
	f.deliver(t, e)
	toStaging(e, "fresh")
	toStaging(e, "replay")
	if one, other := f.payments(t, "shop", e.ID), f.payments(t, "staging", e.ID); one != 1 || other != 1 {
		t.Errorf("the sites made %d and %d payments, want 1 each", one, other)
	}
	wantTexts(t, f.Run(t, "curl -si --json {} http://staging.shop.example/index.php/stripe/webhook"), "401", "unverified")
	f.Run(t, "test $(ps -o uid= -p $(pgrep -d , -f '^/usr/bin/oncegate serve') | sort -u | wc -l) = 2")
	f.Run(t, "systemctl reload oncegate oncegate@staging.shop.example")
	f.Run(t, "systemctl is-active oncegate-attention@staging.shop.example.timer; systemctl start oncegate-attention@staging.shop.example")
	for _, command := range []string{"undo", "init --mode off --apply", "events retry " + e.ID + " --reason test --yes", "store restored"} {
		wantFailure(t, f.Machine, "oncegate "+command, "--site: shop.example, staging.shop.example")
	}

	f.killAndRedeliver(t, "oncegate", "shop.example", "shop")
	f.killAndRedeliver(t, "oncegate@staging.shop.example", "staging.shop.example", "staging")

	f.Run(t, "sed -i /oncegate/d /etc/nginx/sites-available/staging; systemctl restart nginx")
	f.waitStatus(t, staging, `"kind":"bypassed"`)
	wantFailure(t, f.Machine, "oncegate status", "staging.shop.example", "failing")
	f.Run(t, "oncegate status --site shop.example; oncegate undo "+staging)
	f.waitNginx(t, true)
	f.deliverTwice(t, "fresh", "replay", 1)

	// When oncegate is removed from the shop, staging must keep its claims and the timeout of the
	// PHP-FPM pool that both sites share.
	f.Run(t, `oncegate init --laravel /home/forge/staging --mode enforce --apply
oncegate undo --site shop.example
grep '^request_terminate_timeout = 60s' /etc/php/*/fpm/pool.d/www.conf`)
	f.waitNginx(t, false)
	f.deliverTwice(t, "", "", 2)
	toStaging(e, "replay")
	toStaging(f.event(), "fresh")
	wantFailure(t, f.Machine, "dpkg --purge oncegate", "run: oncegate undo")

	// Upgrading the package restarts every site.
	f.Run(t, `pid() { systemctl show -P MainPID oncegate@staging.shop.example; }
old=$(pid); dpkg -i oncegate_*.deb; test $(pid) != $old -a $(pid) != 0`)
	f.Run(t, "oncegate undo; dpkg --purge oncegate; test -z \"$(find /etc /var/lib -maxdepth 2 -name 'oncegate*')\"")
	if now := f.Run(t, snapshot); now != before {
		t.Errorf("system files changed from\n%s\nto\n%s", before, now)
	}
}
