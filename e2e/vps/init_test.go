package vps_test

import (
	"strings"
	"sync"
	"testing"

	"oncegate/e2e/harness"
	"oncegate/e2e/vps"
	"oncegate/internal/testenv"
)

// snapshot is a command that prints the state of the system files that init may change.
const snapshot = `find /etc/nginx /etc/php/*/fpm/pool.d /etc/systemd/system ! -name '*.wants' -printf '%p %m %u %l\n' -type f -exec md5sum {} + | sort`

// followInit runs the commands for Laravel in docs/guides/one-server.md. To make it harder, the site
// starts with a redirect-only server block and sends 502 errors to the app.
func followInit(t *testing.T, dist string) {
	f := newVPSShop(t)
	upload(t, f.Machine, dist, "*.deb")
	f.Run(t, `dpkg -i oncegate_*.deb
sed -i 's|error_page 404|error_page 502 =200 /index.php; &|; 1i server { listen 80; server_name www.shop.example; location / { return 301 https://shop.example$request_uri; } }' `+shopSite)
	f.recordPages(t)
	startChannel(t, f.Machine)
	before := f.Run(t, snapshot)
	untouched := func(t *testing.T, _ int) {
		t.Helper()
		if now := f.Run(t, snapshot); now != before {
			t.Errorf("system files changed from\n%s\nto\n%s", before, now)
		}
		f.waitNginx(t, false)
		f.deliverTwice(t, "", "", 2)
	}
	t.Run("existing problems are reported", f.initFindsProblems)
	t.Run("a failed step rolls back all changes", func(t *testing.T) { f.initFails(t, untouched) })
	t.Run("WordPress and plain PHP", func(t *testing.T) { f.initOthers(t); untouched(t, 0) })
	const countReloads = "cat /var/log/php*-fpm.log | grep -c Reloading || true"
	reloads := f.Run(t, countReloads)
	follow(t, f.Machine, shopGuide+"#laravel", map[string]func(*testing.T, int){
		"1. Preview the changes": untouched,
		"2. Observe": func(t *testing.T, _ int) {
			f.waitNginx(t, true)
			f.deliverTwice(t, "observed", "observed", 2)
			f.waitStatus(t, "", "is ready to enforce")
			f.waitStatus(t, "", "oncegate init --mode enforce --apply")
			if now := f.Run(t, countReloads); now != reloads {
				t.Error("observing reloaded PHP-FPM")
			}
		},
		"3. Set up notifications": func(t *testing.T, _ int) { f.Run(t, "grep shop.example /srv/messages") },
		"4. Enforce": func(t *testing.T, n int) {
			if n == 0 {
				return // the checks below cause alarms, so they follow the last block
			}
			f.wantPagesIndependent(t)
			f.deliverTwice(t, "fresh", "replay", 1)
			f.tryURLVariants(t)
			wantFailure(t, f.Machine, "ONCEGATE_UPSTREAM=https://shop.example oncegate doctor", "leads back to oncegate")
			f.checkWhileStopped(t)
			f.panelDropsLine(t)
		},
	})
	followSection(t, f.Machine, shopGuide, "Update the setup", func(t *testing.T, _ int) {
		f.waitNginx(t, true)
		wantTexts(t, f.Run(t, "oncegate init"), "All files are up to date")
		f.checkUndoFailures(t)
		f.deliverTwice(t, "fresh", "replay", 1)
	})
	followSection(t, f.Machine, shopGuide, "Stop in an emergency", func(t *testing.T, _ int) {
		f.deliverTwice(t, "", "", 2)
		f.Run(t, "oncegate init --mode enforce --apply")
		f.waitNginx(t, true)
		f.deliverTwice(t, "fresh", "replay", 1)
	})
	f.Run(t, "echo '# a later edit' >> "+shopSite)
	followSection(t, f.Machine, shopGuide, "Remove", func(t *testing.T, _ int) {
		f.Run(t, "grep 'a later edit' "+shopSite+"; sed -i '$d' "+shopSite+"; test ! -e /etc/oncegate; test ! -e /var/lib/private/oncegate")
		untouched(t, 0)
		f.wantSamePages(t, "after the removal")
	})
}

// followSection is like follow, for one section of a page. It does nothing if the test has
// already failed, because a section depends on the earlier ones.
func followSection(t *testing.T, m *vps.Machine, page, heading string, check func(*testing.T, int)) {
	if !t.Failed() {
		follow(t, m, page+"#"+headingAnchor(heading), map[string]func(*testing.T, int){heading: check})
	}
}

