package vps_test

import (
	"crypto/rand"
	"flag"
	"net/http"
	"runtime"
	"testing"

	"github.com/stripe/stripe-go/v87/webhook"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

var wholeSecrets = flag.Bool("secrets.whole", false, "rotate Stripe's secret in .env on two Laravel sites, with and without config:cache, and try more hacked files")

// A rotatingSite is one of the fixture's Laravel shops, and the secrets that it has had.
type rotatingSite struct {
	*vpsFixture
	name, url string
	instance  string // the suffix of its systemd units
	old, next string
}

// TestSecretsAreFollowed rotates Stripe's secret in .env, without any of oncegate's commands.
func TestSecretsAreFollowed(t *testing.T) {
	if !*wholeSecrets {
		t.Skip("run with -secrets.whole, or with: make long SUITE=secrets")
	}
	release := dist(t, "../..", "1.0.0", []string{"SYSTEMS=linux", "ARCHES=" + runtime.GOARCH, "IMAGES=no", "SIGNING_KEY="})
	t.Run("rotations", func(t *testing.T) {
		t.Parallel()
		followSecrets(t, release)
	})
	t.Run("keys", func(t *testing.T) {
		t.Parallel()
		followKeys(t, release)
	})
	t.Run("hacked sites", func(t *testing.T) {
		t.Parallel()
		f := newVPSShop(t)
		upload(t, f.Machine, release, "*.deb")
		f.Run(t, "dpkg -i oncegate_*.deb")
		tryHackedSites(t, f)
	})
}

func followSecrets(t *testing.T, release string) {
	f := newVPSShop(t)
	upload(t, f.Machine, release, "*.deb")
	// The shops lack config:cache, and OPcache would keep an old cache for two more seconds.
	f.Run(t, `dpkg -i oncegate_*.deb
sed -i '/DownCommand/{p; s/Down/ConfigCache/p; s/Cache/Clear/}' /home/forge/*/app/Console/Kernel.php
for conf in /etc/php/*/fpm/conf.d; do echo opcache.revalidate_freq=0 > $conf/99-revalidate.ini; done
systemctl restart 'php*-fpm.service'
oncegate init --laravel /home/forge/shop --app-limit 60s --mode enforce --apply
oncegate init --laravel /home/forge/staging --mode enforce --apply`)
	f.waitNginx(t, true)
	sites := []*rotatingSite{
		{vpsFixture: f, name: "shop", url: "https://shop.example", next: harness.Secret},
		{vpsFixture: f, name: "staging", url: "http://staging.shop.example", instance: "@staging.shop.example", next: harness.Secret},
	}
	for _, s := range sites {
		t.Run(s.name+" without config:cache", s.rotateUncached)
		t.Run(s.name+" with config:cache", s.rotateCached)
	}
	t.Run("a rollback", func(t *testing.T) { sites[0].rollBack(t, "true") })
	t.Run("a rollback after init", func(t *testing.T) { sites[0].rollBack(t, "oncegate init --site shop.example --apply") })
	t.Run("a secret in the pool or nginx", sites[0].shareSecretWithServer)
	t.Run("a crash", sites[0].rotateAfterCrashes)
	t.Run("an upgrade of the package", func(t *testing.T) {
		f.Run(t, `pids() { systemctl show -P MainPID oncegate-secrets oncegate-secrets@staging.shop.example | grep .; }
old=$(pids); dpkg -i oncegate_*.deb; ! pids | grep -Fx "$old"`)
		for _, s := range sites {
			s.rotateUncached(t)
		}
	})
	t.Run("the journal has no secret", func(t *testing.T) { wantFailure(t, f.Machine, "journalctl | grep whsec_") })
	t.Run("undo during a rotation", func(t *testing.T) {
		sites[0].artisan(t, "config:cache")
		sites[0].changeEnv(t)
		retryUntilSuccess(t, f.Machine, "test -e /etc/oncegate/followed.secret")
		f.Run(t, "oncegate undo --site shop.example; oncegate undo --site staging.shop.example")
		// The package's env file has "whsec_..." in a comment.
		if left := f.Run(t, "grep -rs 'whsec_[^.]' /etc/oncegate /run/oncegate-secrets* || true; pgrep -ax oncegate || true"); left != "" {
			t.Errorf("undo left these secrets or processes:\n%s", left)
		}
	})
}

func (s *rotatingSite) rotateUncached(t *testing.T) {
	pid := "systemctl show -P MainPID oncegate" + s.instance
	before := s.Run(t, pid)
	done := s.event()
	s.wantResult(t, done, s.next, "fresh")

	s.changeEnv(t)
	s.waitForResult(t, done, s.next, "replay")
	s.wantOnlyNext(t)
	if now := s.Run(t, pid); now != before {
		t.Errorf("oncegate's process changed from %s to %s, want no restart", before, now)
	}
	s.restartAlone(t, func() { s.wantOnlyNext(t) })
}

func (s *rotatingSite) rotateCached(t *testing.T) {
	s.artisan(t, "config:cache")
	defer s.artisan(t, "config:clear")
	done := s.event()
	s.wantResult(t, done, s.next, "fresh")

	// The app still verifies with the old secret.
	s.changeEnv(t)
	s.waitForResult(t, done, s.next, "replay")
	wantBoth := func() {
		s.wantResult(t, done, s.next, "replay")
		s.wantRunsOnce(t, s.old)
	}
	wantBoth()
	s.restartAlone(t, wantBoth)
	s.Run(t, "oncegate init --laravel /home/forge/"+s.name+" --apply")
	wantBoth()

	s.artisan(t, "config:cache")
	s.waitForResult(t, done, s.old, "unverified")
	s.wantOnlyNext(t)
	s.restartAlone(t, func() { s.wantOnlyNext(t) })
}

// rollBack deploys a wrong secret with config:cache, runs a command, and then restores the earlier release's cache.
func (s *rotatingSite) rollBack(t *testing.T, command string) {
	cache := "/home/forge/" + s.name + "/bootstrap/cache/config.php"
	s.artisan(t, "config:cache")
	s.Run(t, "cp "+cache+" /root/earlier.php")
	done := s.event()
	s.wantResult(t, done, s.next, "fresh")

	s.changeEnv(t)
	s.artisan(t, "config:cache")
	s.waitForResult(t, done, s.old, "unverified")
	s.Run(t, command)

	// A real release has its own path. Here, OPcache could miss a change within one second.
	s.Run(t, "cp /root/earlier.php "+cache+"; systemctl restart 'php*-fpm.service'")
	s.waitForResult(t, done, s.old, "replay")
	s.wantRunsOnce(t, s.old)

	s.artisan(t, "config:clear")
	s.waitForResult(t, done, s.old, "unverified")
}

// shareSecretWithServer tries the setups in which .env has the app's secret, although PHP-FPM or nginx
// sets the variable too.
func (s *rotatingSite) shareSecretWithServer(t *testing.T) {
	const initSite, leftover = "oncegate init --site shop.example --apply", "whsec_that_is_left_over"
	inPool := func(line string) {
		s.Run(t, "for pool in /etc/php/*/fpm/pool.d/www.conf; do sed -i /STRIPE_/d $pool; echo '"+line+"' >> $pool; done; systemctl restart 'php*-fpm.service'")
	}
	done := s.event()
	s.wantResult(t, done, s.next, "fresh")

	// A rotation changes both places.
	inPool("env[STRIPE_WEBHOOK_SECRET] = " + s.next)
	wantTexts(t, s.Run(t, initSite), "STRIPE_WEBHOOK_SECRET is copied to")
	s.changeEnv(t)
	inPool("env[STRIPE_WEBHOOK_SECRET] = " + s.next)
	s.waitForResult(t, done, s.next, "replay")
	s.wantOnlyNext(t)

	// The configuration is cached after init, by a command that does not see the pool's variables.
	inPool("env[STRIPE_WEBHOOK_SECRET] = " + leftover)
	wantTexts(t, s.Run(t, initSite), "www.conf", "the different value")
	s.artisan(t, "config:cache")
	s.wantRunsOnce(t, s.next)
	s.artisan(t, "config:clear")
	inPool("")

	// nginx ignores the server block's fastcgi_param, because the location has its own.
	s.Run(t, "sed -i '/include.*oncegate/a fastcgi_param STRIPE_WEBHOOK_SECRET "+leftover+";' "+shopSite)
	wantTexts(t, s.Run(t, initSite), "the different value")
	s.waitReload(t)
	s.wantRunsOnce(t, s.next)
	s.Run(t, "sed -i /STRIPE_/d "+shopSite+"; "+initSite)
}

// rotateAfterCrashes kills each of the two services, and rotates the secret once it is back.
func (s *rotatingSite) rotateAfterCrashes(t *testing.T) {
	done := s.event()
	s.wantResult(t, done, s.next, "fresh")
	for _, unit := range []string{"oncegate-secrets", "oncegate"} {
		s.Run(t, "systemctl kill --signal KILL "+unit)
		s.changeEnv(t)
		s.waitForResult(t, done, s.next, "replay")
		s.wantOnlyNext(t)
	}
}

// restartAlone restarts oncegate, and calls check before anything can follow the secrets again.
func (s *rotatingSite) restartAlone(t *testing.T, check func()) {
	t.Helper()
	follower := "oncegate-secrets" + s.instance + ".service"
	s.Run(t, "systemctl mask --runtime --now "+follower+"; systemctl restart oncegate"+s.instance)
	defer s.Run(t, "systemctl unmask --runtime "+follower+"; systemctl start "+follower)
	s.waitStatus(t, "", follower+" has stopped")
	check()
}

func (s *rotatingSite) changeEnv(t *testing.T) {
	s.old = s.next
	s.next = "whsec_" + rand.Text()
	s.Run(t, "runuser -u forge -- sed -i 's/^STRIPE_WEBHOOK_SECRET=.*/STRIPE_WEBHOOK_SECRET="+s.next+"/' /home/forge/"+s.name+"/.env")
}

func (s *rotatingSite) artisan(t *testing.T, command string) {
	s.Run(t, "cd /home/forge/"+s.name+"; runuser -u www-data -- php artisan "+command)
}

func (s *rotatingSite) send(t *testing.T, e harness.Event, secret string) harness.Response {
	d := e.Delivery()
	d.Header.Set("Stripe-Signature", webhook.GenerateTestSignedPayload(&webhook.UnsignedPayload{Payload: e.Body, Secret: secret}).Header)
	return s.sender.Send(t.Context(), s.url+harness.WebhookPath, d)
}

func (s *rotatingSite) wantResult(t *testing.T, e harness.Event, secret, want string) {
	t.Helper()
	if got := s.send(t, e, secret); got.Result() != want {
		t.Errorf("got %v, want the result %q", got, want)
	}
}

func (s *rotatingSite) waitForResult(t *testing.T, e harness.Event, secret, want string) {
	t.Helper()
	testenv.Eventually(t, "a delivery has the result "+want, func() bool { return s.send(t, e, secret).Result() == want })
}

func (s *rotatingSite) wantRunsOnce(t *testing.T, secret string) {
	t.Helper()
	e := s.event()
	s.wantResult(t, e, secret, "fresh")
	s.wantResult(t, e, secret, "replay")
	if got := s.payments(t, s.name, e.ID); got != 1 {
		t.Errorf("the event made %d payments, want 1", got)
	}
}

func (s *rotatingSite) wantOnlyNext(t *testing.T) {
	t.Helper()
	s.wantRunsOnce(t, s.next)
	if got := s.send(t, s.event(), s.old); got.Status != http.StatusUnauthorized {
		t.Errorf("the old secret got %v, want 401", got)
	}
}
