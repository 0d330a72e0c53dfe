package faults_test

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"oncegate/e2e/faults"
	"oncegate/e2e/harness"
	"oncegate/internal/mutation"
	"oncegate/internal/testenv"
)

var cuts = flag.Int("cuts", 1, "number of power failures for each case of TestPowerFailure")

// A powerCase is a place where oncegate keeps what it has acknowledged.
type powerCase struct {
	route string // settings of the route
	// outage makes the store unavailable when the power fails, so that outcomes are only in the
	// journal. The store is then on another disk.
	outage bool
}

// TestPowerFailure cuts the power of oncegate's disk while events arrive. After a restart,
// oncegate must recognize every event that it has acknowledged.
func TestPowerFailure(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("mounting a file system requires root")
	}
	t.Parallel()
	for name, c := range map[string]powerCase{
		"claims in SQLite":        {},
		"inbox events in SQLite":  {route: "    mode: inbox\n"},
		"outcomes in the journal": {outage: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newPowerFixture(t, c, &binary)
			var all []harness.Event
			for range *cuts {
				all = append(all, f.cutPower(t)...)
			}
			if n := f.forgotten(t, all); n > 0 {
				t.Errorf("%d of %d acknowledged events were forgotten", n, len(all))
			}
			t.Logf("%d events were acknowledged before %d power failures", len(all), *cuts)
		})
		t.Run(name+", which a build without syncing forgets", func(t *testing.T) {
			t.Parallel()
			f := newPowerFixture(t, c, &wrong, mutation.Variable+"="+mutation.NoSync)
			for range 5 { // a checkpoint may happen to sync the last writes
				events := f.cutPower(t)
				if n := f.forgotten(t, events); n > 0 {
					t.Logf("%d of %d acknowledged events were forgotten", n, len(events))
					return
				}
			}
			t.Error("no event was forgotten")
		})
	}
}

// A powerFixture is one replica whose state directory is on a disk that can lose its power.
type powerFixture struct {
	*outageFixture
	powerCase
	disk   *faults.PowerDisk
	binary *harness.Binary
	config harness.Config
}

func newPowerFixture(t *testing.T, c powerCase, binary *harness.Binary, env ...string) *powerFixture {
	f := &powerFixture{outageFixture: newOutageApp(t), powerCase: c, disk: faults.NewPowerDisk(t), binary: binary}
	f.config = harness.Config{
		Upstream: f.app.URL, StateDir: f.disk.Dir, Env: env,
		Routes: harness.StripeRoute + "    wait: 1s\n    on_unknown: retry\n" + c.route,
		Top:    "namespace: shop\napp_limit: 0s\nlog_level: error\n",
	}
	if c.outage {
		var urls []string
		urls, f.disconnect = faults.NewStore(t, "sqlite").Connect(t, filepath.Join(testenv.Dir(t), "claims.db"), 1)
		f.config.Top += fmt.Sprintf("store: {url: %q}\nstore_timeout: 1s\nlease: 3s\n", urls[0])
	}
	f.start(t)
	return f
}

func (f *powerFixture) start(t *testing.T) {
	f.config.Wrapper = f.disk.Wrapper()
	f.gates[0] = f.binary.Serve(t, f.config)
}

// cutPower sends events, cuts the power and restarts the replica. It returns the events that
// were acknowledged. It starts again if the cut lost no unsynced data.
func (f *powerFixture) cutPower(t *testing.T) (acknowledged []harness.Event) {
	for range 5 {
		kill := f.killWhileSending
		if f.outage {
			kill = f.killDuringOutage
		}
		acknowledged = append(acknowledged, kill(t)...)
		lostUnsynced := f.disk.Cut(t)
		f.start(t)
		if lostUnsynced {
			return acknowledged
		}
	}
	t.Fatal("an unsynced file survives each cut, so this machine cannot simulate a power failure")
	return nil
}

// killWhileSending kills the replica after a random number of events, while others are in flight.
// It returns the events that were acknowledged.
func (f *powerFixture) killWhileSending(t *testing.T) (acknowledged []harness.Event) {
	ctx, enough := context.WithTimeout(t.Context(), testenv.WaitLimit)
	defer enough()
	wanted := 1 + rand.N(100)
	var mu sync.Mutex // guards f.made and acknowledged
	var senders sync.WaitGroup
	for range 8 {
		senders.Go(func() {
			for {
				mu.Lock()
				f.made++
				e := harness.NewEvent(f.made)
				mu.Unlock()
				if !f.sender.Send(t.Context(), f.gates[0].URL+harness.WebhookPath, e.Delivery()).OK() {
					return
				}
				mu.Lock()
				acknowledged = append(acknowledged, e)
				if len(acknowledged) == wanted {
					enough()
				}
				mu.Unlock()
			}
		})
	}
	<-ctx.Done()
	f.gates[0].Kill(t)
	senders.Wait()
	if len(acknowledged) < wanted {
		t.Fatalf("%d events were acknowledged, want at least %d", len(acknowledged), wanted)
	}
	return acknowledged
}

// killDuringOutage kills the replica after it has acknowledged events whose outcomes it could not
// save to the store. It returns those events.
func (f *powerFixture) killDuringOutage(t *testing.T) []harness.Event {
	reconnect := f.beginOutage(t)
	defer reconnect()
	f.gates[0].Kill(t)
	return f.events
}

// forgotten delivers the events again, and counts those that are not recognized as duplicates.
func (f *powerFixture) forgotten(t *testing.T, events []harness.Event) (n int) {
	for _, response := range f.sender.SendUntilOK(t.Context(), []string{f.gates[0].URL + harness.WebhookPath}, events, outageEvents) {
		if !response.OK() || response.Header.Get("Idempotent-Replayed") == "" {
			n++
		}
	}
	return n
}