// initFindsProblems adds common mistakes to the staging app and checks that init reports
// them. It also checks that init runs the app's code only as PHP's user.
func (f *vpsFixture) initFindsProblems(t *testing.T) {
	out := f.Run(t, `cd /home/forge/staging
echo "Route::post('hooks/paddle', fn () => ''); Route::post('stripe/hook', fn () => ''); touch('/tmp/ran-'.getmypid());" >> routes/web.php
echo "<?php return ['default' => 'database', 'connections' => ['database' => ['retry_after' => env('RETRY', 90)]]];" > config/queue.php
echo '<?php class Enrol implements ShouldQueue { public $timeout = 300; }' > app/Enrol.php
oncegate init --laravel . || echo "exit status $?"
sed -i '$d' routes/web.php
stat -c 'run by %U' /tmp/ran-*`)
	wantTexts(t, out, "add 'hooks/paddle' to $except", "retry_after of database is 90s, but a job may take 300s (app/Enrol.php)",
		"no request_terminate_timeout", "trusts all addresses", "run by www-data", "stripe-2:", "no process_control_timeout", "exit status 1")
	for _, wrong := range []string{"run by root", "run by forge", "add 'stripe/hook'", harness.Secret} {
		if strings.Contains(out, wrong) {
			t.Errorf("unexpected %q in:\n%s", wrong, out)
		}
	}
}

// wrongPool is the path for an invalid pool file. PHP-FPM's reload command succeeds with
// such a file, but the server then exits.
const wrongPool = "$(echo /etc/php/*/fpm/pool.d)/wrong.conf"

func (f *vpsFixture) initFails(t *testing.T, untouched func(*testing.T, int)) {
	for _, wrong := range []struct{ file, text string }{
		{"/etc/nginx/conf.d/wrong.conf", "nonsense on;"},
		{wrongPool, `[www]\nslowlog = /tmp/slow\nrequest_slowlog_timeout = 90s\n`},
		{"/run/systemd/system/oncegate.service.d/wrong.conf", `[Service]\nRestart=no\nExecStartPre=/bin/false`},
	} {
		f.Run(t, "printf '"+wrong.text+"' | install -D /dev/fd/0 "+wrong.file)
		wantFailure(t, f.Machine, "oncegate init --laravel /home/forge/shop --app-limit 60s --apply", "all changes were rolled back")
		f.Run(t, "rm "+wrong.file+"; test ! -e /etc/oncegate/init.json; test ! -e /etc/oncegate/STRIPE_WEBHOOK_SECRET.secret")
		untouched(t, 0)
	}
}

// initOthers runs init on a WooCommerce layout, and on a plain PHP script that has its own
// nginx location.
func (f *vpsFixture) initOthers(t *testing.T) {
	f.Write(t, "/etc/nginx/sites-enabled/other", forgeSite("other.example", "listen 80;\nlocation = /stripe-webhook.php { include fastcgi.conf; fastcgi_pass unix:/run/php/php-fpm.sock; }", "/srv/other"))
	f.Run(t, `echo '127.0.0.1 other.example' >> /etc/hosts
mkdir -p /srv/other/public/wp-content/plugins/woocommerce-gateway-stripe; cd /srv/other/public
install -m 666 /dev/null /srv/other/refunds
echo '<?php file_get_contents("php://input");' > stripe-webhook.php`)
	f.Write(t, "/srv/other/public/index.php", lockingPlugin)
	f.Run(t, "chmod 644 /srv/other/public/index.php; systemctl restart nginx")
	f.refundTwice(t, 1) // without oncegate, the second refund is lost
	wantFailure(t, f.Machine, "oncegate init --wordpress /srv/other", "STRIPE_WEBHOOK_SECRET is not set", "add the line STRIPE_WEBHOOK_SECRET=... to /etc/oncegate/env")
	f.Run(t, "echo STRIPE_WEBHOOK_SECRET="+harness.Secret+" >> /etc/oncegate/env")
	for _, app := range []struct{ kind, flags, target string }{
		{"wordpress", "", "/?wc-api=wc_stripe"},
		{"php", " --route stripe=/stripe-webhook.php", "/stripe-webhook.php"},
	} {
		f.Run(t, "oncegate init --mode enforce --apply --"+app.kind+" /srv/other"+app.flags)
		f.waitReload(t)
		wantTexts(t, f.Run(t, "oncegate send --count 2 --url 'http://other.example"+app.target+"'"), "fresh", "replay")
		if app.kind == "wordpress" {
			f.refundTwice(t, 2)
		}
		f.Run(t, "echo '# mine' >> /etc/oncegate/oncegate.yaml")
		wantTexts(t, f.Run(t, "oncegate init; oncegate undo"), "your edits are kept", "oncegate.yaml.saved")
	}
	f.Run(t, "rm /etc/nginx/sites-enabled/other; dpkg --purge oncegate; dpkg -i oncegate_*.deb")
}

