package e2e

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"oncegate/e2e/harness"
	"oncegate/e2e/vps"
)

func succeeds(t *testing.T, m *vps.Machine, script string) {
	t.Helper()
	eventually(t, script, func() bool { _, err := m.Try(t, script); return err == nil })
}

// followOtherApps does what docs/guides/other-apps.md says in front of each kind of app, and
// what the README says in front of the last.
func followOtherApps(t *testing.T, dist string) {
	m := vps.Boot(t)
	put(t, m, dist, "*.deb")
	apps := t.TempDir()
	bash(t, "frameworks", `cp -r rails django express "$1"; cd "$1/express"; npm ci --ignore-scripts --no-audit --no-fund
command -v node > node-path; cp -r "$1"/* "$2"`, apps, m.Path("/srv"))
	certificate, key := selfSigned(t, "shop.example")
	m.Write(t, "/etc/ssl/certs/ca-certificates.crt", certificate)
	m.Write(t, "/etc/ssl/shop.pem", certificate+key)
	m.Write(t, shopSite, `server { listen 443 ssl; ssl_certificate /etc/ssl/shop.pem; ssl_certificate_key /etc/ssl/shop.pem;
location / { include proxy_params; proxy_pass http://127.0.0.1:8000; } }`)
	m.Run(t, "echo 127.0.0.1 shop.example >> /etc/hosts; cd /etc/nginx/sites-enabled; rm *; ln -s "+shopSite+"; systemctl start nginx")
	page := readGuide(t, "../docs/guides/other-apps.md")
	m.Run(t, "dpkg -i oncegate_*.deb\n"+strings.ReplaceAll(page[0].script, "whsec_...", harness.Secret))
	succeeds(t, m, "oncegate healthcheck")
	m.Run(t, page[2].script+"systemctl restart nginx") // which, unlike a reload, is over when it returns
	for _, app := range []struct{ name, command string }{
		{"rails", "rackup --env production --host 127.0.0.1 --port 8000"},
		{"django", "python3 shop.py runserver --noreload 8000"},
		{"express", `"$(cat node-path)" shop.js`}, // last: the README sends to 127.0.0.1, a host that this Django refuses
	} {
		t.Run(app.name, func(t *testing.T) {
			m.Run(t, "systemctl stop 'app-*'; : > /srv/ledger; cd /srv/"+app.name+"; systemd-run --same-dir --unit app-"+app.name+" "+app.command)
			m.Run(t, "until curl -so /dev/null http://127.0.0.1:8000; do systemctl is-active --quiet app-"+app.name+"; sleep 0.2; done")
			wantTexts(t, m.Run(t, page[1].script+page[3].script), "fresh", "replay", "answered by oncegate")
			if ledger := m.Run(t, "cat /srv/ledger"); !regexp.MustCompile(`^evt_\w+\n$`).MatchString(ledger) {
				t.Errorf("the handler ran for %q", ledger)
			}
		})
	}
	m.Run(t, page[4].script)
	succeeds(t, m, "curl -f --json {} https://shop.example/stripe/webhook")
	m.Run(t, "systemctl stop nginx; dpkg -i oncegate_*.deb")
	t.Run("README", func(t *testing.T) { followReadme(t, m) })
}

// followReadme runs the README's commands, with the released binary for the one that Go
// would build. Its first is that of docs/guides/laravel.md.
func followReadme(t *testing.T, m *vps.Machine) {
	text, err := os.ReadFile("../README.md")
	if err != nil {
		t.Fatal(err)
	}
	// This test is itself part of "make test", so it skips that command.
	here := strings.NewReplacer("make test", "true", "go run ./cmd/", "", "go build -o oncegate ./cmd/oncegate", "ln -s /usr/bin/oncegate", "whsec_...", harness.Secret)
	const secret = "export STRIPE_WEBHOOK_SECRET=" + harness.Secret + "\n"
	for _, block := range regexp.MustCompile("(?ms)^```(sh|yaml)\n(.*?)^```").FindAllStringSubmatch(here.Replace(string(text)), -1) {
		switch script := block[2]; {
		case script == readGuide(t, "../docs/guides/laravel.md")[0].script:
		case block[1] == "yaml":
			m.Write(t, "/root/oncegate.yaml", script)
			m.Run(t, secret+"./oncegate check")
		case strings.Contains(script, " serve "):
			m.Write(t, "/root/terminal", script)
			m.Run(t, "systemd-run --same-dir --setenv=HOME=/root bash -e terminal")
			succeeds(t, m, "oncegate healthcheck")
		case strings.Contains(script, " send "):
			wantTexts(t, m.Run(t, secret+script), "fresh", "replay")
		case strings.Contains(script, " claims done "):
			// The event that the page speaks of: its app has answered 500.
			m.Write(t, "/etc/nginx/sites-enabled/default", "server { listen 8000; return 500; }")
			refuses(t, m, secret+"systemctl stop 'app-*'; systemctl start nginx; oncegate send --event evt_1NxV", "500")
			fallthrough
		default:
			m.Run(t, secret+script)
		}
	}
}
