//go:build mutation

package mutation_test

import (
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"oncegate/internal/mutation"
)

// TestProtections checks that the tests detect each removed safeguard.
func TestProtections(t *testing.T) {
	for pkg, mutations := range mutation.Protections {
		args := []string{"-timeout", "2m"}
		if pkg == "./lock" {
			args = append(args, "-histories", "400")
		}
		wantPass(t, pkg, args...)
		for _, m := range mutations {
			t.Run(m.Name, func(t *testing.T) {
				overlay, err := mutation.Overlay(root, t.TempDir(), m)
				if err != nil {
					t.Fatal(err)
				}
				wantDetected(t, overlay, pkg, args...)
			})
		}
	}
}

// wantPass checks that the tests pass without a mutation. A test that always fails would
// appear to detect every mutation.
func wantPass(t *testing.T, pkg string, args ...string) {
	t.Helper()
	if out, err := goTest("", pkg, args...); err != nil {
		t.Errorf("the tests of %s fail without a mutation: %s", pkg, out)
	}
}

// wantDetected checks that the mutated package compiles and that one of its tests fails.
func wantDetected(t *testing.T, overlay, pkg string, args ...string) {
	t.Helper()
	out, err := goTest(overlay, pkg, args...)
	if strings.Contains(out, "[build failed]") {
		t.Fatalf("the mutation does not compile: %s", out)
	}
	failed := failures(out)
	if err == nil || failed == "" {
		t.Fatalf("no test detects the mutation: %s", out)
	}
	t.Log(failed)
	if timeoutMessage.MatchString(out) {
		confirmTimeout(t, overlay, pkg, testName.FindAllString(failed, -1), args)
	}
}

var (
	timeoutMessage = regexp.MustCompile(`(?i)timed out|timeout|deadline exceeded`)
	testName       = regexp.MustCompile(`\b(Test|Fuzz|Example)\w+`)
)

// confirmTimeout checks that the mutation, and not a busy machine, made the given tests time out.
// On their own, they must pass without the mutation. With it, they must fail again, although
// they get ten times as long.
func confirmTimeout(t *testing.T, overlay, pkg string, tests, args []string) {
	t.Helper()
	args = slices.Concat(args, []string{"-count=1", "-run", "^(" + strings.Join(tests, "|") + ")$"})
	began := time.Now()
	if out, err := goTest("", pkg, args...); err != nil {
		t.Fatalf("the tests also fail without the mutation; try again on a quieter machine: %s", out)
	}
	limit := max(time.Minute, 10*time.Since(began))
	if _, err := goTest(overlay, pkg, append(args, "-timeout", limit.String())...); err == nil {
		t.Error("the timeout did not recur, so it does not count as a detection; try again on a quieter machine")
	}
}

func goTest(overlay, pkg string, args ...string) (string, error) {
	// Compiling takes longer than most of the tests, so turn off optimization.
	const compileFast = "-gcflags=./...=-N -l -dwarf=false"
	cmd := exec.Command("go", append([]string{"test", "-overlay", overlay, "-vet=off", "-failfast", compileFast, pkg}, args...)...)
	cmd.Dir = root
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// failures returns the lines of go test's output that report a failure, a crash or a hang.
func failures(out string) string {
	var lines []string
	running := false
	for l := range strings.Lines(out) {
		running = running && strings.HasPrefix(l, "\t")
		if running || strings.Contains(l, "--- FAIL") || strings.HasPrefix(l, "panic") || strings.HasPrefix(l, "fatal error") {
			lines = append(lines, strings.TrimSpace(l))
		}
		running = running || strings.HasPrefix(strings.TrimSpace(l), "running tests:")
	}
	return strings.Join(lines, "; ")
}
