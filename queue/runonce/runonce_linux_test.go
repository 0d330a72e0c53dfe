package runonce

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"oncegate/claims"
)

// runScript runs a shell script in dir under a claim that is always granted. It returns the
// exit status and the request that settled the claim.
func runScript(t *testing.T, dir, script string, limit time.Duration) (int, claims.SettleRequest) {
	settled := make(chan claims.SettleRequest, 1)
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/settle") {
			var request claims.SettleRequest
			json.NewDecoder(r.Body).Decode(&request)
			settled <- request
		}
		json.NewEncoder(w).Encode(claims.Reply{Result: claims.Run, Lease: 3600, MayRunFor: claims.SecondsOf(limit)})
	}))
	defer api.Close()
	client := claims.NewClient(api.Listener.Addr().String(), "")
	defer client.Close()
	out, err := os.Create(filepath.Join(dir, "out"))
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()

	cmd := exec.Command("sh", "-c", script)
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, out, out
	job := Job{Client: client, Claim: claims.BeginRequest{Wait: new(claims.Seconds)}, Command: cmd, Timeout: time.Minute, Notes: io.Discard}
	status, err := job.Run(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return status, <-settled
}

func TestWaitsForBackgroundTasks(t *testing.T) {
	const task = "(sleep 1; touch mark) >/dev/null 2>&1 &"
	for script, want := range map[string]int{
		task:                                    0,
		task + " exit 3":                        3,
		"(sleep 0.3; " + task + ") &":           0,
		"exec timeout 600 sh -c '" + task + "'": 0,
	} {
		dir := t.TempDir()
		status, settled := runScript(t, dir, script, time.Hour)
		_, err := os.Stat(filepath.Join(dir, "mark"))
		if err != nil || status != want || (settled.Outcome == claims.OutcomeDone) != (want == 0) {
			t.Errorf("%s: status %d, outcome %s, effect: %v", script, status, settled.Outcome, err)
		}
	}
}

func TestInterruptedBackgroundTaskIsUnknown(t *testing.T) {
	if status, settled := runScript(t, t.TempDir(), "sleep 600 &", time.Second); status != 137 || settled.Outcome != claims.OutcomeUnknown {
		t.Errorf("at the app limit: status %d, outcome %s", status, settled.Outcome)
	}
	const terminate = "(until grep -q zombie /proc/$$/status; do sleep 0.1; done; kill $PPID; exec sleep 600) &"
	if status, settled := runScript(t, t.TempDir(), terminate, time.Hour); status != 143 || settled.Outcome != claims.OutcomeUnknown {
		t.Errorf("after SIGTERM: status %d, outcome %s", status, settled.Outcome)
	}
}

func TestDetachedProcessCanStillWrite(t *testing.T) {
	dir := t.TempDir()
	runScript(t, dir, "touch wait; setsid sh -c 'while [ -e wait ]; do sleep 0.1; done; echo late' &", time.Hour)
	os.Remove(filepath.Join(dir, "wait"))
	for deadline := time.Now().Add(30 * time.Second); time.Now().Before(deadline); time.Sleep(50 * time.Millisecond) {
		if out, _ := os.ReadFile(filepath.Join(dir, "out")); string(out) == "late\n" {
			return
		}
	}
	t.Error("the output of the detached process did not arrive")
}
