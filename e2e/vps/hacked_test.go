package vps_test

import (
	"slices"
	"strings"
	"testing"

	"oncegate/e2e/harness"
)

// intruder is PHP code that an attacker has planted. It records the user and groups that run it.
const intruder = `<?php file_put_contents('/srv/ran', exec('echo $(id -un):$(id -Gn)')."\n", FILE_APPEND); return [];`

// wantIntruder runs script, and checks that the intruder ran only as user:groups, or not at all if
// want is empty. It returns the script's output.
func (f *vpsFixture) wantIntruder(t *testing.T, script, want string) string {
	t.Helper()
	f.Run(t, "install -m 666 /dev/null /srv/ran")
	out, _ := f.Try(t, script) // a command may report problems with the hacked site
	runs := slices.Compact(slices.Sorted(strings.Lines(f.Run(t, "cat /srv/ran"))))
	if got := strings.TrimSpace(strings.Join(runs, "")); got != want {
		t.Errorf("%s\nran the attacker's code as %q, want %q; it printed:\n%s", script, got, want, out)
	}
	return out
}

// addPool starts a PHP-FPM pool for a user, and returns an nginx server block that uses it.
func (f *vpsFixture) addPool(t *testing.T, user, host, dir string) string {
	f.Run(t, `cd /etc/php/*/fpm/pool.d
sed -E 's/^\[www\]/[`+user+`]/; s/^(user|group) = .*/\1 = `+user+`/; s,^listen = .*,listen = /run/php/$pool.sock,' www.conf > `+user+`.conf
systemctl restart 'php*-fpm.service'`)
	return strings.Replace(forgeSite(host, "listen 80;", dir), "php-fpm.sock", user+".sock", 1)
}

// tryHackedSites lets a site's user try to make root run code as somebody else.
func tryHackedSites(t *testing.T, f *vpsFixture) {
	f.Write(t, "/srv/intruder.php", intruder)
	f.Run(t, `chmod 644 /srv/intruder.php
useradd --create-home --groups sudo ubuntu; useradd --create-home tenant; chmod 755 /home/ubuntu /home/tenant
echo '127.0.0.1 blog.example tenant.example' >> /etc/hosts`)
	t.Run("a cache in another user's app", f.hackCache)
	t.Run("a link in place of the folder", f.hackFolder)
	t.Run("a link to another site", f.hackServerBlock)
	t.Run("a link to another site's secrets", f.hackSecrets)
	f.Run(t, "oncegate init --laravel /home/forge/shop --mode enforce --agent off --apply")
	f.waitNginx(t, true)
	t.Run("a planted configuration", f.hackConfig)
	t.Run("a store in the app's variables", f.hackStore)
	t.Run("files in place of the followed ones", f.hackFollowedFiles)
	if *wholeSecrets {
		t.Run("links to another site's followed secrets", f.hackFollowedLinks)
	}
	t.Run("replacing the admin token", f.replaceToken)
}

func (f *vpsFixture) hackCache(t *testing.T) {
	const php, setUp = "www-data:www-data forge", "oncegate init --laravel /home/forge/shop"
	startChannel(t, f.Machine)
	f.Run(t, `usermod --append --groups sudo forge
runuser -u www-data -- cp /srv/intruder.php /home/forge/shop/bootstrap/cache/packages.php`)
	f.wantIntruder(t, "curl https://shop.example", php)
	wantTexts(t, f.wantIntruder(t, setUp, php), `+    path: "/stripe/webhook"`)
	f.wantIntruder(t, setUp+" --apply --notify "+channelURL, php)

	// Stop PHP-FPM, so that no probe makes it run the intruder.
	f.Run(t, `systemctl stop 'php*-fpm.service'; systemctl is-active oncegate-attention.timer
echo 'scopes: {jobs: {app_limit: 5m}}' >> /etc/oncegate/oncegate.yaml
echo "<?php require_once 'bootstrap/autoload.php';" | install -D /dev/fd/0 /home/forge/shop/vendor/autoload.php`)
	f.wantIntruder(t, "systemctl start oncegate-attention", "")
	f.wantIntruder(t, "oncegate status", "")
	f.wantIntruder(t, "oncegate doctor --skip-public", "")
	const doctor = "oncegate doctor --skip-public --laravel /home/forge/shop"
	wantTexts(t, f.wantIntruder(t, doctor, ""), "--run-as")
	f.wantIntruder(t, doctor+" --run-as www-data", php)
	f.wantIntruder(t, "oncegate undo", "")
	f.Run(t, `rm /home/forge/shop/bootstrap/cache/packages.php; systemctl start "$(basename /lib/systemd/system/php*-fpm.service)"`)
}

