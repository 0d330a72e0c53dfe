package flood

import (
	"context"
	"database/sql"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"sync"
	"testing"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib" // database/sql driver

	"oncegate/e2e/harness"
	"oncegate/internal/sleep"
	"oncegate/internal/testenv"
)

var (
	lasts    = flag.Duration("for", 8*time.Second, "how long the flood lasts")
	rate     = flag.Int("rate", 40, "legitimate events per second")
	slowdown = flag.Int("slowdown", 3, "multiplier for the pauses between attack requests")
	store    = flag.String("store", "sqlite", "sqlite or postgres")
	without  = flag.String("without", "", "skip the attacks that match this regular expression")
	report   = flag.String("report", "", "write the results to this file")

	binary  harness.Binary
	servers testenv.Set
)

func TestMain(m *testing.M) { os.Exit(binary.Run(m, servers.Run)) }

func TestFlood(t *testing.T) {
	app := newApp(t)
	var signers []*signer
	routes := attackRoutes
	for _, name := range trusted {
		s := newSigner(t, name)
		signers = append(signers, s)
		routes += s.route()
	}
	// Raise store_timeout, so that a slow store on a busy machine does not fail a delivery
	// long before its provider's timeout.
	const senderTimeout = "store_timeout: 8s\n"
	cgroup := newCgroup(t)
	claims, measure := newStore(t)
	wrapper, env := cgroup.command(t, testenv.Dir(t))
	gate := binary.Serve(t, harness.Config{Upstream: app.URL, Routes: routes + "\n", Top: senderTimeout + claims, Wrapper: wrapper, Env: env})
	pid := gate.Pid()

	s := &stats{store: *store, limited: cgroup.dir != "", attacks: wanted(t, attacks(gate.Addr(), signers, *lasts, *slowdown))}
	ctx, stop := context.WithTimeout(t.Context(), *lasts)
	defer stop()
	began := time.Now()
	var background sync.WaitGroup
	for _, a := range s.attacks {
		background.Go(func() { a.run(ctx, a) })
	}
	background.Go(func() {
		for sleep.For(ctx, 200*time.Millisecond) {
			s.peak, s.sockets = max(s.peak, highWater(t, pid)), max(s.sockets, cgroup.sockets(t))
			if gate.Pid() != pid {
				t.Error("oncegate exited during the flood")
				stop()
			}
		}
	})
	l := newLegitSender(gate.URL, signers)
	l.deliver(ctx, *rate)
	background.Wait()
	s.lasted, s.events, s.delivered, s.failed, s.took = time.Since(began), len(l.events), len(l.took), l.fails, l.took
	s.logSize = measure(gate.StateDir)
	text := s.markdown()
	t.Log("\n" + text)
	if *report != "" {
		if err := os.WriteFile(*report, []byte(text), 0o644); err != nil {
			t.Error(err)
		}
	}
	checkResults(t, s, l, app)
	if n := cgroup.killed(t); n > 0 {
		t.Errorf("the kernel killed %d processes for exceeding the memory limit", n)
	}
}

// wanted returns the attacks that -without does not exclude.
func wanted(t *testing.T, all []*attack) (some []*attack) {
	out, err := regexp.Compile(*without)
	if err != nil {
		t.Fatal(err)
	}
	for _, a := range all {
		if *without != "" && out.MatchString(a.name) {
			t.Logf("left out: %s", a.name)
			continue
		}
		some = append(some, a)
	}
	return some
}

// checkResults checks the requirements listed in the package comment.
func checkResults(t *testing.T, s *stats, l *legitSender, app *app) {
	if s.peak+s.sockets > memory {
		t.Errorf("memory limit exceeded: %d MiB for the process and %d MiB for its sockets", s.peak>>20, s.sockets>>20)
	}
	for _, line := range l.failed {
		t.Errorf("a legitimate delivery failed: %s", line)
	}
	if l.fails > len(l.failed) {
		t.Errorf("and %d more", l.fails-len(l.failed))
	}
	runs, forged := app.results()
	wrong := 0
	for _, id := range l.events {
		// The sender does not retry, so an event that got no 2xx may never run. Its failed
		// delivery is reported above.
		lost := runs[id] == 0 && l.acknowledged[id]
		if lost || runs[id] > 1 {
			wrong++
			if wrong <= 20 {
				t.Errorf("event %s ran %d times, want once", id, runs[id])
			}
		}
	}
	if wrong > 20 {
		t.Errorf("and %d more", wrong-20)
	}
	if len(runs) > len(l.events) {
		t.Errorf("%d events ran, but only %d were sent", len(runs), len(l.events))
	}
	for path, n := range forged {
		if !unsigned[path] {
			t.Errorf("%d forged requests reached the app at %s", n, path)
		}
	}
	for _, a := range s.attacks {
		if n := a.succeeded.Load(); n > 0 && !a.open {
			t.Errorf("%s: %d requests succeeded, want none", a.name, n)
		}
		if a.begun.Load() == 0 {
			t.Errorf("%s: nothing was sent", a.name)
		}
	}
	if maximum := int64(logBurstSize + logSizePerEvent*s.events); s.logSize > maximum {
		t.Errorf("the delivery log uses %d bytes, want at most %d", s.logSize, maximum)
	}
}

// Limits for the size of the delivery log, in bytes. Attackers can make each of the three
// routes in observe mode log a burst of 4 MiB, and the limit doubles that for storage
// overhead. Each legitimate event adds one or two rows.
const (
	logBurstSize    = 3 * 8 << 20
	logSizePerEvent = 4 << 10
)

// newStore returns the store's YAML settings and a function that measures the delivery log
// in bytes.
func newStore(t *testing.T) (top string, measure func(stateDir string) int64) {
	switch *store {
	case "sqlite":
		return "", func(dir string) (sum int64) {
			files, err := filepath.Glob(filepath.Join(dir, "oncegate-deliveries.db*"))
			if err != nil || len(files) == 0 {
				t.Errorf("no delivery log in %s: %v", dir, err)
			}
			for _, file := range files {
				info, err := os.Stat(file)
				if err != nil {
					t.Error(err)
					continue
				}
				sum += info.Size()
			}
			return sum
		}
	case "postgres":
		p := servers.Postgres(t)
		url := p.URL(p.Database(t))
		return fmt.Sprintf("namespace: shop\nstore: {url: %q}", url), func(string) (sum int64) {
			db, err := sql.Open("pgx", url)
			if err != nil {
				t.Fatal(err)
			}
			defer db.Close()
			if err := db.QueryRowContext(t.Context(), "SELECT pg_total_relation_size('oncegate_delivery_log')").Scan(&sum); err != nil {
				t.Error(err)
			}
			return sum
		}
	}
	t.Fatalf("unknown store %q; use sqlite or postgres", *store)
	return "", nil
}
