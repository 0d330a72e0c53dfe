package vps_test

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"oncegate/e2e/harness"
	"oncegate/e2e/vps"
)

const (
	frameworksGuide = "../../docs/guides/other-frameworks.md"
	configFile      = "/etc/oncegate/oncegate.yaml"
	gunicornSocket  = "/run/gunicorn.sock"
)

// An otherApp is an app in testdata/frameworks, with the web server in front of it.
type otherApp struct {
	name, command string
	server        string // nginx or caddy
	path          string // of the webhook
	onSocket      bool   // it listens on gunicornSocket, and not on port 8000
}

var otherApps = []otherApp{
	{name: "django", server: "nginx", path: "/stripe/webhook/", onSocket: true, command: "gunicorn --timeout 60 shop"},
	{name: "express", server: "caddy", path: "/stripe/webhook", command: `"$(cat node-path)" shop.js`},
	{name: "rails", server: "nginx", path: "/stripe/webhook", command: "rackup --env production --host 127.0.0.1 --port 8000"},
}

// followOtherApps follows docs/guides/other-frameworks.md on one server, for each app in turn.
func followOtherApps(t *testing.T, dist string) {
	m := vps.Boot(t)
	for _, pattern := range []string{"*.deb", "install.sh", "SHA256SUMS*"} {
		upload(t, m, dist, pattern)
	}
	bash(t, "../testdata/frameworks", `cp -r rails django express "$1"; cd "$1/express"; npm ci --prefer-offline --ignore-scripts --no-audit --no-fund
command -v node > node-path; chmod -R a+rX "$1"/*; cp -rp "$1"/* "$2"`, t.TempDir(), m.Path("/srv"))
	certificate, key := selfSigned(t, "shop.example")
	m.Write(t, "/etc/ssl/certs/ca-certificates.crt", certificate)
	m.Write(t, "/etc/ssl/shop.pem", certificate+key)
	m.Run(t, "echo 127.0.0.1 shop.example >> /etc/hosts; cd /etc/nginx/sites-enabled; rm *; ln -s "+shopSite)
	m.Run(t, "systemctl set-environment ONCEGATE_PROBE_INTERVAL=3s")
	m.Run(t, "rm -r /etc/php") // such a server has no pools for doctor to find
	startChannel(t, m)

	for _, app := range otherApps {
		t.Run(app.name+" behind "+app.server, func(t *testing.T) {
			s := &otherSite{Machine: m, otherApp: app, sender: harness.NewSenderOver(m.Client())}
			s.start(t)
			pages := visitPages(t, m, "/missing")
			wantSamePages := func(when string) {
				if got := visitPages(t, m, "/missing"); got != pages {
					t.Errorf("%s, visitors get\n%s\nwant\n%s", when, got, pages)
				}
			}
			s.wantRuns(t, harness.NewEvent(1), 2)

			s.install(t)
			s.addRule(t)
			s.observe(t)
			s.enforce(t)
			wantSamePages("after the installation")
			if app.onSocket {
				s.makeDjangoMistakes(t)
			}
			s.wantNoAdviceAboutPHP(t)

			s.setMode(t, "off")
			s.wantRuns(t, harness.NewEvent(4), 2)
			m.Run(t, "systemctl stop oncegate")
			wantSamePages("with oncegate stopped")
			s.remove(t)
			wantSamePages("after the removal")
			s.wantRuns(t, harness.NewEvent(5), 2)
		})
	}
}

// An otherSite is a machine on which one otherApp runs.
type otherSite struct {
	*vps.Machine
	otherApp
	sender  *harness.Sender
	printed string // what the installer and oncegate have told the operator
}

// frameworksBlocks returns the guide's code blocks in one language, from the section with the
// given anchor and its subsections.
func frameworksBlocks(t *testing.T, anchor, language string) (blocks []string) {
	t.Helper()
	text, err := os.ReadFile(frameworksGuide)
	if err != nil {
		t.Fatal(err)
	}
	block := regexp.MustCompile("(?ms)^```" + language + "\n(.*?)^```")
	for _, found := range block.FindAllStringSubmatch(guideSection(string(text), anchor), -1) {
		blocks = append(blocks, strings.ReplaceAll(found[1], "whsec_...", harness.Secret))
	}
	if blocks == nil {
		t.Fatalf("%s#%s has no %s block", frameworksGuide, anchor, language)
	}
	return blocks
}