func (f *vpsFixture) hackFolder(t *testing.T) {
	const php = "tenant:tenant"
	site := f.addPool(t, "tenant", "blog.example", "/home/tenant/blog")
	f.Write(t, "/etc/nginx/sites-enabled/blog", strings.Replace(site, "/public;", ";", 1))
	f.Run(t, `systemctl restart nginx; cd /home/tenant
runuser -u tenant -- sh -ec 'install -D /srv/intruder.php real/wp/wp-load.php; ln -s real blog'`)
	f.wantIntruder(t, "curl http://blog.example/wp/wp-load.php", php)

	// This wrapper delays PHP's start until the attacker has switched the link back.
	f.Run(t, `mkfifo -m 666 /srv/starting /srv/switched; php=$(basename /usr/bin/php?.?)
printf '#!/bin/sh\necho > /srv/starting; cat /srv/switched; exec /usr/bin/php "$@"' | install -D /dev/fd/0 /srv/slow/$php
runuser -u tenant -- ln -sfn /home/ubuntu /home/tenant/blog
systemd-run --uid tenant sh -c 'while cat /srv/starting; do ln -sfn real /home/tenant/blog; echo > /srv/switched; done'`)
	f.wantIntruder(t, "PATH=/srv/slow:$PATH oncegate init --wordpress /home/tenant/blog", php)
}

func (f *vpsFixture) hackServerBlock(t *testing.T) {
	const php = "tenant:tenant"
	f.Write(t, "/etc/nginx/sites-enabled/tenant", f.addPool(t, "tenant", "tenant.example", "/srv/tenant"))
	f.Run(t, `systemctl restart nginx; cp -r /home/forge/staging /srv/tenant; cd /srv/tenant
chown -R root:tenant .; chmod -R g+w .
runuser -u tenant -- sh -ec 'cp /srv/intruder.php bootstrap/cache/packages.php
ln -s /home/forge/shop/public web; echo APP_URL=https://shop.example >> .env'`)
	f.wantIntruder(t, "curl http://tenant.example", php)
	wantTexts(t, f.wantIntruder(t, "oncegate init --laravel /srv/tenant", php), "tenant.example will have these routes")
}

func (f *vpsFixture) hackSecrets(t *testing.T) {
	f.Run(t, "runuser -u tenant -- ln -sf /home/forge/shop/.env /srv/tenant/.env")
	wantFailure(t, f.Machine, "oncegate init --laravel /srv/tenant --route stripe=/stripe/webhook",
		"as tenant: permission denied", "STRIPE_WEBHOOK_SECRET is not set")
}

func (f *vpsFixture) hackConfig(t *testing.T) {
	const inApp = "cd /home/tenant; "
	f.Run(t, inApp+`runuser -u tenant -- tee oncegate.yaml <<< '{upstream: "http://127.0.0.1:1", routes: {a: {path: /a, run: turns}}}'`)
	for _, command := range []string{"status", "status --notify", "doctor", "events list", "dashboard", "send", "check", "inject --image a </dev/null"} {
		wantFailure(t, f.Machine, inApp+"oncegate "+command, "belongs to another user", "--config")
	}
	wantFailure(t, f.Machine, inApp+"runuser -u forge -- oncegate check", "belongs to another user")
	f.Run(t, inApp+`runuser -u tenant -- oncegate check
oncegate check --config oncegate.yaml
oncegate events list --site shop.example
oncegate init --apply
cd /home/forge/shop; oncegate events list`)
}

func (f *vpsFixture) hackStore(t *testing.T) {
	f.Run(t, `cp -a /etc/oncegate/{env,oncegate.yaml} /home/forge/shop/.env /srv
runuser -u forge -- tee -a /home/forge/shop/.env <<< DB_URL=mysql://root@127.0.0.1:1/a
echo 'store: laravel' >> /etc/oncegate/oncegate.yaml`)
	defer f.Run(t, "mv /srv/{env,oncegate.yaml} /etc/oncegate; mv /srv/.env /home/forge/shop; oncegate init --apply")
	wantFailure(t, f.Machine, "oncegate events list", "/etc/oncegate/env sets no database")

	f.Run(t, "ln -sf /home/forge/shop/.env /etc/oncegate/env")
	wantFailure(t, f.Machine, "oncegate events list", "belongs to another user")
	wantFailure(t, f.Machine, "systemctl reload oncegate")

	f.Run(t, "cp -a --remove-destination /srv/env /etc/oncegate")
	wantFailure(t, f.Machine, "systemctl restart oncegate")
}

