package recovery

import (
	"bytes"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// A manualApp blocks each attempt until the test supplies its response.
type manualApp struct {
	*harness.App
	arrived map[string]chan struct{} // by attempt number; closed when the attempt arrives
	resp    map[string]chan harness.Reply
}

func newManualApp(t *testing.T) *manualApp {
	t.Helper()
	a := &manualApp{arrived: make(map[string]chan struct{}), resp: make(map[string]chan harness.Reply)}
	for _, n := range []string{"1", "2", "3"} {
		a.arrived[n], a.resp[n] = make(chan struct{}), make(chan harness.Reply, 1)
	}
	a.App = harness.NewApp(t, testenv.Port(t), func(r *harness.Request) harness.Reply {
		n := r.Header.Get("Oncegate-Attempt")
		close(a.arrived[n]) // panics if an attempt is sent twice
		select {
		case reply := <-a.resp[n]:
			return reply
		case <-r.Gone:
			return harness.Reply{Close: true}
		}
	})
	return a
}

// await waits until the given attempt reaches the app.
func (a *manualApp) await(t *testing.T, attempt string) {
	t.Helper()
	select {
	case <-a.arrived[attempt]:
	case <-time.After(40 * time.Second):
		t.Fatalf("attempt %s did not reach the app", attempt)
	}
}

// TestFencedAttempt pauses a replica until another one takes over its event. When the first
// replica resumes, it must not overwrite the new attempt.
func TestFencedAttempt(t *testing.T) {
	t.Parallel()
	event := harness.NewEvent(1)
	byOne, byTwo := harness.Reply{Body: []byte("by attempt 1")}, harness.Reply{Body: []byte("by attempt 2")}
	for name, late := range map[string]harness.Reply{
		"a late 200":          byOne,
		"a late 500":          {Status: 500, Body: []byte("attempt 1 failed")},
		"a late 503":          {Status: 503, Body: []byte("attempt 1 is busy")},
		"a broken connection": {Raw: []byte{}, Reset: true},
	} {
		t.Run(name+" after the second attempt is done", func(t *testing.T) {
			t.Parallel()
			app := newManualApp(t)
			a, b := startPair(t, harness.TakeoverLimits, harness.StripeRouteWith(harness.WaitsForTakeover), app.URL)
			first := harness.DeliverAsync(t, a, event)
			app.await(t, "1")
			pauseBetweenWrites(t, a)
			second := harness.DeliverAsync(t, b, event)
			app.await(t, "2")
			app.resp["2"] <- byTwo
			harness.WantSuccess(t, <-second, "fresh")
			app.resp["1"] <- late
			a.Resume(t)
			checkFenced(t, <-first, byOne, byTwo)
			afterFencing(t, app, a, b, event, byTwo)
		})
		t.Run(name+" during the second attempt", func(t *testing.T) {
			t.Parallel()
			app := newManualApp(t)
			a, b := startPair(t, harness.TakeoverLimits, harness.StripeRouteWith(harness.WaitsForTakeover), app.URL)
			first := harness.DeliverAsync(t, a, event)
			app.await(t, "1")
			pauseBetweenWrites(t, a)
			second := harness.DeliverAsync(t, b, event)
			app.await(t, "2")
			app.resp["1"] <- late
			a.Resume(t)
			testenv.Eventually(t, "the first gate to detect the takeover", func() bool {
				return a.Metric(t, "oncegate_fenced_writes_total") > 0
			})
			app.resp["2"] <- byTwo
			harness.WantSuccess(t, <-second, "fresh")
			checkFenced(t, <-first, byOne, byTwo)
			afterFencing(t, app, a, b, event, byTwo)
		})
	}
}

// pauseBetweenWrites pauses a replica when it does not hold SQLite's write lock, so that the
// other replica can still write.
func pauseBetweenWrites(t *testing.T, gate *harness.Gate) {
	t.Helper()
	defer blockStore(t, gate)()
	gate.Pause(t)
}

// checkFenced checks the response to a delivery whose attempt was taken over. It must be the
// 2xx of either attempt, or a 503 with Retry-After.
func checkFenced(t *testing.T, resp harness.Response, own, stored harness.Reply) {
	t.Helper()
	switch {
	case resp.OK() && (bytes.Equal(resp.Body, own.Body) || bytes.Equal(resp.Body, stored.Body)):
	case resp.Status == 503 && resp.Header.Get("Retry-After") != "":
	default:
		t.Errorf("unexpected response to the fenced attempt: %v", resp)
	}
}

func afterFencing(t *testing.T, app *manualApp, a, b *harness.Gate, event harness.Event, stored harness.Reply) {
	t.Helper()
	for _, gate := range []*harness.Gate{a, b} {
		again := harness.Deliver(t, gate, event)
		// The result is "waited" if oncegate is still saving the late response.
		harness.WantSuccess(t, again, "replay", "waited")
		if !bytes.Equal(again.Body, stored.Body) {
			t.Errorf("stored response = %q, want %q", again.Body, stored.Body)
		}
	}
	if hits := app.Hits(event.ID); hits != 2 {
		t.Errorf("the app ran %d times, want 2", hits)
	}
	if n := a.Metric(t, "oncegate_fenced_writes_total"); n < 1 {
		t.Errorf("%v fenced writes were counted", n)
	}
}

// TestCrashBeforeResponseIsStored blocks the store after the app has received the event and
// before the claim is settled.
func TestCrashBeforeResponseIsStored(t *testing.T) {
	t.Parallel()
	event := harness.NewEvent(1)
	done := harness.Reply{Body: []byte("done")}

	// pending kills the first replica while its 200 is only in the journal, and returns the
	// second replica. If lost is set, it also deletes the journal.
	pending := func(t *testing.T, app *manualApp, lost bool) (b *harness.Gate) {
		a, b := startPair(t, harness.TakeoverLimits, harness.StripeRouteWith(harness.WaitsForTakeover), app.URL)
		first := harness.DeliverAsync(t, a, event)
		app.await(t, "1")
		release := blockStore(t, a)
		app.resp["1"] <- done
		testenv.Eventually(t, "the settle to be pending", func() bool { return a.Metric(t, "oncegate_journal_depth") > 0 })
		harness.WantSuccess(t, <-first, "fresh") // sent once the outcome is in the journal
		a.Kill(t)
		if lost {
			removeJournals(t, a.StateDir)
		}
		release()
		return b
	}
	t.Run("another replica recovers the outcome from the journal", func(t *testing.T) {
		t.Parallel()
		app := newManualApp(t)
		b := pending(t, app, false)
		harness.WantSuccess(t, harness.Deliver(t, b, event), "waited", "replay")
		if hits := app.Hits(event.ID); hits != 1 {
			t.Errorf("the app ran %d times", hits)
		}
	})
	t.Run("the event runs again if the journal is lost", func(t *testing.T) {
		t.Parallel()
		app := newManualApp(t)
		b := pending(t, app, true)
		second := harness.DeliverAsync(t, b, event)
		app.await(t, "2")
		app.resp["2"] <- done
		harness.WantSuccess(t, <-second, "fresh")
		if n := b.Metric(t, "oncegate_possible_second_runs_total"); n != 1 {
			t.Errorf("%v possible second runs were counted, want 1", n)
		}
	})

	t.Run("the store is down for three seconds", func(t *testing.T) { testStoreDownDuringSettle(t, event, done) })
}

func testStoreDownDuringSettle(t *testing.T, event harness.Event, done harness.Reply) {
	t.Parallel()
	app := newManualApp(t)
	// The lease is longer than the outage, so no takeover is allowed.
	a, b := startPair(t, "lease: 1m\napp_limit: 0s\n", harness.StripeRouteWith("wait: 8s"), app.URL)
	first := harness.DeliverAsync(t, a, event)
	app.await(t, "1")
	release := blockStore(t, a)
	app.resp["1"] <- done
	gone := time.Now()
	harness.WantSuccess(t, <-first, "fresh")
	duplicate := harness.DeliverAsync(t, a, event)
	time.Sleep(time.Until(gone.Add(3 * time.Second)))
	release()
	again := <-duplicate
	if again.OK() {
		harness.WantSuccess(t, again, "replay", "waited")
	} else {
		harness.WantRetryLater(t, again, "unavailable", "settling", "busy")
	}
	testenv.Eventually(t, "the settle to be written", func() bool { return harness.Deliver(t, b, event).Result() == "replay" })
	if hits := app.Hits(event.ID); hits != 1 {
		t.Errorf("the app ran %d times, want 1", hits)
	}
}

func TestManyDuplicatesOverTwoGates(t *testing.T) {
	t.Parallel()
	t.Run("all duplicates wait for one attempt", func(t *testing.T) {
		event := harness.NewEvent(1)
		app := newManualApp(t)
		a, b := startPair(t, harness.BasicLimits, harness.StripeRouteWith("wait: 30s"), app.URL)
		owner := harness.DeliverAsync(t, a, event)
		app.await(t, "1")
		var waiting sync.WaitGroup
		var mu sync.Mutex
		var last time.Time
		for i := range 20 {
			gate := []*harness.Gate{a, b}[i%2]
			waiting.Go(func() {
				resp := harness.Deliver(t, gate, event)
				harness.WantSuccess(t, resp, "waited", "replay")
				mu.Lock()
				defer mu.Unlock()
				last = time.Now()
			})
		}
		testenv.Eventually(t, "all duplicates to be in flight", func() bool {
			return a.Metric(t, "oncegate_in_flight")+b.Metric(t, "oncegate_in_flight") == 21
		})
		time.Sleep(1500 * time.Millisecond) // let the duplicates reach their longest polling interval
		app.resp["1"] <- harness.Reply{Body: []byte("done")}
		harness.WantSuccess(t, <-owner, "fresh")
		finished := time.Now()
		waiting.Wait()
		if lag := last.Sub(finished); lag > 15*time.Second { // well below the 30 s wait
			t.Errorf("the last duplicate finished %v after the attempt", lag)
		}
		if hits := app.Hits(event.ID); hits != 1 {
			t.Errorf("the app ran %d times, want 1", hits)
		}
	})
}

// removeJournals simulates losing the disk together with the process.
func removeJournals(t *testing.T, dir string) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, "settle*.journal"))
	if err != nil || len(files) == 0 {
		t.Fatalf("no journal in %s: %v", dir, err)
	}
	for _, file := range files {
		if err := os.Remove(file); err != nil {
			t.Fatal(err)
		}
	}
}
