//go:build integration

package fleet

import (
	"database/sql"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"sync"
	"testing"
	"time"

	"oncegate/admin/health"
	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

var binary harness.Binary

func TestMain(m *testing.M) { os.Exit(binary.Run(m, testenv.Main)) }

const routes = `
  direct: {path: /direct, provider: stripe, secrets: ` + harness.Secret + `, lock: auto, store_requests: full}
  inbox: {path: /inbox, provider: stripe, secrets: ` + harness.Secret + `, mode: inbox, store_requests: full}
  unused: {path: /unused, provider: stripe, secrets: ` + harness.Secret + `, mode: inbox, store_requests: full}
`

// A site is an app behind replicas that share a store. Each replica has its own state folder, as a
// pod does.
type site struct {
	t        *testing.T
	settings string
	app      *harness.App
	channel  *harness.App // receives the notifications
	sender   *harness.Sender
	replicas []*harness.Gate

	mu     sync.Mutex                 // guards the fields below
	last   int                        // the number of the last event
	events map[string][]harness.Event // by path
}

// newSite starts n replicas. settings is top-level YAML that names the store.
func newSite(t *testing.T, n int, settings string) *site {
	succeed := func(*harness.Request) harness.Reply {
		time.Sleep(50 * time.Millisecond) // so that events are running when the store fails
		return harness.Reply{}
	}
	s := &site{
		t:        t,
		settings: settings,
		app:      harness.NewApp(t, testenv.Port(t), succeed),
		channel:  harness.NewApp(t, testenv.Port(t), succeed),
		sender:   harness.NewSender(),
		events:   map[string][]harness.Event{},
	}
	t.Cleanup(s.sender.Close)
	s.start(n)
	return s
}

// top returns a replica's top-level YAML.
func (s *site) top() string {
	return fmt.Sprintf("namespace: shop\nnotify: %s\n%s\n", s.channel.URL, s.settings)
}

// start adds n replicas, and waits until they have reached the store.
func (s *site) start(n int) {
	for range n {
		replica := binary.Serve(s.t, harness.Config{Upstream: s.app.URL, Top: s.top(), Routes: routes})
		testenv.Eventually(s.t, "the replica reaches the store", func() bool { return replica.Metric(s.t, "oncegate_store_usable") == 1 })
		s.replicas = append(s.replicas, replica)
	}
}

// rollOut replaces all replicas with n new ones.
func (s *site) rollOut(n int) {
	s.sender.Close()
	for _, replica := range s.replicas {
		replica.Stop(s.t)
	}
	s.replicas = nil
	s.start(n)
}

// newEvents returns n events that must be delivered to path.
func (s *site) newEvents(path string, n int) (events []harness.Event) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for range n {
		s.last++
		events = append(events, harness.NewEvent(s.last))
	}
	s.events[path] = append(s.events[path], events...)
	return events
}

// deliver spreads the events over the replicas, and retries each until it gets a 2xx.
func (s *site) deliver(path string, events []harness.Event) {
	var urls []string
	for _, replica := range s.replicas {
		urls = append(urls, replica.URL+path)
	}
	for i, response := range s.sender.SendUntilOK(s.t.Context(), urls, events, 8) {
		if !response.OK() {
			s.t.Errorf("%s: got %v, want a 2xx", events[i].ID, response)
		}
	}
}

// send delivers n new events to each route. Each event is delivered twice at once.
func (s *site) send(n int) {
	var senders sync.WaitGroup
	for _, path := range []string{"/direct", "/inbox"} {
		var twice []harness.Event
		for _, e := range s.newEvents(path, n) {
			twice = append(twice, e, e)
		}
		senders.Go(func() { s.deliver(path, twice) })
	}
	senders.Wait()
}

// underTraffic sends events before, during and after the call of fault.
func (s *site) underTraffic(fault func()) {
	stop := make(chan struct{})
	var traffic sync.WaitGroup
	defer traffic.Wait()
	defer close(stop)
	traffic.Go(func() {
		for {
			select {
			case <-stop:
				return
			case <-time.After(100 * time.Millisecond):
				s.send(2)
			}
		}
	})
	s.awaitRuns(60)
	fault()
	s.awaitRuns(60)
}

func (s *site) awaitRuns(n int) {
	s.t.Helper()
	want := len(s.app.Requests()) + n
	testenv.Eventually(s.t, "more events reach the app", func() bool { return len(s.app.Requests()) >= want })
}

// wantEachEventOnce checks that every event has run, and that new replicas, which have no cache, run
// none of them again.
func (s *site) wantEachEventOnce() {
	s.t.Helper()
	all := slices.Concat(s.events["/direct"], s.events["/inbox"])
	for _, e := range all {
		testenv.Eventually(s.t, e.ID+" reaches the app", func() bool { return s.app.Hits(e.ID) > 0 })
	}
	s.rollOut(1)
	for path, events := range s.events {
		s.deliver(path, events)
	}
	s.run("inbox", "drain", "inbox", "--reason=test", "--timeout=1m")
	for _, e := range all {
		if n := s.app.Hits(e.ID); n != 1 {
			s.t.Errorf("%s ran %d times, want 1", e.ID, n)
		}
	}
	s.t.Logf("checked %d events", len(all))
}

func (s *site) command(args ...string) *exec.Cmd {
	return exec.CommandContext(s.t.Context(), binary.Path(s.t), append(args, "--config", s.replicas[0].File)...)
}

// run runs a command that must succeed.
func (s *site) run(args ...string) {
	s.t.Helper()
	if out, err := s.command(args...).CombinedOutput(); err != nil {
		s.t.Fatalf("oncegate %v: %v\n%s", args, err, out)
	}
}

// loss returns the warning of "oncegate status" about lost data, or "" if there is none.
func (s *site) loss() string {
	s.t.Helper()
	out, exitErr := s.command("status", "--json").Output() // fails if events are held
	var report health.Report
	if err := json.Unmarshal(out, &report); err != nil || len(report.Routes) == 0 {
		s.t.Fatalf("status printed no report: %v, %v\n%s", exitErr, err, out)
	}
	for _, p := range report.Problems {
		switch p.Kind {
		case health.KindStore:
			s.t.Fatalf("status cannot use the store: %s %s", p.Reason, p.Detail)
		case health.KindDataLoss:
			return p.Reason
		}
	}
	return ""
}

func (s *site) wantNoLoss() {
	s.t.Helper()
	if warning := s.loss(); warning != "" {
		s.t.Errorf("status warns %q, want no such warning", warning)
	}
}

// connect returns a connection for watching a database server.
func connect(t *testing.T, driver, dsn string) *sql.DB {
	db, err := sql.Open(driver, dsn)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	return db
}

// number runs a query that returns one number.
func number(t *testing.T, db *sql.DB, query string) (n float64) {
	t.Helper()
	if err := db.QueryRowContext(t.Context(), query).Scan(&n); err != nil {
		t.Fatalf("%s: %v", query, err)
	}
	return n
}
