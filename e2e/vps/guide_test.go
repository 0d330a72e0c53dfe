package vps_test

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"oncegate/e2e/harness"
	"oncegate/e2e/vps"
	"oncegate/internal/testenv"
)

const guideFile = "../../docs/guides/manual-setup.md"

// A guideBlock is a shell code block from a guide, with its section heading.
type guideBlock struct {
	section string
	script  string
}

// readGuide returns a guide's shell code blocks in order. If path ends in an anchor, as in
// "manual-setup.md#caddy", it reads only that section and its subsections.
func readGuide(t *testing.T, path string) (blocks []guideBlock) {
	t.Helper()
	file, anchor, _ := strings.Cut(path, "#")
	content, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	text := string(content)
	if anchor != "" {
		text = guideSection(text, anchor)
	}
	if text == "" {
		t.Fatalf("%s is empty or does not exist", path)
	}
	section, within := "", false
	for line := range strings.Lines(text) {
		switch {
		case within && line == "```\n":
			within = false
		case within:
			blocks[len(blocks)-1].script += strings.ReplaceAll(answerPrompt(line), "whsec_...", harness.Secret)
		case line == "```sh\n":
			within = true
			blocks = append(blocks, guideBlock{section: section})
		case strings.HasPrefix(line, "```"):
			t.Fatalf("the guide has a code block that this test cannot run: %s", line)
		case strings.HasPrefix(line, "##"):
			section = strings.Trim(line, "# \n")
		}
	}
	return blocks
}

// guideSection returns the first heading that has the given anchor, and the text up to the
// next heading of the same or a higher level. It returns "" if there is no such heading.
func guideSection(text, anchor string) string {
	var section strings.Builder
	selected := 0 // the level of the heading, once it is found
	inCode := false
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, "```") {
			inCode = !inCode
		}
		if !inCode && strings.HasPrefix(line, "#") {
			marks, title, _ := strings.Cut(line, " ")
			if len(marks) <= selected {
				break
			}
			if selected == 0 && headingAnchor(title) == anchor {
				selected = len(marks)
			}
		}
		if selected > 0 {
			section.WriteString(line)
		}
	}
	return section.String()
}

var notInAnchor = regexp.MustCompile(`[^a-z0-9 _-]`)

// headingAnchor returns the anchor that GitHub gives to a heading.
func headingAnchor(title string) string {
	title = notInAnchor.ReplaceAllString(strings.ToLower(title), "")
	return strings.ReplaceAll(title, " ", "-")
}

// followGuide runs the commands for nginx and PHP-FPM in docs/guides/manual-setup.md, and
// checks the shop's behaviour after each block.
func followGuide(t *testing.T, dist string) {
	f := newVPSShop(t)
	upload(t, f.Machine, dist, "*.deb")
	f.recordPages(t)
	startChannel(t, f.Machine)
	f.Run(t, "dpkg -i oncegate_*.deb")
	f.deliverTwice(t, "", "", 2)
	f.wantDuplicateOnStaging(t)

	const direct = "Connect directly to PHP-FPM"
	blocks := slices.DeleteFunc(readGuide(t, guideFile), func(b guideBlock) bool {
		return b.section == direct || sectionsOfOtherSetups.MatchString(b.section)
	})
	// The guide ends with the direct connection, which must be tried before the removal.
	removal := slices.IndexFunc(blocks, func(b guideBlock) bool { return b.section == "Remove the rule from nginx" })
	blocks = slices.Insert(blocks, removal, readGuide(t, guideFile+"#"+headingAnchor(direct))...)
	followBlocks(t, f.Machine, blocks, f.guideChecks(t))
}

// sectionsOfOtherSetups matches the headings that tryHosts and followShopGuide cover.
var sectionsOfOtherSetups = regexp.MustCompile(`Apache|Caddy|with a query`)

// wantDuplicateOnStaging checks that oncegate send, without a configuration, makes an
// unprotected shop pay twice.
func (f *vpsFixture) wantDuplicateOnStaging(t *testing.T) {
	t.Helper()
	f.Run(t, "oncegate send --env-file /home/forge/staging/.env --provider stripe --count 2 --url http://staging.shop.example/stripe/webhook")
	if got := f.payments(t, "staging", ""); got != 2 {
		t.Errorf("staging has made %d payments, want 2", got)
	}
}

