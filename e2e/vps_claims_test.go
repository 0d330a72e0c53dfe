package e2e

import (
	"strings"
	"testing"

	"oncegate/e2e/vps"
)

// claimsSocket sets up the claims API for the installed package, following
// docs/guides/jobs.md.
func claimsSocket(t *testing.T, m *vps.Machine) {
	m.Run(t, `printf '%s\n' 'scopes: {cron: {app_limit: 1h}}' 'claims_users: {www-data: cron}' >> /etc/oncegate/oncegate.yaml`)
	join, start, _ := strings.Cut(bash(t, ".", "grep -A1 ^usermod ../docs/guides/jobs.md"), "\n")
	m.Run(t, start)
	const once = "cd / && runuser -u www-data -- oncegate once --scope cron --key k "
	if out, _ := m.Try(t, once+"--timeout 1s echo ran"); !strings.Contains(out, "permission denied") {
		t.Errorf("a user outside the socket's group was not denied: %s", out)
	}
	m.Run(t, strings.Replace(join, "forge", "www-data", 1))
	if out := m.Run(t, once+"echo ran"); out != "ran\n" {
		t.Errorf("a user in the socket's group could not run the command: %s", out)
	}
	m.Run(t, "systemctl restart oncegate")
	const peek = `php -r 'require "/usr/share/oncegate/Client.php"; echo (new Oncegate\Client)->peek("cron", "k")["result"];'`
	if out := m.Run(t, "runuser -u www-data -- "+peek); out != "done" {
		t.Errorf("after a restart: %s", out)
	}
	if out, _ := m.Try(t, peek); !strings.Contains(out, "claims_users") {
		t.Errorf("a user who is not in claims_users was not rejected: %s", out)
	}
	if out, _ := m.Try(t, "php /usr/share/oncegate/artisan"); !strings.Contains(out, "--app DIR") {
		t.Errorf("artisan: %s", out)
	}
}
