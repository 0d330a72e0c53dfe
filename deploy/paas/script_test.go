// Package paas_test checks the start script. e2e/containers runs it in real containers.
package paas_test

import (
	"net"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
)

// A platform expands $PORT in the start command before the script runs, so the app takes that port.
func TestAppOnThePublicPortIsStoppedOnlyIfWebhooksAreEnforced(t *testing.T) {
	public, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { public.Close() })
	port := strconv.Itoa(public.Addr().(*net.TCPAddr).Port)

	for mode, wantStopped := range map[string]bool{"": true, "enforce": true, "observe": false, "off": false} {
		t.Run("mode="+mode, func(t *testing.T) {
			t.Parallel()
			cmd := exec.CommandContext(t.Context(), "./behind-oncegate", "sh", "-c", "sleep 5; echo still running")
			cmd.Env = append(os.Environ(), "PORT="+port, "ONCEGATE_MODE="+mode)
			output, _ := cmd.CombinedOutput() // the script fails whenever the app ends
			if got := strings.Count(string(output), "webhooks would bypass oncegate"); got != 1 {
				t.Errorf("got %d warnings, want 1:\n%s", got, output)
			}
			if stopped := !strings.Contains(string(output), "still running"); stopped != wantStopped {
				t.Errorf("stopped = %t, want %t:\n%s", stopped, wantStopped, output)
			}
		})
	}
}
