package vps_test

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// prepareFailures is a script that makes the shop's handler return 500 after its database writes
// if the file storage/fail exists. The script also gives the shop its own auto_prepend_file, and
// makes OPcache ignore changed files, as in production.
const prepareFailures = `
sed -i 's|usleep(.*|abort_if(@unlink(storage_path("fail")), 500);|' /home/forge/shop/app/Http/Controllers/StripeWebhookController.php
echo '<?php header("X-Monitor: on");' > /home/forge/monitor.php
for dir in /etc/php/*/{fpm,apache2}/conf.d; do
	printf '%s\n' auto_prepend_file=/home/forge/monitor.php opcache.validate_timestamps=0 opcache.file_update_protection=0 > $dir/50-shop.ini
done
systemctl restart 'php*-fpm.service'
`

const (
	phpSnapshot   = `find /etc/php /etc/apache2 -type f -exec md5sum {} + | sort`
	initShop      = "oncegate init --laravel /home/forge/shop --mode enforce --apply"
	prepareModPHP = prepareApache + `cp nginx-to-apache.conf ` + shopSite + `
echo Listen 127.0.0.1:8080 > /etc/apache2/ports.conf
a2dismod -q mpm_event; a2enmod -q mpm_prefork $php
systemctl restart nginx apache2`
)

// tryAgent loads and removes the PHP agent on each kind of server that init supports.
func tryAgent(t *testing.T, dist string) {
	add := func(name, prepare string, test func(*vpsFixture, *testing.T)) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newVPSShop(t)
			upload(t, f.Machine, dist, "*.deb")
			upload(t, f.Machine, "testdata/hosts", "*")
			f.Run(t, "dpkg -i oncegate_*.deb"+prepareFailures+prepare)
			before := f.Run(t, phpSnapshot)
			f.failOnce(t, "", 2) // without oncegate, the retry makes a second payment
			test(f, t)

			f.Run(t, "oncegate undo; dpkg --purge oncegate; test ! -e /usr/share/oncegate -a ! -e /etc/oncegate")
			f.waitNginx(t, false)
			f.checkPage(t)
			f.deliverTwice(t, "", "", 2)
			if f.Run(t, phpSnapshot) != before {
				t.Error("the configuration of PHP or Apache was not restored")
			}
		})
	}
	add("second site with releases", "", (*vpsFixture).agentOnSecondSite)
	add("transactions", "", (*vpsFixture).agentWithTransactions)
	add("enforced by hand on Ploi", preparePloi, func(f *vpsFixture, t *testing.T) {
		f.agentAfterEnforcingByHand(t)
		f.deployLikePloi(t)
	})
	add("mod_php", prepareModPHP, (*vpsFixture).agentWithInit)
	add("mod_php by hand", prepareModPHP, (*vpsFixture).agentByHand)
	for _, layout := range hostLayouts {
		if layout.guide == "" {
			add(layout.name, layout.prepare, (*vpsFixture).agentWithInit)
		}
	}
}

// failOnce delivers an event whose first run fails after its writes, and then delivers it again.
func (f *vpsFixture) failOnce(t *testing.T, wantRetry string, wantPayments int) {
	t.Helper()
	f.checkPage(t)
	f.Run(t, "touch /home/forge/shop/storage/fail")
	e := f.event()
	first, retry := f.deliver(t, e), f.deliver(t, e)
	if got := f.payments(t, "shop", e.ID); first.OK() || retry.Result() != wantRetry || got != wantPayments {
		t.Errorf("got %v, then %v, and %d payments; want a failure, %q and %d", first, retry, got, wantRetry, wantPayments)
	}
}

// checkTracking checks that an event which fails after its writes is held, and that others run.
func (f *vpsFixture) checkTracking(t *testing.T) {
	t.Helper()
	f.failOnce(t, "held", 1)
	f.deliverTwice(t, "fresh", "replay", 1)
}

// moveShopToPostgres is a script that starts PostgreSQL on the machine, and makes the shop use it.
const moveShopToPostgres = `
cd /home/forge/shop
bin=$(ls -dv /usr/lib/postgresql/*/bin | tail -1)
runuser -u www-data -- $bin/initdb --no-sync --no-locale --auth trust --username postgres storage/db
runuser -u www-data -- $bin/pg_ctl start --pgdata storage/db --log storage/db.log --options '-F -k /tmp'
sed -i '/DB_/d' .env
printf '%s\n' DB_CONNECTION=pgsql DB_DATABASE=postgres DB_USERNAME=postgres >> .env
runuser -u www-data -- php artisan migrate --force`

