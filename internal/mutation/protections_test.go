//go:build mutation

package mutation_test

import (
	"os/exec"
	"strings"
	"testing"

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
	if failed := failures(out); err == nil || failed == "" {
		t.Errorf("no test detects the mutation: %s", out)
	} else {
		t.Log(failed)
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