// start runs the app and its web server, in place of the previous ones.
func (s *otherSite) start(t *testing.T) {
	s.Run(t, "systemctl stop 'app-*' nginx caddy; systemctl reset-failed; install -m 666 /dev/null /srv/ledger")
	options, address := "", "127.0.0.1:8000"
	if s.onSocket {
		// As in Gunicorn's own guide, systemd creates a socket that only nginx's group may use.
		options = "--uid nobody --socket-property ListenStream=" + gunicornSocket + " --socket-property SocketGroup=www-data --socket-property SocketMode=0660"
		address = "unix:" + gunicornSocket
	}
	s.Run(t, "cd /srv/"+s.name+"; systemd-run --same-dir --unit app-"+s.name+" "+options+" "+s.command)
	if s.server == "caddy" {
		s.writeCaddyfile(t, "shop.example {\n\treverse_proxy "+address+"\n}\n")
	} else {
		s.Write(t, shopSite, `server { listen 443 ssl; ssl_certificate /etc/ssl/shop.pem; ssl_certificate_key /etc/ssl/shop.pem;
location / { include proxy_params; proxy_pass http://`+address+`; } }`)
	}
	s.Run(t, "systemctl start "+s.server)
	retryUntilSuccess(t, s.Machine, `test "$(curl -so /dev/null -w '%{http_code}' https://shop.example/missing)" = 404`)
}

// writeCaddyfile adds the machine's certificate to a site, and saves it.
func (s *otherSite) writeCaddyfile(t *testing.T, site string) {
	s.Write(t, "/etc/caddy/Caddyfile", strings.Replace(site, "{\n", "{\n\ttls /etc/ssl/shop.pem /etc/ssl/shop.pem\n", 1))
}

// operate runs a script, and remembers its output.
func (s *otherSite) operate(t *testing.T, script string) string {
	t.Helper()
	out := s.Run(t, script)
	s.printed += out
	return out
}

func (s *otherSite) install(t *testing.T) {
	// The installer cannot know the app, so it offers a line for each kind.
	menu := s.Run(t, "sh install.sh .")
	wantTexts(t, menu, "guides/other-frameworks.md")
	s.printed += regexp.MustCompile(`(?m)^  (Laravel|.* PHP apps): .*`).ReplaceAllString(menu, "")

	config := strings.Replace(frameworksBlocks(t, "1-configure", "yaml")[0], "path: /stripe/webhook", "path: "+s.path, 1)
	commands := frameworksBlocks(t, "your-own-server", "sh")
	if s.onSocket {
		config = strings.Replace(config, "http://127.0.0.1:8000", "http+unix:"+gunicornSocket, 1)
		s.Run(t, commands[0])
	}
	s.Write(t, configFile, config)
	wantTexts(t, s.operate(t, commands[1]), "200", "observed")
}

func (s *otherSite) addRule(t *testing.T) {
	if s.server == "caddy" {
		s.writeCaddyfile(t, frameworksBlocks(t, "caddy", "caddyfile")[0])
		s.Run(t, "systemctl reload caddy")
		return
	}
	s.Run(t, frameworksBlocks(t, "nginx", "sh")[0]+"systemctl restart nginx") // unlike reload, restart is synchronous
}

func (s *otherSite) observe(t *testing.T) {
	commands := frameworksBlocks(t, "3-observe", "sh")[0]
	s.printed += retryUntilSuccess(t, s.Machine, commands)
	s.wantRuns(t, harness.NewEvent(2), 2)
	retryUntilSuccess(t, s.Machine, "oncegate status | grep 'is ready to enforce'")
	s.operate(t, "oncegate status")
}

