//go:build integration

package main

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"oncegate/internal/testenv"
)

// Every command that the demo suggests must work.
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
	_, hints, _ := strings.Cut(out.String(), "Try these in another terminal:")
	hints, manual, _ := strings.Cut(hints, "Or send one by hand")
	var results []string
	run := func(text string) {
		t.Helper()
		sh := exec.Command("sh", "-ec", text)
		output, err := sh.CombinedOutput()
		if err != nil {
			t.Errorf("running %s: %v\n%s", text, err, output)
		}
		results = append(results, string(output))
	}
	for _, m := range regexp.MustCompile(`(?m)^  (\S.*?)(?:  +\S.*)?$`).FindAllStringSubmatch(hints, -1) {
		if strings.Contains(m[1], " status") {
			m[1] = "! " + m[1] // the held event makes the command exit with status 1
			// The counts are saved asynchronously.
			for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(200 * time.Millisecond) {
				if figures, err := exec.Command("sh", "-ec", m[1]).Output(); err != nil || strings.Contains(string(figures), " 502 ") {
					break
				}
			}
		}
		run(m[1])
	}
	if len(results) != 11 {
		t.Errorf("ran %d suggested commands, want 11", len(results))
	}
	_, manual, _ = strings.Cut(manual, ":\n\n")
	manual, _, _ = strings.Cut(manual, "\n\n")
	run(manual)
	for i, want := range []string{
		`evt_demo\d`, `evt_demo\d`, `oncegate_deliveries_total`, `evt_demo\d`, `order=evt_demo001 type=invoice.paid`, `event evt_demo001 of stripe: done`,
		`(?s)1 event needs attention\n.*is +held.*stripe +502 +100 +1 +0 +401`, `/login\?ticket=`, `"result":"fresh"`, `event evt_demo001 of stripe: done`, `10 |9 `, `Oncegate-Result: fresh`,
	} {
		if i >= len(results) || !regexp.MustCompile(want).MatchString(results[i]) {
			t.Errorf("hint %d does not print %s: %s", i, want, results[min(i, len(results)-1)])
		}
	}
}
