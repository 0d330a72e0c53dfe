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
	r := newOutageFixture(t, binary, store, env, top)
	reconnect := r.beginOutage(t)
	time.Sleep(lease + limit + time.Second)
	others := make(chan []harness.Response)
	go func() {
		others <- r.sender.SendUntilOK(t.Context(), []string{r.gates[1].URL + harness.WebhookPath}, r.events, outageEvents)
	}()
	for _, uptime := range recoveries {
		reconnect()
		time.Sleep(uptime)
		reconnect = r.disconnect()
		time.Sleep(lease + limit + 7*time.Second)
	}
	reconnect()
	<-others
	return r.ran(2)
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
	r := &outageFixture{sender: harness.NewSender()}
	t.Cleanup(r.sender.Close)
	r.app = harness.NewApp(t, testenv.Port(t), func(*harness.Request) harness.Reply {
		r.working.RLock()
		defer r.working.RUnlock()
		return harness.Reply{}
	})
	return r
}

func newOutageFixture(t *testing.T, binary *harness.Binary, store *faults.Store, env []string, top string) *outageFixture {
	r := newOutageApp(t)
	urls, disconnect := store.Connect(t, filepath.Join(testenv.Dir(t), "claims.db"), 2)
	r.disconnect = disconnect
	namespace := fmt.Sprint("o", time.Now().UnixNano())
	for i := range r.gates {
		r.gates[i] = binary.Serve(t, harness.Config{
			Upstream: r.app.URL, Env: env,
			Routes: harness.StripeRoute + "    wait: 1s\n    on_unknown: retry\n",
			Top:    fmt.Sprintf("namespace: %s\nstore: {url: %q}\n%slog_level: error\n", namespace, urls[i], top),
		})
	}
	return r
}

// beginOutage calls begin until it succeeds, because a busy machine may exceed the short timeouts.
func (r *outageFixture) beginOutage(t *testing.T) (reconnect func()) {
	for range 5 {
		if reconnect, ok := r.begin(t); ok {
			return reconnect
		}
	}
	t.Fatal("setup failed: not all events reached the app and got a 2xx")
	return nil
}

// begin sends new events to the first replica and disconnects the store while the app
// handles them. If any event gets no 2xx, it reconnects the store and returns false.
func (r *outageFixture) begin(t *testing.T) (reconnect func(), ok bool) {
	r.events = make([]harness.Event, outageEvents)
	for i := range r.events {
		r.made++
		r.events[i] = harness.NewEvent(r.made)
	}
	r.working.Lock()
	responses := make(chan []harness.Response, 1)
	go func() {
		responses <- r.sender.SendAll(t.Context(), r.gates[0].URL+harness.WebhookPath, r.events, outageEvents)
	}()
	for r.ran(1) < outageEvents && len(responses) == 0 {
		time.Sleep(5 * time.Millisecond)
	}
	reconnect = r.disconnect()
	r.working.Unlock()
	for i, a := range <-responses {
		if !a.OK() {
			t.Logf("%s: got %v", r.events[i].ID, a)
			reconnect()
			return nil, false
		}
	}
	return reconnect, true
}

// ran counts the events that reached the app at least the given number of times.
func (r *outageFixture) ran(times int) (n int) {
	for _, e := range r.events {
		if r.app.Hits(e.ID) >= times {
			n++
		}
	}
	return n
}
