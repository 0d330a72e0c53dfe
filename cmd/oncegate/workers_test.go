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
	s := serveProcess(t, app, settings)
	if got := <-s.deliverAsync(t, "evt_1"); got.Status != 200 {
		t.Fatalf("delivery while the app is down = %+v, want 200", got)
	}
	writeFile(t, s.file, strings.Replace(s.configText(app, settings), "  stripe:", "  renamed:", 1))
	s.waitForLog(t, "which no route would use")
	s.signal(t, syscall.SIGTERM)
	s.waitExit(t)

	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	out, err := exec.CommandContext(ctx, binary(t), "serve", "--config", s.file).CombinedOutput()
	testenv.WantNoCrash(t, out)
	if err == nil {
		t.Fatalf("serve succeeded although an event has no route: %s", out)
	}
	if want := "scope: stripe"; !strings.Contains(string(out), want) {
		t.Errorf("the output lacks %q:\n%s", want, out)
	}
	if got := s.readClaim(t, "evt_1").State; got != lock.StateAccepted {
		t.Errorf("the event's state = %v, want %v", got, lock.StateAccepted)
	}

	s.startUntil(t, "/livez", "--drop-routes")
	testenv.Eventually(t, "the event is dead", func() bool { return s.readClaim(t, "evt_1").State == lock.StateDead })
}
