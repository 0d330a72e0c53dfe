package proxy_test

import (
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/internal/testenv"
	"oncegate/lock/decision"
)

// With app_limit 0, the app stops when its connection closes. If an operator releases a hung
// attempt, that connection must close before the event runs again.
func TestReleaseCancelsHungAttempt(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, open func(*testing.T) store) {
		t.Parallel()
		f := newFixture(t, newApp(t), open(t), acmeRoute(jsonID+"\nlease: 3s\nwait: 30s"))
		var running, peak atomic.Int64
		var hung atomic.Bool
		f.app.handle(func(w http.ResponseWriter, req *http.Request) {
			if n := running.Add(1); n > peak.Load() {
				peak.Store(n)
			}
			defer running.Add(-1)
			if !hung.Swap(true) {
				select {
				case <-req.Context().Done():
				case <-time.After(testenv.WaitLimit): // the connection was not closed
				}
			}
		})
		first := f.retrying(`{"id":"evt_1"}`)
		testenv.Eventually(t, "the attempt is running", func() bool { return running.Load() == 1 })
		testenv.Eventually(t, "the lease is renewed", func() bool { return f.claim("acme").MayRunFor <= 0 })
		second := f.retrying(`{"id":"evt_1"}`)
		action := decision.Decision{Verb: decision.Abort, Key: f.claim("acme").Key, Who: "alice", Why: "hangs", Retention: time.Hour}
		reported := []decision.Result{{Err: decision.ErrStale}}
		for reported[0].Err != nil { // a renewal may change the version
			action.Version = f.claim("acme").Version
			reported = decision.Decide(t.Context(), f.store, []decision.Decision{action})
		}
		a, b := <-first, <-second
		if a.status != 200 {
			t.Errorf("the first delivery got %d (%v), want 200", a.status, a.err)
		}
		if b.status != 200 {
			t.Errorf("the second delivery got %d (%v), want 200", b.status, b.err)
		}
		if (a.result == "fresh") == (b.result == "fresh") {
			t.Errorf("results = %q and %q, want exactly one to be fresh", a.result, b.result)
		}
		if got := f.app.last(t).header.Get("Oncegate-Attempt"); got == "1" {
			t.Errorf("attempt %s", got)
		}
		f.wantHits(2)
		if n := peak.Load(); n != 1 {
			t.Errorf("%d ran at once", n)
		}
	})
}
