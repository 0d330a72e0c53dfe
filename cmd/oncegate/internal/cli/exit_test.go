package cli

import (
	"os"
	"strings"
	"testing"
)

func TestSystemdRestartsAfterEveryExit(t *testing.T) {
	unit, err := os.ReadFile("../../../../deploy/linux/oncegate.service")
	if err != nil {
		t.Fatal(err)
	}
	if text := string(unit); !strings.Contains(text, "\nRestart=always\n") || strings.Contains(text, "\nRestartPreventExitStatus=") {
		t.Error("the unit leaves oncegate stopped after some exits, want Restart=always without exceptions")
	}
}
