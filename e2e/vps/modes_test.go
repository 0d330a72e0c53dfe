package vps_test

import (
	"strings"
	"testing"

	"oncegate/e2e/harness"
	"oncegate/e2e/vps"
)

// tryModeChanges sets up a site with the wrong secret, switches to enforce mode, and corrects the
// secret. It then adds notifications, and switches to off mode while an event is held. A comment
// that was added to the configuration file by hand must survive every step.
func tryModeChanges(t *testing.T, f *vpsFixture) {
	const enforce = "oncegate init --mode enforce --apply"
	out := f.Run(t, `echo STRIPE_WEBHOOK_SECRET=whsec_of_some_other_endpoint > /etc/oncegate/env
oncegate init --laravel /home/forge/shop --apply
printf '    %s\n' 'mode: enforce # mine' 'on_unknown: hold' >> /etc/oncegate/oncegate.yaml
oncegate init --mode observe --apply`)
	verdict, _, _ := strings.Cut(out, "+++")
	wantTexts(t, verdict, "observing")
	wantTexts(t, out, "no notification channel")
	f.waitNginx(t, true)
	f.deliverTwice(t, "observed", "observed", 2)
	f.waitStatus(t, "", `"not_ready"`)
	wantFailure(t, f.Machine, enforce, "would miss requests", "--force")
	f.deliverTwice(t, "observed", "observed", 2)
	wantTexts(t, f.Run(t, enforce+" --force"), "Unverified requests")
	wantTexts(t, f.Run(t, "echo STRIPE_WEBHOOK_SECRET="+harness.Secret+" > /etc/oncegate/env; oncegate init --apply"), "not yet confirmed")
	f.deliverTwice(t, "fresh", "replay", 1)

	f.addNotifications(t)
	held := f.event()
	f.Run(t, "chmod 0 /home/forge/shop/storage/shop.sqlite")
	f.deliver(t, held)
	f.Run(t, "chmod 644 /home/forge/shop/storage/shop.sqlite; until grep -q '\"held\"' /srv/messages; do sleep 1; done")

	out = f.Run(t, "echo 'broken {' > /etc/nginx/conf.d/broken.conf; oncegate init --mode off --apply; rm /etc/nginx/conf.d/broken.conf")
	wantTexts(t, out, "will run again if they are redelivered", held.ID)
	f.deliverTwice(t, "", "", 2)
	f.Run(t, `grep 'mode: off # mine' /etc/oncegate/oncegate.yaml
oncegate undo
grep '# mine' /etc/oncegate/oncegate.yaml.saved
test ! -e /etc/oncegate/notify.secret
! systemctl is-active oncegate-attention.timer`)
}

// tryUnsafeChanges makes changes that would cost the app some events, or run them on old code.
func tryUnsafeChanges(t *testing.T, f *vpsFixture) {
	startChannel(t, f.Machine)
	f.Run(t, `echo "Route::post('stripe/hook', fn () => base_path());" >> /home/forge/shop/routes/webhooks.php
oncegate init --laravel /home/forge/shop --apply --notify `+channelURL)
	f.waitNginx(t, true)
	f.deliverTwice(t, "observed", "observed", 2)
	const hook, enforce = "https://shop.example/stripe/hook", "oncegate init --mode enforce --apply"

	t.Run("enforcing with one of two secrets", func(t *testing.T) {
		f.Run(t, `curl -fsS --json '{"id":"evt_1"}' -H "Stripe-Signature: t=$(date +%s),v1=`+strings.Repeat("0", 64)+`" `+hook)
		f.sender.Send(t.Context(), hook, f.event().Delivery())
		f.Run(t, "oncegate init --apply") // the restart saves the observations
		wantFailure(t, f.Machine, enforce, "accepted 1 delivery", "Example: ", "`secrets`", "--force")
		f.deliverTwice(t, "observed", "observed", 2)
	})
	f.Run(t, enforce+" --force")

	t.Run("a second server block", func(t *testing.T) {
		f.Run(t, "echo 'server { listen 81; root /home/forge/shop/public; location / { fastcgi_pass unix:/run/php/php-fpm.sock; } }' > /etc/nginx/conf.d/second.conf")
		wantFailure(t, f.Machine, "oncegate doctor", "without oncegate", "second.conf")
		f.Run(t, "systemctl start oncegate-attention || true; rm /etc/nginx/conf.d/second.conf; grep 'without oncegate' /srv/messages")
	})

	t.Run("a new root", func(t *testing.T) {
		const repair = "oncegate init --laravel /home/forge/next --apply"
		f.Run(t, "cp -a /home/forge/shop /home/forge/next; sed -i s,/shop/public,/next/public, "+shopSite+"; systemctl restart nginx")
		wantFailure(t, f.Machine, "oncegate status", "old code", repair)
		wantFailure(t, f.Machine, "oncegate doctor", "old code", repair)
		f.Run(t, "systemctl start oncegate-attention || true; grep 'old code' /srv/messages")
		f.Run(t, repair+"; oncegate status")
		f.waitReload(t)
		wantTexts(t, string(f.sender.Send(t.Context(), hook, f.event().Delivery()).Body), "/home/forge/next")
	})

	t.Run("a new key", func(t *testing.T) {
		f.Run(t, `sed -i '/^  stripe:/a\    key: [{json: /type}, {json: /id}]' /etc/oncegate/oncegate.yaml`)
		for _, command := range []string{"oncegate init --apply", "dpkg -i oncegate_*.deb"} {
			wantFailure(t, f.Machine, command, "key rule has changed")
			f.deliverTwice(t, "fresh", "replay", 1)
		}
		f.Run(t, `eval "$(oncegate init 2>&1 | grep -o 'oncegate store accept-key.*')"; dpkg --configure -a; oncegate init --apply`)
		f.deliverTwice(t, "fresh", "replay", 1)
	})
}

