package faults_test

import (
	"flag"
	"fmt"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"oncegate/e2e/faults"
	"oncegate/e2e/harness"
	"oncegate/internal/mutation"
	"oncegate/internal/testenv"
)

var realTimes = flag.Bool("outage.real", false, "use more realistic timings in TestOutage: lease 3s, app_limit 5s and the default store_timeout")

// In TestOutage, the app succeeds during a store outage that outlasts the lease and
// app_limit. Duplicates then reach another replica, which must not run them before the first
// replica saves its outcomes.
func TestOutage(t *testing.T) {
	names := []string{"sqlite", "redis"} // a locked file and a lost connection
	if *whole {
		names = append(names, "postgres", "mariadb")
	}
	for _, name := range names {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			store := faults.NewStore(t, name)
			t.Run("no event runs again after an outage", func(t *testing.T) {
				if n := outage(t, &binary, store, nil); n != 0 {
					t.Errorf("%d of %d events ran again", n, outageEvents)
				}
			})
			t.Run("no event runs again if the store briefly recovers", func(t *testing.T) {
				if n := outage(t, &binary, store, nil, time.Second); n != 0 {
					t.Errorf("%d of %d events ran again", n, outageEvents)
				}
			})
		})
	}
	t.Run("events run again without the grace period", func(t *testing.T) {
		t.Parallel()
		env := []string{mutation.Variable + "=" + mutation.NoGrace}
		store := faults.NewStore(t, "postgres")
		for range 5 { // the bug depends on timing
			if n := outage(t, &wrong, store, env); n > 0 {
				t.Logf("%d of %d events ran again", n, outageEvents)
				return
			}
		}
		t.Error("no event ran again")
	})
}

const outageEvents = 20

// outage runs the test and returns how many events ran twice. For each duration in
// recoveries, the store comes back for that long and then fails again.
func outage(t *testing.T, binary *harness.Binary, store *faults.Store, env []string, recoveries ...time.Duration) (again int) {
	lease, limit, top := 1500*time.Millisecond, 4*time.Second, "lease: 1500ms\napp_limit: 4s\nstore_timeout: 1s\n"
	if *realTimes {
		lease, limit, top = 3*time.Second, 5*time.Second, "lease: 3s\napp_limit: 5s\n"
	}
	f := newOutageFixture(t, binary, store, env, top)
	reconnect := f.beginOutage(t)
	time.Sleep(lease + limit + time.Second)
	others := make(chan []harness.Response)
	go func() {
		others <- f.sender.SendUntilOK(t.Context(), []string{f.gates[1].URL + harness.WebhookPath}, f.events, outageEvents)
	}()
	for _, uptime := range recoveries {
		reconnect()
		time.Sleep(uptime)
		reconnect = f.disconnect()
		time.Sleep(lease + limit + 7*time.Second)
	}
	reconnect()
	<-others
	return f.ran(2)
}

// An outageFixture is two replicas in front of one app, with a store that can be
// disconnected.
type outageFixture struct {
	app        *harness.App
	working    sync.RWMutex // the app does not respond while this is write-locked
	gates      [2]*harness.Gate
	disconnect func() (reconnect func())
	sender     *harness.Sender
	events     []harness.Event
	made       int // events so far
}

// newOutageApp returns a fixture that has no replicas and no store yet.
func newOutageApp(t *testing.T) *outageFixture {
	f := &outageFixture{sender: harness.NewSender()}
	t.Cleanup(f.sender.Close)
	f.app = harness.NewApp(t, testenv.Port(t), func(*harness.Request) harness.Reply {
		f.working.RLock()
		defer f.working.RUnlock()
		return harness.Reply{}
	})
	return f
}

func newOutageFixture(t *testing.T, binary *harness.Binary, store *faults.Store, env []string, top string) *outageFixture {
	f := newOutageApp(t)
	urls, disconnect := store.Connect(t, filepath.Join(testenv.Dir(t), "claims.db"), 2)
	f.disconnect = disconnect
	namespace := fmt.Sprint("o", time.Now().UnixNano())
	for i := range f.gates {
		f.gates[i] = binary.Serve(t, harness.Config{
			Upstream: f.app.URL, Env: env,
			Routes: harness.StripeRoute + "    wait: 1s\n    on_unknown: retry\n",
			Top:    fmt.Sprintf("namespace: %s\nstore: {url: %q}\n%slog_level: error\n", namespace, urls[i], top),
		})
	}
	return f
}

// beginOutage calls begin until it succeeds, because a busy machine may exceed the short timeouts.
func (f *outageFixture) beginOutage(t *testing.T) (reconnect func()) {
	for range 5 {
		if reconnect, ok := f.begin(t); ok {
			return reconnect
		}
	}
	t.Fatal("setup failed: not all events reached the app and got a 2xx")
	return nil
}

// begin sends new events to the first replica and disconnects the store while the app
// handles them. If any event gets no 2xx, it reconnects the store and returns false.
func (f *outageFixture) begin(t *testing.T) (reconnect func(), ok bool) {
	f.events = make([]harness.Event, outageEvents)
	for i := range f.events {
		f.made++
		f.events[i] = harness.NewEvent(f.made)
	}
	f.working.Lock()
	responses := make(chan []harness.Response, 1)
	go func() {
		responses <- f.sender.SendAll(t.Context(), f.gates[0].URL+harness.WebhookPath, f.events, outageEvents)
	}()
	for f.ran(1) < outageEvents && len(responses) == 0 {
		time.Sleep(5 * time.Millisecond)
	}
	reconnect = f.disconnect()
	f.working.Unlock()
	for i, resp := range <-responses {
		if !resp.OK() {
			t.Logf("%s: got %v", f.events[i].ID, resp)
			reconnect()
			return nil, false
		}
	}
	return reconnect, true
}

// ran counts the events that reached the app at least the given number of times.
func (f *outageFixture) ran(times int) (n int) {
	for _, e := range f.events {
		if f.app.Hits(e.ID) >= times {
			n++
		}
	}
	return n
}