// hackFollowedFiles gives the root process that follows the shop's secrets all kinds of files to read.
func (f *vpsFixture) hackFollowedFiles(t *testing.T) {
	const (
		stolen  = "whsec_that_only_root_may_read"
		planted = "whsec_that_the_site_has_chosen"
		cache   = "/home/forge/shop/bootstrap/cache/config.php"
		pid     = "systemctl show -P MainPID oncegate-secrets"
	)
	f.Run(t, "cp -a "+shopEnv+" /srv/shop.env; echo STRIPE_WEBHOOK_SECRET="+stolen+" | install -m 600 /dev/fd/0 /srv/root.env")
	restore := "cp -a --remove-destination /srv/shop.env " + shopEnv
	defer f.Run(t, restore+"; rm -f "+cache)
	before := f.Run(t, pid)
	cases := []struct{ script, want string }{
		{"ln -sf /srv/root.env .env", "as www-data: permission denied"},
		{"ln -sf /dev/zero .env", "not a regular file"},
		{"rm .env; truncate -s 1T .env", "reading " + shopEnv},
		{"rm .env; mkfifo .env", "not a regular file"},
		{"rm .env; echo STRIPE_WEBHOOK_SECRET=whsec_short > .env", "too short"},
	}
	if !*wholeSecrets {
		cases = cases[:1] // the tests of install/setup try such files too, but not as another user
	}
	for _, c := range cases {
		f.Run(t, "cd /home/forge/shop; runuser -u forge -- sh -ec 'umask 022; "+c.script+"'")
		f.waitStatus(t, "", c.want)
		f.Run(t, "grep -x "+harness.Secret+" /etc/oncegate/STRIPE_WEBHOOK_SECRET.secret")
	}
	f.Run(t, restore) // .env may still be a link

	// The cached configuration is searched, and never run.
	f.wantIntruder(t, `systemctl stop 'php*-fpm.service'; install -m 666 /dev/null /srv/ran
runuser -u www-data -- cp /srv/intruder.php `+cache+`
echo STRIPE_WEBHOOK_SECRET=`+planted+` > `+shopEnv+`
timeout 60 sh -c 'until grep -q `+planted+` /etc/oncegate/STRIPE_WEBHOOK_SECRET.secret; do sleep 0.2; done'
rm `+cache+`; systemctl start "$(basename /lib/systemd/system/php*-fpm.service)"`, "")
	f.Run(t, "grep -x "+planted+" /etc/oncegate/STRIPE_WEBHOOK_SECRET.secret")

	if now := f.Run(t, pid); now != before {
		t.Errorf("the process changed from %s to %s, want it to survive", before, now)
	}
	wantFailure(t, f.Machine, "journalctl | grep -e "+stolen+" -e "+planted+" -e "+harness.Secret+" -e whsec_short")
	for _, file := range []string{"/run/oncegate-secrets/status", "/run/oncegate-secrets/service/followed.secret"} {
		retryUntilSuccess(t, f.Machine, "test -e "+file)
		wantFailure(t, f.Machine, "runuser -u forge -- cat "+file, "Permission denied")
	}
	for _, file := range []string{"/etc/x", "/run/x", "/home/forge/x", "/var/lib/oncegate/x"} {
		wantFailure(t, f.Machine, "nsenter --target $("+pid+") --mount -- touch "+file, "Read-only file system")
	}
}

// hackFollowedLinks lets a site's user replace .env, and then the whole app, with links to the shop.
func (f *vpsFixture) hackFollowedLinks(t *testing.T) {
	const own = "whsec_of_the_tenants_own_blog"
	f.Run(t, `cd /home/tenant
runuser -u tenant -- sh -ec 'rm -r real/wp; ln -sfn real blog; echo STRIPE_WEBHOOK_SECRET=`+own+` > real/.env; chmod 600 real/.env; touch real/hook.php'
oncegate init --php /home/tenant/blog --route stripe=/hook.php --apply || true
systemctl is-active oncegate-secrets@blog.example`)
	defer f.Run(t, "oncegate undo --site blog.example")
	for _, script := range []string{"ln -sf " + shopEnv + " real/.env", "ln -sfn /home/forge/shop blog"} {
		f.Run(t, "cd /home/tenant; runuser -u tenant -- "+script+"; systemctl restart oncegate-secrets@blog.example")
		f.waitStatus(t, "--site blog.example", "as tenant: permission denied")
		f.Run(t, "grep -x "+own+" /etc/oncegate/sites/blog.example/STRIPE_WEBHOOK_SECRET.secret")
	}
	f.Run(t, "runuser -u tenant -- ln -sfn real /home/tenant/blog")
}

func (f *vpsFixture) replaceToken(t *testing.T) {
	const query = "oncegate events list --admin http://127.0.0.1:9181"
	f.Run(t, "cp /var/lib/oncegate/admin.token stolen; "+query+" --token-file stolen")
	f.Run(t, readGuide(t, "../../SECURITY.md#local-users")[0].script)
	retryUntilSuccess(t, f.Machine, query)
	wantFailure(t, f.Machine, query+" --token-file stolen", "token")
}