// lockingPlugin acts like WooCommerce's Stripe plugin, which acknowledges and drops an event if
// another one has locked the order. The lock lasts until an event is dropped, or for five seconds.
const lockingPlugin = `<?php
http_response_code(isset($_GET['wc-api']) ? 200 : 404);
if (str_contains(file_get_contents('php://input'), 'charge.refunded')) {
    $log = fopen('/srv/other/refunds', 'a');
    fwrite($log, flock($log, LOCK_EX | LOCK_NB) ? "recorded\n" : "dropped\n");
    for ($i = 0; $i < 50 && count(file('/srv/other/refunds')) < 2; $i++) {
        usleep(100000);
    }
}`

// refundTwice sends two refunds for one order at the same time, and checks how many are recorded.
func (f *vpsFixture) refundTwice(t *testing.T, want int) {
	t.Helper()
	f.Run(t, ": > /srv/other/refunds")
	var senders sync.WaitGroup
	for range 2 {
		e := f.event()
		e.Body = []byte(`{"id":"` + e.ID + `","type":"charge.refunded","data":{"object":{"metadata":{"order_id":"7"}}}}`)
		senders.Go(func() {
			for range 5 { // Stripe retries a delivery that waited too long for its turn
				if f.sender.Send(t.Context(), "http://other.example/?wc-api=wc_stripe", e.Delivery()).OK() {
					return
				}
			}
		})
	}
	senders.Wait()
	if got := strings.Count(f.Run(t, "cat /srv/other/refunds"), "recorded"); got != want {
		t.Errorf("%d refunds were recorded, want %d", got, want)
	}
}

// panelDropsLine simulates a hosting panel that removes oncegate from the nginx site.
// oncegate periodically sends test requests to the site's public URL, and must notice that
// they no longer reach it.
func (f *vpsFixture) panelDropsLine(t *testing.T) {
	bypassed := func() bool {
		_, err := f.Try(t, `curl -s http://127.0.0.1:9180/metrics | grep '^oncegate_failing{kind="bypassed".* 1$'`)
		return err == nil
	}
	f.Run(t, "systemctl set-environment ONCEGATE_PROBE_INTERVAL=1s; systemctl restart oncegate; systemctl unset-environment ONCEGATE_PROBE_INTERVAL")
	testenv.Eventually(t, "probes reach oncegate", func() bool {
		_, err := f.Try(t, `grep -E '/stripe/webhook HTTP/1.1" 422' /var/log/nginx/access.log`)
		return err == nil
	})
	if bypassed() {
		t.Error("a bypass is reported while nginx sends webhooks to oncegate")
	}
	f.Run(t, "sed -i /oncegate/d "+shopSite+"; systemctl reload nginx")
	testenv.Eventually(t, "probes bypass oncegate", bypassed)
	f.waitNginx(t, false)
	wantFailure(t, f.Machine, "oncegate doctor --public https://shop.example", "https://shop.example/stripe/webhook", "http://shop.example/stripe/webhook", `status 400 from "nginx"`)
}

func (f *vpsFixture) checkUndoFailures(t *testing.T) {
	const files = " /etc/nginx/snippets/oncegate.conf /etc/php/*/fpm/pool.d/www.conf"
	f.Run(t, "sed -i 's/size 25m/size 77m/; s/60s ; set/77s ; set/'"+files)
	wantFailure(t, f.Machine, "oncegate undo", "+    client_max_body_size 77m;", "+request_terminate_timeout = 77s", "--force")
	f.Run(t, "sed -i 's/size 77m/size 25m/; s/77s ; set/60s ; set/'"+files)
	wantFailure(t, f.Machine, "echo nonsense = on > "+wrongPool+"; oncegate undo", "php-fpm", "all changes were rolled back")
	f.Run(t, "rm "+wrongPool)
	wantFailure(t, f.Machine, "dpkg --purge oncegate", "run: oncegate undo")
}