// follow runs the shell code blocks that readGuide finds at path. After each block, it calls
// the function that seen has for the block's section heading, and passes the block's index in
// that section.
func follow(t *testing.T, m *vps.Machine, path string, seen map[string]func(t *testing.T, n int)) {
	followBlocks(t, m, readGuide(t, path), seen)
}

func followBlocks(t *testing.T, m *vps.Machine, blocks []guideBlock, seen map[string]func(t *testing.T, n int)) {
	counts := map[string]int{}
	for _, b := range blocks {
		n := counts[b.section]
		counts[b.section]++
		// The subtest's name identifies the block. Stop at the first failure, because later
		// blocks depend on it.
		if !t.Run(fmt.Sprintf("%s, block %d", b.section, n+1), func(t *testing.T) {
			t.Logf("%s\n%s", b.script, m.Run(t, b.script))
			check, ok := seen[b.section]
			if !ok {
				t.Fatal("this section has no check; add one to the test")
			}
			check(t, n)
		}) {
			return
		}
	}
	for section := range seen {
		if counts[section] == 0 {
			t.Errorf("the guide has no commands under %q", section)
		}
	}
}

// guideChecks returns the check for each section of the guide.
func (f *vpsFixture) guideChecks(t *testing.T) map[string]func(t *testing.T, n int) {
	original := f.Run(t, "cat "+shopSite)
	var oldWorkers string
	return map[string]func(t *testing.T, n int){
		"Configure": func(t *testing.T, n int) {
			if n == 1 {
				f.checkSecrets(t)
				wantTexts(t, f.Run(t, "systemctl show -p After -p TimeoutStopUSec oncegate"), "nginx.service", "-fpm.service", "=2min 30s")
				f.deliverTwice(t, "", "", 2)
			}
		},
		"Limit the time of a request": func(t *testing.T, _ int) {
			wantTexts(t, f.Run(t, "/usr/sbin/php-fpm[0-9]* -tt 2>&1"), "request_terminate_timeout = 60s")
			// systemctl succeeds even if its pattern matches no unit.
			retryUntilSuccess(t, f.Machine, "grep Reloading /var/log/php*-fpm.log")
		},
		"nginx and PHP-FPM": func(t *testing.T, n int) {
			if n == 0 {
				f.waitNginx(t, true)
				f.deliverTwice(t, "observed", "observed", 2)
			}
		},
		"3. Observe": func(t *testing.T, n int) {
			if n == 1 {
				f.waitStatus(t, "", "is ready to enforce")
			}
		},
		"4. Set up notifications": func(t *testing.T, _ int) {
			f.Run(t, "systemctl stop oncegate; systemctl start oncegate-attention || true; grep stopped /srv/messages; systemctl start oncegate")
			retryUntilSuccess(t, f.Machine, "oncegate healthcheck")
		},
		"5. Enforce": func(t *testing.T, n int) {
			switch n {
			case 0:
				f.waitMode(t, "enforce")
				f.deliverTwice(t, "fresh", "replay", 1)
			case 1:
				f.Run(t, "oncegate doctor")
				f.tryURLVariants(t)
				f.wantPagesIndependent(t)
				f.killDuringAttempt(t)
				f.badReload(t)
				f.Run(t, "oncegate events list")
			}
		},
		"Stop in an emergency": func(t *testing.T, _ int) {
			f.waitMode(t, "off")
			f.deliverTwice(t, "", "", 2)
			oldWorkers = f.workers(t)
		},
		"Bypass oncegate in nginx": func(t *testing.T, n int) {
			switch n {
			case 0:
				f.waitWorkers(t, oldWorkers)
				f.Run(t, "systemctl stop oncegate")
				f.deliverTwice(t, "", "", 2)
			case 1:
				f.waitNginx(t, true)
				f.deliverTwice(t, "fresh", "replay", 1)
				f.checkWhileStopped(t)
			}
		},
		"Connect directly to PHP-FPM": func(t *testing.T, _ int) {
			f.waitNginx(t, true)
			f.deliverTwice(t, "fresh", "replay", 1)
			f.tryURLVariants(t)
			f.overTCP(t)
		},
		"Remove the rule from nginx": func(t *testing.T, _ int) {
			f.waitNginx(t, false)
			if now := f.Run(t, "cat "+shopSite); now != original {
				t.Errorf("the nginx site file was not restored:\n%s", now)
			}
		},
		"Remove the package": func(t *testing.T, _ int) {
			f.waitNginx(t, false)
			f.wantSamePages(t, "after the removal")
			f.deliverTwice(t, "", "", 2)
			f.Run(t, "! test -e /etc/oncegate && ! test -e /var/lib/oncegate && ! test -e /usr/bin/oncegate && ! systemctl cat oncegate")
		},
	}
}

