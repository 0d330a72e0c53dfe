package claimsapi

import (
	"context"
	"io"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"oncegate/claims"
	"oncegate/internal/runonce"
	"oncegate/lock"
	"oncegate/lock/locktest"
)

// onceBubble is bubble for `oncegate once`. What os/signal starts at its first use must not
// belong to a bubble.
func onceBubble(t *testing.T, test func(*testing.T, *rig)) {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGPIPE)
	signal.Stop(signals)
	bubble(t, test)
}

// once runs a command for the claim of job, and returns what it and once have said. That is
// read after a pause.
func once(t *testing.T, c client, wait claims.Seconds, pause time.Duration) string {
	out := &slowReader{pause: pause}
	j := &runonce.Job{
		Client: c.Client, Claim: claims.BeginRequest{Scope: "jobs", Key: "k", Wait: &wait},
		Command: exec.Command("echo", "ran"), Timeout: 30 * time.Second, Notes: out,
	}
	j.Command.Stdout, j.Command.Stderr = out, io.Discard
	if status, err := j.Run(t.Context()); status != 0 || err != nil {
		t.Errorf("status %d: %v", status, err)
	}
	return out.text
}

type slowReader struct {
	pause time.Duration
	text  string
}

func (r *slowReader) Write(b []byte) (int, error) {
	time.Sleep(r.pause)
	r.text += string(b)
	return len(b), nil
}

func TestOnceIsDoneBeforeItIsRead(t *testing.T) {
	onceBubble(t, func(t *testing.T, r *rig) {
		c, ended := r.replica().client(), make(chan string)
		go func() { ended <- once(t, c, 0, time.Hour) }()
		time.Sleep(10 * time.Minute)
		if got := r.record("jobs"); got.State != lock.StateDone {
			t.Errorf("the claim is %s", got.State)
		}
		if out := <-ended; out != "ran\n" {
			t.Errorf("it said %q", out)
		}
	})
}

func TestOnceRunsAfterItsBeginWasGivenUp(t *testing.T) {
	for name, fault := range map[string]locktest.Fault{"lost": locktest.Before, "landed": locktest.After} {
		t.Run(name, func(t *testing.T) {
			onceBubble(t, func(t *testing.T, r *rig) {
				var away atomic.Bool
				c := r.flakyReplica(func(locktest.Call) locktest.Fault {
					if away.Load() {
						return fault
					}
					return locktest.NoFault
				}).client()
				c.begin(job("pay", ""), claims.Run) // so that the secret is known
				away.Store(true)
				time.AfterFunc(5*time.Second, func() { away.Store(false) })
				if out := once(t, c, 0, 0); out != "ran\n" {
					t.Errorf("it said %q", out)
				}
				r.wantState("jobs", lock.StateDone, lock.ReasonAnswered)
			})
		})
	}
}

func TestOnceWaitsOnAfterARestart(t *testing.T) {
	for fails, want := range map[time.Duration]string{90 * time.Second: "ran", 130 * time.Second: "skipped, it is running"} {
		onceBubble(t, func(t *testing.T, r *rig) {
			elsewhere := r.replica().client()
			run := elsewhere.begin(job("jobs", claims.ByConnection), claims.Run)
			time.AfterFunc(fails, func() {
				elsewhere.Settle(t.Context(), claims.SettleRequest{Handle: run.Handle, Ending: claims.EndReleased})
			})
			var here atomic.Pointer[replica]
			here.Store(r.replica())
			next := r.replica()
			c := next.client()
			c.Dial = func(ctx context.Context) (net.Conn, error) { return here.Load().dial(ctx) }
			ended := make(chan string)
			go func() { ended <- once(t, c, 120, 0) }()
			time.Sleep(time.Minute)
			here.Swap(next).stop()
			if out := <-ended; !strings.Contains(out, want) {
				t.Errorf("the other run fails after %s: it said %q", fails, out)
			}
		})
	}
}