const channelURL = "http://127.0.0.1:7000/t0ken"

// startChannel starts a server at channelURL that appends each notification to /srv/messages.
func startChannel(t *testing.T, m *vps.Machine) {
	m.Write(t, "/srv/channel.php", `<?php file_put_contents('/srv/messages', file_get_contents('php://input'), FILE_APPEND);`)
	m.Run(t, "systemd-run php -S 127.0.0.1:7000 /srv/channel.php")
	retryUntilSuccess(t, m, "curl http://127.0.0.1:7000")
}

// addNotifications checks that `init --notify` fails while the notification channel is down,
// succeeds once the channel is up, and keeps the channel's URL secret.
func (f *vpsFixture) addNotifications(t *testing.T) {
	const command = "oncegate init --apply --notify " + channelURL
	wantFailure(t, f.Machine, command, "nothing was changed", "test message")
	startChannel(t, f.Machine)
	out := f.Run(t, command+"; cat /etc/oncegate/oncegate.yaml; systemctl reload oncegate; systemctl is-active oncegate-attention.timer; grep shop.example /srv/messages")
	if strings.Contains(out, "t0ken") || strings.Contains(out, "no notification channel") {
		t.Errorf("init printed the channel's URL, or still warns that there is none:\n%s", out)
	}
	wantFailure(t, f.Machine, "runuser -u nobody -- cat /etc/oncegate/notify.secret", "Permission denied")
}

// tryCustomSenders protects two routes that have no built-in provider. One is configured through
// spatie/laravel-webhook-client, and the other through a provider file. The test also checks that
// init reports an nginx server block that bypasses oncegate, and that a restart loses none of
// GitHub's deliveries.
func tryCustomSenders(t *testing.T, f *vpsFixture) {
	f.Write(t, "/home/forge/shop/config/webhook-client.php", `<?php return ['configs' => [[
    'name' => 'default', 'signing_secret' => env('PARTNER'), 'signature_header_name' => 'Signature',
    'signature_validator' => Spatie\WebhookClient\SignatureValidator\DefaultSignatureValidator::class,
]]];`)
	f.Write(t, "/root/acme.yaml", "verify: {hmac: sha256, header: Signature}\nkey: {json: /id}\n")
	f.addGitHubHandler(t, "shop")
	f.Run(t, `echo PARTNER=the-secret-of-partner >> /home/forge/shop/.env
echo "Route::post('partner', fn () => 'ok')->name('webhook-client-default'); Route::post('parcels', fn () => 'ok');" >> /home/forge/shop/routes/webhooks.php
ACME_WEBHOOK_SECRET=the-secret-of-parcels oncegate init --laravel /home/forge/shop --route acme.yaml=/parcels --route github=/github --apply
rm acme.yaml
echo 'server { listen 81; root /home/forge/shop/public; location / { fastcgi_pass unix:/run/php/php-fpm.sock; } }' >> `+shopSite)
	wantFailure(t, f.Machine, "oncegate init --mode enforce --apply", "init found 1 error", "its requests bypass oncegate")
	f.waitNginx(t, true)
	for name, want := range map[string]string{
		"partner": "200 fresh, 200 fresh, 200 fresh", // takes turns, and this handler verifies nothing
		"parcels": "200 fresh, 200 replay, 401 unverified",
	} {
		wantTexts(t, f.Run(t, `body='{"id":"1"}'
valid=$(php -r 'echo hash_hmac("sha256", $argv[1], "the-secret-of-`+name+`");' "$body")
for signature in $valid $valid wrong; do
	curl -s -o /dev/null -w '%{http_code} %header{oncegate-result}, ' -H "Signature: $signature" --json "$body" https://shop.example/`+name+`
done`), want)
	}
	t.Run("a restart during a slow inbox handler", f.restartDuringSlowHandler)
}