// checkSecrets checks that the secrets are not logged and that other users cannot
// read them.
func (f *vpsFixture) checkSecrets(t *testing.T) {
	t.Helper()
	retryUntilSuccess(t, f.Machine, "journalctl -u oncegate | grep 'listening on 127.0.0.1:9179'")
	log := f.Run(t, "journalctl -u oncegate --no-pager -o cat")
	for _, secret := range []string{harness.Secret, "p@ss/w#rd"} {
		if strings.Contains(log, secret) {
			t.Errorf("the log contains a secret")
		}
	}
	if out, err := f.Try(t, "runuser -u nobody -- cat /etc/oncegate/env /run/credentials/oncegate.service/env"); err == nil {
		t.Errorf("anybody can read the variables: %s", out)
	}
}

// waitNginx waits until nginx has reloaded. through specifies whether deliveries should then
// pass through oncegate.
func (f *vpsFixture) waitNginx(t *testing.T, through bool) {
	t.Helper()
	defer f.waitReload(t)
	testenv.Eventually(t, "nginx uses its new configuration", func() bool {
		resp := f.sender.Send(t.Context(), "https://shop.example"+harness.WebhookPath, harness.Delivery{Body: []byte("{}")})
		// A 502 means that an old worker cannot reach oncegate, or that PHP-FPM is
		// reloading.
		return resp.Status != 0 && resp.Status != 502 && (resp.Result() != "") == through
	})
}

// waitReload waits until nginx has a single worker again. During a reload, the old and new
// workers both accept requests.
func (f *vpsFixture) waitReload(t *testing.T) {
	t.Helper()
	retryUntilSuccess(t, f.Machine, "test $(pgrep -c --parent $(cat /run/nginx.pid)) = 1")
}

// waitWorkers waits for the nginx workers whose process IDs are in old to exit. Use it
// instead of waitNginx when the route has "mode: off", because responses then do not show
// whether they passed through oncegate.
func (f *vpsFixture) waitWorkers(t *testing.T, old string) {
	t.Helper()
	testenv.Eventually(t, "nginx uses its new configuration", func() bool {
		return f.Run(t, "for pid in "+old+"; do test ! -e /proc/$pid || echo $pid; done") == ""
	})
}

// workers returns the process IDs of nginx's workers, separated by spaces.
func (f *vpsFixture) workers(t *testing.T) string {
	t.Helper()
	return strings.Join(strings.Fields(f.Run(t, "pgrep -f '[n]ginx: worker'")), " ")
}

// waitMode waits until oncegate logs a reload with the given mode. `systemctl reload`
// returns before that.
func (f *vpsFixture) waitMode(t *testing.T, mode string) {
	t.Helper()
	testenv.Eventually(t, "the log shows the mode "+mode, func() bool {
		out := f.Run(t, "journalctl -u oncegate --no-pager -o cat | grep 'configuration reloaded' | tail -n 1 || true")
		return strings.Contains(out, "stripe "+mode+" ")
	})
}

// tryURLVariants sends an unsigned delivery to every URL variant. If a variant reaches the
// handler on the unprotected staging site, oncegate must reject it on the shop.
func (f *vpsFixture) tryURLVariants(t *testing.T) {
	t.Helper()
	send := func(host, form string) harness.Response {
		lines := []string{"POST " + form + " HTTP/1.1", "Host: " + host, "Content-Type: application/json"}
		return harness.SendRawOver(t.Context(), f.Dial, "127.0.0.1:80", lines, harness.NewEvent(1).Body)
	}
	leads := 0
	for _, form := range harness.URLVariants() {
		open, guarded := send("staging.shop.example", form), send("shop.example", form)
		if strings.Contains(string(guarded.Body), harness.HandlerRejection) {
			t.Errorf("%q bypasses oncegate: %v", form, guarded)
		}
		if !strings.Contains(string(open.Body), harness.HandlerRejection) {
			continue
		}
		leads++
		if guarded.Result() != "unverified" || guarded.Status != 401 {
			t.Errorf("%q routes to the handler but oncegate did not reject it: %v", form, guarded)
		}
	}
	if leads < 10 {
		t.Errorf("control failed: only %d variants reach the handler without oncegate", leads)
	}
}

