package vps_test

import (
	"testing"

	"oncegate/e2e/harness"
)

// followKeys follows the key for the app's credentials, and the agent's key, from init to the purge.
func followKeys(t *testing.T, release string) {
	const (
		password = "c2hvcDpodW50ZXIy"
		enforce  = "oncegate init --laravel /home/forge/shop --app-limit 60s --mode enforce --apply"
		key      = "stat -c '%u %a' /var/lib/oncegate/credentials.key; md5sum /var/lib/oncegate/credentials.key"
	)
	f := newVPSShop(t)
	upload(t, f.Machine, release, "*.deb")
	f.Run(t, "dpkg -i oncegate_*.deb"+prepareFailures+"\n"+enforce)
	f.waitNginx(t, true)
	created := f.Run(t, key)
	wantTexts(t, created, f.Run(t, "stat --printf '%u 600' /var/lib/oncegate/oncegate.db"))

	f.Run(t, "touch /home/forge/shop/storage/fail")
	held := f.event()
	d := held.Delivery()
	d.Header.Set("Authorization", "Basic "+password)
	if resp := f.sender.Send(t.Context(), "https://shop.example"+harness.WebhookPath, d); resp.OK() {
		t.Fatalf("the delivery received %v, want a failure", resp)
	}
	f.Run(t, "oncegate store backup backup; grep -aq Stripe-Signature backup")
	wantFailure(t, f.Machine, "grep -ra "+password+" backup /var/lib/oncegate/")

	f.Run(t, "oncegate undo; "+enforce)
	f.waitNginx(t, true)
	if got := f.Run(t, key); got != created {
		t.Errorf("after undo and init, the key is %s, want %s", got, created)
	}
	f.Run(t, "oncegate events retry --reason checked --yes "+held.ID)

	t.Run("another user for PHP", func(t *testing.T) {
		f.Run(t, `sed -i -E 's/^(user|group) = .*/\1 = forge/' /etc/php/*/fpm/pool.d/www.conf
chown -R forge /home/forge/shop
systemctl restart 'php*-fpm.service'`)
		harness.WantRetryLater(t, f.deliver(t, f.event()), "unreached")
		f.waitStatus(t, "", "user has changed, run `oncegate init --apply`")
		wantFailure(t, f.Machine, "oncegate doctor", "oncegate init --apply")
		f.Run(t, "oncegate init --apply")
		f.waitNginx(t, true)
		f.deliverTwice(t, "fresh", "replay", 1)
	})

	f.Run(t, "oncegate undo; dpkg --purge oncegate")
	if left := f.Run(t, "find /var/lib/ -name credentials.key"); left != "" {
		t.Errorf("the purge left %s", left)
	}
}
