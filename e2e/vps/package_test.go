package vps_test

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"oncegate/e2e/vps"
	"oncegate/internal/testenv"
)

// upload copies the release files that match pattern to /root on the machine.
func upload(t *testing.T, m *vps.Machine, dist, pattern string) {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(dist, pattern))
	if err != nil || names == nil {
		t.Fatalf("no release file matches %s: %v", pattern, err)
	}
	for _, name := range names {
		data, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		m.Write(t, "/root/"+filepath.Base(name), string(data))
	}
}

// packageLifecycle installs, starts, upgrades, removes and purges the Debian package.
func packageLifecycle(t *testing.T, first, next string) {
	m := vps.Boot(t)
	upload(t, m, first, "oncegate_1.0.0_"+runtime.GOARCH+".deb")
	upload(t, m, next, "oncegate_1.1.0_*.deb")
	// nginx acts as a minimal app.
	m.Write(t, "/etc/nginx/sites-enabled/default", "server { listen 127.0.0.1:8000; location / { return 200 \"$request_id\"; } }\n")
	m.Run(t, "systemctl start nginx")

	installAndConfigure(t, m)
	ready := func() bool { _, err := m.Try(t, "oncegate healthcheck"); return err == nil }
	testenv.Eventually(t, "oncegate is ready", ready)

	t.Run("sandbox", func(t *testing.T) { checkSandbox(t, m) })

	const send = "cd /etc/oncegate && oncegate send --env-file env --route stripe --event evt_package"
	if out := m.Run(t, send); !strings.Contains(out, "fresh") {
		t.Errorf("before the upgrade: %s", out)
	}
	pid := m.Run(t, "systemctl show -p MainPID --value oncegate")

	t.Run("an upgrade with an invalid configuration keeps the old version running", func(t *testing.T) { testUpgradeWithInvalidConfig(t, m, pid) })
	m.Run(t, "dpkg --configure -a")
	testenv.Eventually(t, "the new version is ready", func() bool {
		out, err := m.Try(t, "oncegate healthcheck")
		return err == nil && strings.Contains(out, `"version":"1.1.0"`)
	})
	if now := m.Run(t, "systemctl show -p MainPID --value oncegate"); now == pid {
		t.Error("the old version's process still runs")
	}
	if out := m.Run(t, send); !strings.Contains(out, "replay") {
		t.Errorf("the event was not replayed after the upgrade: %s", out)
	}

	m.Run(t, "dpkg --remove oncegate")
	if out, err := m.Try(t, "systemctl is-active oncegate || pgrep -x oncegate"); err == nil {
		t.Errorf("oncegate is still running after removal: %s", out)
	}
	m.Run(t, "test -e /etc/oncegate/oncegate.yaml && test -e /var/lib/oncegate/oncegate.db && ! test -e /usr/bin/oncegate")

	m.Run(t, "dpkg -i oncegate_1.1.0_*.deb && systemctl enable --now oncegate")
	testenv.Eventually(t, "oncegate is ready again", ready)
	if out := m.Run(t, send); !strings.Contains(out, "replay") {
		t.Errorf("the event was not replayed after reinstalling: %s", out)
	}

	t.Run("a drain_timeout longer than systemd's stop timeout is rejected", func(t *testing.T) {
		wantFailure(t, m, "echo 'drain_timeout: 140s' >> /etc/oncegate/oncegate.yaml; systemctl reload oncegate")
		m.Run(t, "cp valid.yaml /etc/oncegate/oncegate.yaml; systemctl reload oncegate")
	})
	t.Run("purge keeps pending inbox events", func(t *testing.T) { purgeKeepsInbox(t, m) })
	t.Run("the claims socket", func(t *testing.T) { claimsSocket(t, m) })

	wantTexts(t, oncegateFiles(t, m), "/usr/bin/oncegate", "/etc/oncegate/oncegate.yaml", "/var/lib/private/oncegate/oncegate.db")
	m.Run(t, "dpkg --purge oncegate")
	wantFailure(t, m, "getent group oncegate-claims")
	if left := oncegateFiles(t, m); left != "" {
		t.Errorf("purge left these files behind:\n%s", left)
	}
}

// purgeKeepsInbox checks that purging the package keeps an acknowledged event, even if the
// configuration is invalid. The event must be delivered after reinstalling.
func purgeKeepsInbox(t *testing.T, m *vps.Machine) {
	const ready = "\ntimeout 60 sh -c 'until oncegate healthcheck; do sleep 1; done'\n"
	wantTexts(t, m.Run(t, "echo 'mode: inbox' >> /etc/oncegate/oncegate.yaml; systemctl restart oncegate"+ready+`oncegate inbox pause stripe --reason test
oncegate send --route stripe --event evt_acknowledged
dpkg --purge oncegate 2>&1`), "accepted", "Keeping /etc/oncegate and /var/lib/oncegate")
	wantTexts(t, m.Run(t, `dpkg -i oncegate_1.1.0_*.deb; rm /etc/oncegate/inbox-left
mv /etc/oncegate/oncegate.yaml inbox.yaml; echo 'nonsense: on' > /etc/oncegate/oncegate.yaml
dpkg --purge oncegate 2>&1; mv inbox.yaml /etc/oncegate/oncegate.yaml`), "Keeping /etc/oncegate and /var/lib/oncegate")
	wantTexts(t, m.Run(t, "dpkg -i oncegate_1.1.0_*.deb; systemctl enable --now oncegate"+ready+`oncegate inbox drain stripe --reason test
oncegate events show evt_acknowledged
cp valid.yaml /etc/oncegate/oncegate.yaml`), "of stripe: done")
}

