//go:build integration

package main

import (
	"io"
	"net/http"
	"net/http/cookiejar"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"oncegate/internal/testenv"
)

// The link and every command that the demo prints must work.
func TestDemoHints(t *testing.T) {
	t.Parallel()
	cmd := exec.Command(binary(t), "demo")
	cmd.Env = append(os.Environ(), "TMPDIR="+testenv.Dir(t))
	var out testenv.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Signal(os.Interrupt) // it may have exited already
		if err := cmd.Wait(); err != nil {
			t.Error(err)
		}
	})
	testenv.Eventually(t, "the demo has started", func() bool { return strings.Contains(out.String(), "Press Ctrl-C to stop") })
	_, text, _ := strings.Cut(out.String(), "Resolve it in the dashboard:")
	hints := regexp.MustCompile(`(?m)^  [^#].*`).FindAllString(text, -1)
	if len(hints) != 5 {
		t.Fatalf("got %d hints, want a link and four commands:\n%s", len(hints), text)
	}
	link, dashboard, status, send, charges := hints[0], hints[1], hints[2], hints[3], hints[4]

	wantLogin(t, link)
	wantLogin(t, runHint(t, dashboard))

	if want := "502 deliveries and 401 duplicates stopped"; !strings.Contains(out.String(), want) {
		t.Errorf("the demo does not print %q, which status and the dashboard count:\n%s", want, out.String())
	}
	// The counts are saved asynchronously. The held event makes the command exit with status 1.
	status = "! " + status
	testenv.Eventually(t, "status counts every delivery", func() bool { return strings.Contains(runHint(t, status), " 502 ") })
	for _, hint := range []struct{ command, want string }{
		{status, `(?s)1 event needs attention\n.*is +held.*stripe +502 +100 +1 +0 +401`},
		{send, `\bfresh\b`},
		{charges, `"evt_demo_held" +1 `},
	} {
		if got := runHint(t, hint.command); !regexp.MustCompile(hint.want).MatchString(got) {
			t.Errorf("%s does not print %s:\n%s", hint.command, hint.want, got)
		}
	}
}

// runHint runs a shell command, and returns its output.
func runHint(t *testing.T, command string) string {
	t.Helper()
	output, err := exec.Command("sh", "-c", command).CombinedOutput()
	if err != nil {
		t.Fatalf("running %s: %v\n%s", command, err, output)
	}
	return string(output)
}

// wantLogin checks that link takes a new browser to a dashboard that reports the held event.
func wantLogin(t *testing.T, link string) {
	t.Helper()
	jar, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	browser := &http.Client{Jar: jar, Timeout: testenv.WaitLimit}
	resp, err := browser.Get(strings.TrimSpace(link))
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	page, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	if want := "1 event needs attention"; !strings.Contains(string(page), want) {
		t.Errorf("the link leads to a page with status %d and without %q:\n%s", resp.StatusCode, want, page)
	}
}
