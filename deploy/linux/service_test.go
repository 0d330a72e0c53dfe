// Package linux_test checks the text of the systemd unit, for rules that e2e/vps cannot check with
// its one version of systemd, or only after a long wait.
package linux_test

import (
	"os"
	"strings"
	"testing"
)

func readUnit(t *testing.T) string {
	t.Helper()
	unit, err := os.ReadFile("oncegate.service")
	if err != nil {
		t.Fatal(err)
	}
	return string(unit)
}

// Before version 252, systemd passes credentials only to ExecStart. Ubuntu 22.04 has version 249.
func TestOnlyTheMainProcessNeedsCredentials(t *testing.T) {
	for line := range strings.Lines(readUnit(t)) {
		setting, command, _ := strings.Cut(line, "=")
		isOtherCommand := strings.HasPrefix(setting, "Exec") && setting != "ExecStart"
		if isOtherCommand && strings.Contains(command, "CREDENTIALS_DIRECTORY") {
			t.Errorf("%s reads a credential, want it to run as root and read the original file", setting)
		}
	}
}

// oncegate uses the grace period to reject a drain_timeout that systemd would interrupt.
func TestGracePeriodIsTheStopTimeout(t *testing.T) {
	unit := readUnit(t)
	_, rest, _ := strings.Cut(unit, "\nTimeoutStopSec=")
	timeout, _, _ := strings.Cut(rest, "\n")
	want := "\nEnvironment=ONCEGATE_TERMINATION_GRACE_PERIOD=" + timeout + "\n"
	if !strings.Contains(unit, want) {
		t.Errorf("TimeoutStopSec is %q, but the unit lacks the line %q", timeout, strings.TrimSpace(want))
	}
}
