package main

import (
	"context"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"oncegate/internal/testenv"
	"oncegate/lock"
)

func TestInboxWithoutItsRoute(t *testing.T) {
	t.Parallel()
	const app, settings = "http://127.0.0.1:1", "mode: inbox\nstore_timeout: 20s\ndrain_delay: 0s"
	f := serveProcess(t, app, settings)
	if got := <-f.deliverAsync(t, "evt_1"); got.Status != 200 {
		t.Fatalf("delivery while the app is down = %+v, want 200", got)
	}
	writeFile(t, f.file, strings.Replace(f.configText(app, settings), "  stripe:", "  renamed:", 1))
	f.waitForLog(t, "which no route would use")
	f.signal(t, syscall.SIGTERM)
	f.waitExit(t)

	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	out, err := exec.CommandContext(ctx, binary(t), "serve", "--config", f.file).CombinedOutput()
	testenv.WantNoCrash(t, out)
	if err == nil {
		t.Fatalf("serve succeeded although an event has no route: %s", out)
	}
	if want := "scope: stripe"; !strings.Contains(string(out), want) {
		t.Errorf("the output lacks %q:\n%s", want, out)
	}
	if got := f.readClaim(t, "evt_1").State; got != lock.StateAccepted {
		t.Errorf("the event's state = %v, want %v", got, lock.StateAccepted)
	}

	f.startUntil(t, "/livez", "--drop-routes")
	testenv.Eventually(t, "the event is dead", func() bool { return f.readClaim(t, "evt_1").State == lock.StateDead })
}
