package vps_test

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"oncegate/e2e/harness"
	"oncegate/e2e/vps"
	"oncegate/internal/testenv"
)

// retryUntilSuccess runs script until it succeeds, and returns the output of that run.
func retryUntilSuccess(t *testing.T, m *vps.Machine, script string) (output string) {
	t.Helper()
	var err error
	defer func() {
		if err != nil {
			t.Logf("the last try failed with %v:\n%s", err, output)
		}
	}()
	testenv.Eventually(t, script, func() bool {
		output, err = m.Try(t, script)
		return err == nil
	})
	return output
}

// followReadme runs the README's commands. The machine has no Go, so it uses the released
// program, and a sample app that was built on the host.
func followReadme(t *testing.T, dist string) {
	text, err := os.ReadFile("../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	m := vps.Boot(t)
	upload(t, m, dist, "*.deb")
	m.Run(t, "dpkg -i oncegate_*.deb")
	bash(t, "../..", `go build -o "$1/app" ./docs/sampleapp; cp "$1/app" "$2"`, t.TempDir(), m.Path("/root/sampleapp"))

	adapt := strings.NewReplacer(
		"make test", "true", // the tests are already running
		"go run ./cmd/", "",
		"go run ./docs/", "./",
		"go build -o oncegate ./cmd/oncegate", "ln -s /usr/bin/oncegate",
	)
	startInTerminal := func(name, script string) {
		m.Write(t, "/root/"+name+".sh", script)
		m.Run(t, "systemd-run --same-dir --setenv=HOME=/root -p StandardOutput=file:/root/"+name+".log bash -e "+name+".sh")
	}
	sent := false
	for _, block := range regexp.MustCompile("(?ms)^```(sh|yaml)\n(.*?)^```").FindAllStringSubmatch(adapt.Replace(string(text)), -1) {
		switch script := block[2]; {
		case strings.Contains(script, "/run/secrets/"), strings.Contains(script, "kubectl"): // e2e/k8s tests this example
		case strings.Contains(script, "oncegate init"):
			wantCommandsInGuide(t, script, shopGuide+"#laravel") // followInit runs them
		case block[1] == "yaml":
			m.Write(t, "/root/oncegate.yaml", script)
			m.Run(t, "STRIPE_WEBHOOK_SECRET="+harness.Secret+" BILLING_SECRET="+harness.Secret+" oncegate check")
		case strings.Contains(script, "sampleapp"):
			startInTerminal("app", script)
			retryUntilSuccess(t, m, "curl -f http://127.0.0.1:8000")
		case strings.Contains(script, "oncegate serve"):
			startInTerminal("proxy", script)
			retryUntilSuccess(t, m, "oncegate healthcheck")
		case strings.Contains(script, "oncegate send"):
			for command := range strings.Lines(script) {
				wantTexts(t, m.Run(t, command), "fresh", "replay")
			}
			sent = true
		default:
			m.Run(t, script)
		}
	}
	if !sent {
		t.Fatal("the README has no example that sends an event")
	}

	wantTexts(t, m.Run(t, "oncegate events list --env-file secrets.env"), "in_42/paid")
	appLog := m.Run(t, "cat app.log")
	for _, path := range []string{"/stripe/webhook", "/webhook"} {
		if n := strings.Count(appLog, `POST "`+path+`"`); n != 1 {
			t.Errorf("the app received %d requests for %s, want 1:\n%s", n, path, appLog)
		}
	}
}

// wantCommandsInGuide checks that a guide has each line of script, apart from its comment,
// and in the same order.
func wantCommandsInGuide(t *testing.T, script, guide string) {
	t.Helper()
	rest := ""
	for _, block := range readGuide(t, guide) {
		rest += block.script
	}
	for line := range strings.Lines(answerPrompt(script)) {
		command, _, _ := strings.Cut(line, "#")
		command = strings.TrimSpace(command)
		var found bool
		if _, rest, found = strings.Cut(rest, command+"\n"); !found {
			t.Fatalf("%s does not continue with the command %q", guide, command)
		}
	}
}