func (s *otherSite) enforce(t *testing.T) {
	s.Run(t, `sed -i '/provider: /a\    on_unknown: hold' `+configFile)
	s.operate(t, readGuide(t, guideFile+"#4-set-up-notifications")[0].script)
	s.setMode(t, "enforce")

	out := s.operate(t, frameworksBlocks(t, "5-enforce", "sh")[0])
	wantTexts(t, out, "fresh", "replay")
	if _, list, _ := strings.Cut(out, "replay"); !strings.Contains(list, "evt_trial") {
		t.Errorf("the search for the payment did not list its event:\n%s", out)
	}
	s.wantLedger(t, "evt_trial", 1)

	e := harness.NewEvent(3)
	s.wantRuns(t, e, 1)
	s.sender.Send(t.Context(), "https://shop.example"+strings.ToUpper(s.path), e.Delivery())
	s.wantLedger(t, e.ID, 1)
	retryUntilSuccess(t, s.Machine, "oncegate status | grep '1 protected'")
	wantTexts(t, s.operate(t, "oncegate status; oncegate doctor"), "reached oncegate")
}

// setMode changes the mode, and waits for the reload.
func (s *otherSite) setMode(t *testing.T, mode string) {
	s.Run(t, "sed -i 's/^mode: [a-z]*/mode: "+mode+"/' "+configFile+"; systemctl reload oncegate")
	(&vpsFixture{Machine: s.Machine}).waitMode(t, mode)
}

// makeDjangoMistakes ignores each of the guide's hints for Django and Gunicorn, and checks that the
// result is the one that the guide predicts.
func (s *otherSite) makeDjangoMistakes(t *testing.T) {
	const send = "oncegate send --route stripe"
	wantStatus := func(script, status string) {
		out, err := s.Try(t, script)
		if err == nil || !regexp.MustCompile(`\b`+status+`\b`).MatchString(out) {
			t.Errorf("%s: got error %v, want a failure with status %s:\n%s", script, err, status, out)
		}
		s.printed += out
	}
	wantStatus("sed 's|webhook/|webhook|' "+configFile+" > no-slash.yaml; "+send+" --config no-slash.yaml --env-file /etc/oncegate/env", "301")
	wantStatus("ONCEGATE_PUBLIC_URL=https://other.example "+send, "400")

	s.Run(t, "cd /etc/systemd/system/oncegate.service.d; mv socket.conf socket.off; systemctl daemon-reload; systemctl restart oncegate")
	retryUntilSuccess(t, s.Machine, "oncegate healthcheck")
	wantStatus(send, "502")
	s.Run(t, "cd /etc/systemd/system/oncegate.service.d; mv socket.off socket.conf; systemctl daemon-reload; systemctl restart oncegate")
	retryUntilSuccess(t, s.Machine, "oncegate healthcheck")
}

var adviceAboutPHP = regexp.MustCompile(`(?im)^.*(\bphp\b|laravel|\bagent\b).*$`)

func (s *otherSite) wantNoAdviceAboutPHP(t *testing.T) {
	for _, line := range adviceAboutPHP.FindAllString(s.printed, -1) {
		t.Errorf("the operator was advised about PHP: %s", line)
	}
}

func (s *otherSite) remove(t *testing.T) {
	if s.server == "caddy" {
		s.Run(t, "sed -i /@oncegate/d /etc/caddy/Caddyfile; systemctl reload caddy")
	} else {
		s.Run(t, readGuide(t, guideFile+"#remove-the-rule-from-nginx")[0].script+"systemctl restart nginx")
	}
	s.Run(t, readGuide(t, guideFile+"#remove-the-package")[0].script)
}

// wantRuns delivers an event twice, as its provider would, and checks how often the handler runs.
func (s *otherSite) wantRuns(t *testing.T, e harness.Event, runs int) {
	t.Helper()
	for range 2 {
		if got := s.sender.Send(t.Context(), "https://shop.example"+s.path, e.Delivery()); !got.OK() {
			t.Fatalf("a delivery got %v, want a success", got)
		}
	}
	s.wantLedger(t, e.ID, runs)
}

func (s *otherSite) wantLedger(t *testing.T, event string, runs int) {
	t.Helper()
	if got := strings.Count(s.Run(t, "cat /srv/ledger"), event+"\n"); got != runs {
		t.Errorf("the handler ran %d times for %s, want %d", got, event, runs)
	}
}