// agentWithTransactions checks that the inbox runs an event again after it was rolled back.
func (f *vpsFixture) agentWithTransactions(t *testing.T) {
	wantFailure(t, f.Machine, initShop+" --agent transaction", "not safe if the app uses SQLite", "all changes were rolled back")
	f.checkPage(t)

	f.Run(t, "cp /home/forge/shop/.env /root/sqlite.env"+moveShopToPostgres)
	f.Run(t, initShop+" --agent transaction; touch /home/forge/shop/storage/fail")
	f.waitNginx(t, true)
	e := f.event()
	harness.WantSuccess(t, f.deliver(t, e), "accepted")
	f.Run(t, "oncegate inbox drain stripe --reason test; test ! -e /home/forge/shop/storage/fail")
	if got := f.Run(t, "psql -h 127.0.0.1 -U postgres -Atc 'SELECT event FROM payments'"); strings.TrimSpace(got) != e.ID {
		t.Errorf("the payments are for %q, want one for %s", got, e.ID)
	}
	f.Run(t, "cp /root/sqlite.env /home/forge/shop/.env")
}

// checkPage checks that the shop's home page works and runs the shop's own prepend file. It waits
// for PHP to finish a reload, but does not accept a 500 in the meantime.
func (f *vpsFixture) checkPage(t *testing.T) {
	t.Helper()
	var page string
	testenv.Eventually(t, "PHP responds", func() bool {
		page = f.Run(t, "curl -si --http1.1 https://shop.example/")
		return !strings.HasPrefix(page, "HTTP/1.1 502") && !strings.HasPrefix(page, "HTTP/1.1 503")
	})
	wantTexts(t, page, "200 OK", "X-Monitor: on")
}

// setupCommands returns the shell commands under one heading of the agent's reference.
func setupCommands(t *testing.T, heading string) string {
	t.Helper()
	guide, err := os.ReadFile("../../docs/reference/agent.md")
	_, section, ok := strings.Cut(string(guide), "\n### "+heading+"\n")
	if !ok {
		t.Fatalf("the guide has no section %q (read error: %v)", heading, err)
	}
	section, _, _ = strings.Cut(section, "\n##")
	var script strings.Builder
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(section, -1) {
		script.WriteString(block[1])
	}
	return script.String()
}

func (f *vpsFixture) agentWithInit(t *testing.T) {
	// Change the installed agent, to see whether PHP still runs that version after an upgrade.
	f.Run(t, `echo 'header("X-Agent: old");' | sed -i '1r /dev/fd/0' /usr/share/oncegate/agent.php; `+initShop)
	wantTexts(t, f.Run(t, setupCommands(t, "With init")), "the agent is loaded and its table exists")
	f.checkTracking(t)

	const forgedTicket = "curl -si --http1.1 -H 'Oncegate-Ticket: forged' https://shop.example/"
	wantTexts(t, f.Run(t, forgedTicket), "X-Agent: old")
	f.Run(t, "dpkg -i oncegate_*.deb")
	testenv.Eventually(t, "PHP runs the new agent", func() bool {
		out := f.Run(t, forgedTicket)
		return strings.Contains(out, "bad_ticket") && !strings.Contains(out, "X-Agent")
	})
	f.waitNginx(t, true)
	f.checkTracking(t)
	wantFailure(t, f.Machine, "dpkg --remove oncegate", "oncegate undo")
}

// agentAfterEnforcingByHand edits the mode in the file, and follows the advice of status. At first,
// an open_basedir keeps init from loading the agent.
func (f *vpsFixture) agentAfterEnforcingByHand(t *testing.T) {
	const advice = "oncegate init --site shop.example --apply"
	wantTexts(t, f.Run(t, `oncegate init --laravel /home/forge/shop --apply >/dev/null
sed -i 's/^mode: observe/mode: enforce/' /etc/oncegate/oncegate.yaml
systemctl reload oncegate
oncegate status`), "enforced without the PHP agent", advice)

	f.Run(t, "sed -i '$a php_admin_value[open_basedir] = /home/forge:/usr/share/php:/tmp' /etc/php/*/fpm/pool.d/www.conf; "+advice)
	wantTexts(t, f.Run(t, "oncegate status"), "init could not load the agent: open_basedir in /etc/php/", advice)

	f.Run(t, "sed -i '$d' /etc/php/*/fpm/pool.d/www.conf; "+advice)
	if status := f.Run(t, "oncegate status"); strings.Contains(status, "without the PHP agent") {
		t.Errorf("status still warns after the agent was loaded:\n%s", status)
	}
	f.waitNginx(t, true)
	f.checkTracking(t)
}

// preparePloi is a script that gives the shop the layout of Ploi's zero-downtime deployments. The
// releases share their storage, and nginx passes a release's own path to PHP.
const preparePloi = `
cd /home/forge
mkdir -p shop-deploy/shop
mv shop/storage shop-deploy
ln -s /home/forge/shop-deploy/storage shop
mv shop shop-deploy/shop/04012027_090000
ln -s /home/forge/shop-deploy/shop/04012027_090000 shop
sed -i 's/$document_root/$realpath_root/' /etc/nginx/fastcgi.conf
systemctl restart nginx 'php*-fpm.service'`