// installAndConfigure installs version 1.0.0 of the package, checks that the service does
// not start without a configuration, and then configures it.
func installAndConfigure(t *testing.T, m *vps.Machine) {
	m.Run(t, "dpkg -i oncegate_1.0.0_*.deb")
	if out, err := m.Try(t, "systemctl is-active oncegate"); err == nil {
		t.Errorf("oncegate is running before it is configured: %s", out)
	}
	m.Run(t, `systemd-analyze verify /lib/systemd/system/oncegate{,-secrets}.service`)
	if out, err := m.Try(t, "systemctl start oncegate"); err == nil {
		t.Errorf("oncegate started without a configuration: %s", out)
	}
	m.Write(t, "/etc/oncegate/oncegate.yaml", `version: 1
upstream: http://127.0.0.1:8000
state_dir: /var/lib/oncegate
routes:
  stripe: {path: /stripe/webhook, provider: stripe, secrets: "${STRIPE_WEBHOOK_SECRET}"}
`)
	m.Run(t, "echo 'STRIPE_WEBHOOK_SECRET=whsec_of_the_package_and_its_test' >> /etc/oncegate/env && systemctl reset-failed oncegate && systemctl enable --now oncegate")
}

func testUpgradeWithInvalidConfig(t *testing.T, m *vps.Machine, pid string) {
	m.Run(t, "cp /etc/oncegate/oncegate.yaml valid.yaml && echo 'nonsense: true' >> /etc/oncegate/oncegate.yaml")
	if out, err := m.Try(t, "dpkg -i oncegate_1.1.0_*.deb"); err == nil {
		t.Errorf("dpkg reported a successful upgrade: %s", out)
	}
	out := m.Run(t, "systemctl show -p MainPID --value oncegate; oncegate healthcheck")
	if !strings.HasPrefix(out, pid) || !strings.Contains(out, `"version":"1.0.0"`) {
		t.Errorf("the old version is no longer running: %s", out)
	}
	m.Run(t, "cp valid.yaml /etc/oncegate/oncegate.yaml")
}

// checkSandbox checks the running service's user, capabilities and file system access.
func checkSandbox(t *testing.T, m *vps.Machine) {
	wantFailure(t, m, "systemctl is-active oncegate-secrets") // without init, no process runs as root
	status := m.Run(t, `cat /proc/$(systemctl show -p MainPID --value oncegate)/status`)
	for _, line := range []string{"CapPrm:\t0000000000000000", "CapEff:\t0000000000000000", "CapBnd:\t0000000000000000", "NoNewPrivs:\t1", "Seccomp:\t2"} {
		if !strings.Contains(status, line+"\n") {
			t.Errorf("the process status does not contain %q:\n%s", line, status)
		}
	}
	if strings.Contains(status, "Uid:\t0\t") {
		t.Error("oncegate runs as root")
	}
	// Run the following checks in the service's mount namespace.
	const within = `nsenter --target $(systemctl show -p MainPID --value oncegate) --mount -- `
	for _, path := range []string{"/etc/x", "/usr/x", "/var/x", "/var/lib/x", "/opt/x"} {
		if out, err := m.Try(t, within+"touch "+path); err == nil {
			t.Errorf("%s can be written to: %s", path, out)
		}
	}
	m.Run(t, within+"touch /var/lib/oncegate/x && rm /var/lib/oncegate/x")
	if out := m.Run(t, within+"ls /home"); strings.TrimSpace(out) != "" {
		t.Errorf("oncegate can see /home: %s", out)
	}
	if out := m.Run(t, "stat -c %a /var/lib/private/oncegate /var/lib/private/oncegate/oncegate.db"); out != "700\n600\n" {
		t.Errorf("the state directory and database have modes %q, want 700 and 600", out)
	}
	if out := m.Run(t, "systemd-analyze security --threshold=20 oncegate"); !strings.Contains(out, "OK") {
		t.Errorf("systemd-analyze security: %s", out)
	}
}

// oncegateFiles lists the paths that contain "oncegate" among those that the machine has written. It
// leaves out root's home, logs, caches and the state of dpkg and systemd.
func oncegateFiles(t *testing.T, m *vps.Machine) string {
	t.Helper()
	// The overlay records a deleted file as a character device.
	return m.Run(t, `cd /mnt/changes
find . -regextype egrep -regex '\./(root|var/(log|cache|tmp|lib/dpkg|lib/systemd))' -prune \
	-o -ipath '*oncegate*' ! -type c -printf '/%P\n'`)
}
