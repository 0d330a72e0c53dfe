// Package linux_test checks the systemd units for what e2e/vps cannot show, because it runs only one
// version of systemd.
package linux_test

import (
	"os"
	"strings"
	"testing"
)

// Before version 252, systemd passes credentials only to ExecStart. Ubuntu 22.04 has version 249.
func TestOnlyTheMainProcessNeedsCredentials(t *testing.T) {
	unit, err := os.ReadFile("oncegate.service")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(unit)) {
		setting, command, _ := strings.Cut(line, "=")
		isOtherCommand := strings.HasPrefix(setting, "Exec") && setting != "ExecStart"
		if isOtherCommand && strings.Contains(command, "CREDENTIALS_DIRECTORY") {
			t.Errorf("%s reads a credential, want it to run as root and read the original file", setting)
		}
	}
}