// deployLikePloi checks that the agent tracks webhooks after a deployment. It then deploys to a
// folder that init could not foresee, and checks that status names the cause of the failures.
func (f *vpsFixture) deployLikePloi(t *testing.T) {
	deploy := func(release string) {
		f.Run(t, "cd /home/forge; cp -a shop/. "+release+"; ln -sfn $PWD/"+release+" shop")
	}
	deploy("shop-deploy/shop/04012027_100000")
	f.checkTracking(t)

	deploy("shop-2027-01-05")
	if got := f.deliver(t, f.event()); got.OK() {
		t.Errorf("control failed: a release without the agent returned %v", got)
	}
	wantFailure(t, f.Machine, "oncegate status", "agent is not loaded for the current release (/home/forge/shop-2027-01-05/public)")
}

func (f *vpsFixture) agentByHand(t *testing.T) {
	byHand := strings.ReplaceAll(setupCommands(t, "By hand"), "/etc/php/8.2/apache2", "$(echo /etc/php/*/apache2)")
	f.Run(t, initShop+" --agent off\n"+byHand+`
printf '%s\n' '    agent: track' 'agent_key_file: /etc/oncegate/agent.key' >> /etc/oncegate/oncegate.yaml
systemctl restart oncegate`)
	retryUntilSuccess(t, f.Machine, "oncegate doctor")
	f.checkTracking(t)
	wantFailure(t, f.Machine, "oncegate undo; dpkg --remove oncegate", "PHP still loads oncegate's agent", "zz-oncegate.ini")
	f.checkPage(t)
	f.Run(t, "rm /etc/php/*/apache2/conf.d/zz-oncegate.ini; systemctl reload apache2")
}

// agentOnSecondSite loads the agent for one of two sites that share a PHP-FPM pool. At first,
// both have an open_basedir that excludes the agent. The shop's folder is a symbolic link to its
// current release, and nginx passes the resolved path to PHP.
func (f *vpsFixture) agentOnSecondSite(t *testing.T) {
	f.Run(t, `cd /home/forge
mkdir releases; mv shop releases/1; ln -s releases/1 shop
sed -i 's/$document_root/$realpath_root/' /etc/nginx/fastcgi.conf
echo open_basedir=/home/forge:/usr/share/php:/tmp | tee {shop,staging}/public/.user.ini
systemctl restart nginx 'php*-fpm.service'
oncegate init --laravel staging --apply`)
	const paths = ":/usr/share/oncegate:/etc/oncegate/sites/shop.example/prepend.php:/etc/oncegate/sites/shop.example/agent.secret"
	wantFailure(t, f.Machine, initShop+" --agent track", "append "+paths)
	f.Run(t, "sed -i 's|$|"+paths+"|' /home/forge/shop/public/.user.ini")

	// If the agent cannot create its table, init must roll back.
	const database = " /home/forge/shop/storage/shop.sqlite; "
	wantFailure(t, f.Machine, "chmod u-w"+database+initShop+" --agent track", "cannot use the agent", "all changes were rolled back")
	f.checkPage(t)

	// If the agent is only the default, init continues without it, and tries again next time.
	out := f.Run(t, initShop)
	wantTexts(t, out, "init does not load the agent")
	if strings.Contains(out, "Nothing needs attention") {
		t.Errorf("the headline hides that the agent is missing:\n%s", out)
	}
	wantTexts(t, f.Run(t, "oncegate status --site shop.example"), "init could not load the agent")
	f.Run(t, "chmod u+w"+database)
	f.waitNginx(t, true)
	f.failOnce(t, "fresh", 2)

	f.Run(t, initShop)
	f.waitNginx(t, true)
	f.checkTracking(t)
	f.Run(t, "curl -fsS http://staging.shop.example/")
	wantFailure(t, f.Machine, "runuser -u nobody cat /etc/oncegate/sites/shop.example/agent.secret", "Permission denied")

	// After a failed undo has restored the agent's key, PHP must still be able to read the key.
	wantFailure(t, f.Machine, "echo invalid > /etc/nginx/conf.d/typo.conf; oncegate undo --site shop.example", "all changes were rolled back")
	f.Run(t, "rm /etc/nginx/conf.d/typo.conf")
	f.checkTracking(t)

	// The agent must still be loaded after the shop deploys a new release.
	f.Run(t, "cd /home/forge; cp -a releases/1 releases/2; rm -r releases/2/storage; ln -s ../1/storage releases/2; ln -sfn releases/2 shop")
	f.checkTracking(t)

	// Pages keep working even if the package's files disappear.
	f.Run(t, "rm -r /usr/share/oncegate; systemctl restart 'php*-fpm.service'")
	f.checkPage(t)
	f.Run(t, "oncegate undo --site staging.shop.example")
}