// killDuringAttempt kills oncegate while the shop is processing an event. nginx must not
// resend the event directly to the app.
func (f *vpsFixture) killDuringAttempt(t *testing.T) {
	t.Helper()
	e := f.event()
	const dotenv = " /home/forge/shop/.env"
	f.Run(t, "echo SHOP_WORK_MS=600000 >>"+dotenv) // until PHP-FPM is restarted
	defer f.Run(t, "sed -i '$d'"+dotenv+"; systemctl restart 'php*-fpm.service'")
	responses := make(chan harness.Response, 1)
	go func() { responses <- f.deliver(t, e) }()
	testenv.Eventually(t, "the shop works on the event", func() bool { return f.payments(t, "shop", e.ID) > 0 })
	f.Run(t, "systemctl kill --signal=SIGKILL oncegate")
	if resp := <-responses; resp.Status != 502 {
		t.Errorf("interrupted delivery got %v, want nginx's 502", resp)
	}
	testenv.Eventually(t, "systemd has started oncegate again", func() bool {
		_, err := f.Try(t, "oncegate healthcheck")
		return err == nil
	})
	if resp := f.deliver(t, e); resp.OK() || resp.Status != 503 {
		t.Errorf("redelivery while the shop may still be working got %v, want 503", resp)
	}
	if got := f.payments(t, "shop", e.ID); got != 1 {
		t.Errorf("the event made %d payments", got)
	}
}

// checkWhileStopped checks that webhooks do not bypass oncegate while it is stopped.
func (f *vpsFixture) checkWhileStopped(t *testing.T) {
	t.Helper()
	f.Run(t, "systemctl stop oncegate")
	e := f.event()
	if resp := f.deliver(t, e); resp.Status != 502 {
		t.Errorf("a delivery while oncegate is stopped got %v, want nginx's 502", resp)
	}
	f.Run(t, "systemctl start oncegate")
	testenv.Eventually(t, "oncegate is ready", func() bool {
		_, err := f.Try(t, "oncegate healthcheck")
		return err == nil
	})
	if resp := f.deliver(t, e); !resp.OK() || resp.Result() != "fresh" {
		t.Errorf("redelivery after the restart got %v, want fresh", resp)
	}
}

// badReload checks that reloading an invalid configuration fails and keeps the old one.
func (f *vpsFixture) badReload(t *testing.T) {
	t.Helper()
	f.Run(t, "cp /etc/oncegate/oncegate.yaml valid.yaml && sed -i 's/provider: stripe/provider: strype/' /etc/oncegate/oncegate.yaml")
	out, err := f.Try(t, "systemctl reload oncegate")
	if err == nil {
		t.Errorf("reloading an invalid file succeeded: %s", out)
	}
	retryUntilSuccess(t, f.Machine, "journalctl -u oncegate | grep 'did you mean stripe'")
	f.deliverTwice(t, "fresh", "replay", 1)
	f.Run(t, "cp valid.yaml /etc/oncegate/oncegate.yaml && systemctl reload oncegate")
}

// overTCP checks the guide's alternative of connecting to PHP-FPM over TCP.
func (f *vpsFixture) overTCP(t *testing.T) {
	t.Helper()
	f.Run(t, `
for pool in /etc/php/*/fpm/pool.d/www.conf; do
	sed 's/^\[www\]/[tcp]/; s/^listen = .*/listen = 127.0.0.1:9000/' "$pool" > "$(dirname "$pool")/tcp.conf"
done
for unit in /lib/systemd/system/php*-fpm.service; do systemctl restart "$(basename "$unit")"; done
sed -i 's|^upstream: .*|upstream: fcgi://127.0.0.1:9000?root=/home/forge/shop/public|' /etc/oncegate/oncegate.yaml
rm /etc/systemd/system/oncegate.service.d/php-fpm.conf
systemctl daemon-reload
systemctl restart oncegate
`)
	testenv.Eventually(t, "oncegate is ready", func() bool {
		_, err := f.Try(t, "oncegate healthcheck")
		return err == nil
	})
	f.deliverTwice(t, "fresh", "replay", 1)
}
