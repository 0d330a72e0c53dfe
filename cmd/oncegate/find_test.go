package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestFindNothingForTheAPI: whoever asks a running oncegate needs no file of the
// folder where they stand, which may be another user's.
func TestFindNothingForTheAPI(t *testing.T) {
	t.Run("U12 --admin from a folder that can't be entered", func(t *testing.T) {
		if os.Getuid() != 0 {
			t.Skip("to be another user takes root")
		}
		program := filepath.Join(t.TempDir(), "oncegate")
		text, err := os.ReadFile("/proc/self/exe")
		if err == nil {
			err = os.WriteFile(program, text, 0o755)
		}
		if err != nil {
			t.Fatal(err)
		}
		folder := t.TempDir()
		if err := os.Chmod(folder, 0o700); err != nil {
			t.Fatal(err)
		}
		// It keeps the working folder, which its new user could not enter.
		cmd := exec.Command("setpriv", "--reuid=65534", "--regid=65534", "--clear-groups",
			program, "stats", "--admin", "http://127.0.0.1:1", "--state-dir", "/nonexistent")
		cmd.Dir, cmd.Env = folder, []string{}
		stated, err := cmd.CombinedOutput()
		if err == nil || !strings.Contains(string(stated), "/nonexistent/admin.token") || strings.Contains(string(stated), "oncegate.yaml") {
			t.Errorf("%v, said %s", err, stated)
		}
	})
}
