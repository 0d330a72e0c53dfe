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

	_ "github.com/jackc/pgx/v5/stdlib" // the evidence's table is measured

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

var (
	lasts   = flag.Duration("for", 15*time.Second, "how long the flood lasts")
	rate    = flag.Int("rate", 40, "honest events a second")
	calm    = flag.Int("calm", 3, "by how much strangers pause longer")
	store   = flag.String("store", "sqlite", "sqlite or postgres")
	without = flag.String("without", "", "leave out the attacks that match this")
	report  = flag.String("report", "", "write the figures to this file")

	binary  harness.Binary
	servers testenv.Set
)

func TestMain(m *testing.M) { os.Exit(binary.Run(m, servers.Run)) }

// TestFlood: S01, S02, S06, S08 and S09 at once, and honest senders beside.
func TestFlood(t *testing.T) {
	app := newApp(t)
	var signers []*signer
	routes := strangersRoutes
	for _, name := range trusted {
		s := newSigner(t, name)
		signers = append(signers, s)
		routes += s.route()
	}
	// Senders' timeouts alone are held against a busy machine.
	const senderTimeout = "store_timeout: 8s\n"
	cage := newCage(t)
	claims, measure := newStore(t)
	through, env := cage.command(t, testenv.Dir(t))
	gate := binary.Serve(t, harness.Config{Upstream: app.URL, Routes: routes + "\n", Top: senderTimeout + claims, Through: through, Env: env})
	pid := gate.Pid()

	ctx, stop := context.WithTimeout(t.Context(), *lasts)
	defer stop()
	f := &figures{store: *store, caged: cage.dir != "", attacks: wanted(t, attacks(gate.Addr(), signers, *lasts, *calm))}
	began := time.Now()
	var beside sync.WaitGroup
	for _, a := range f.attacks {
		beside.Go(func() { a.run(ctx, a) })
	}
	beside.Go(func() {
		for rest(ctx, 200*time.Millisecond) {
			f.peak, f.sockets = max(f.peak, highWater(t, pid)), max(f.sockets, cage.sockets(t))
			if gate.Pid() != pid {
				t.Error("the gate has ended")
				stop()
			}
		}
	})
	h := newHonest(gate.URL, signers)
	h.deliver(ctx, *rate)
	beside.Wait()
	f.lasted, f.events, f.delivered, f.failed, f.took = time.Since(began), len(h.events), len(h.took), h.fails, h.took
	f.evidence = measure(gate.StateDir)
	text := f.markdown()
	t.Log("\n" + text)
	if *report != "" {
		if err := os.WriteFile(*report, []byte(text), 0o644); err != nil {
			t.Error(err)
		}
	}
	judge(t, f, h, app)
	if n := cage.killed(t); n > 0 {
		t.Errorf("the kernel killed %d processes for the group's limit", n)
	}
}

// wanted leaves out what is not asked for.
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

// judge holds what came of it to what must be.
func judge(t *testing.T, f *figures, h *honestTally, app *app) {
	if f.peak+f.sockets > memory {
		t.Errorf("the gate had %d MiB of memory, and its sockets %d", f.peak>>20, f.sockets>>20)
	}
	for _, line := range h.failed {
		t.Errorf("an honest delivery was not taken: %s", line)
	}
	if h.fails > len(h.failed) {
		t.Errorf("and %d more", h.fails-len(h.failed))
	}
	runs, strange := app.reported()
	wrong := 0
	for _, id := range h.events {
		if n := runs[id]; n != 1 {
			wrong++
			if wrong <= 20 {
				t.Errorf("event %s ran %d times", id, n)
			}
		}
	}
	if wrong > 20 {
		t.Errorf("and %d more", wrong-20)
	}
	if len(runs) > len(h.events) {
		t.Errorf("%d events ran, of %d", len(runs), len(h.events))
	}
	for path, n := range strange {
		if !unsigned[path] {
			t.Errorf("%d of strangers' requests reached the app at %s", n, path)
		}
	}
	for _, a := range f.attacks {
		if n := a.answered.Load(); n > 0 && !a.open {
			t.Errorf("%s: %d were answered as if they were right", a.name, n)
		}
		if a.begun.Load() == 0 {
			t.Errorf("%s: nothing was sent", a.name)
		}
	}
	if most := int64(evidenceAtOnce + evidenceEach*f.events); f.evidence > most {
		t.Errorf("S08 evidence takes %d bytes, more than %d", f.evidence, most)
	}
}

// Three observed routes may leave 4 MiB each at once, which take some more on disk,
// and each honest event a row or two.
const (
	evidenceAtOnce = 3 * 8 << 20
	evidenceEach   = 4 << 10
)

// newStore returns the store's lines of a configuration, and what measures the
// evidence that lies beside it.
func newStore(t *testing.T) (top string, measure func(stateDir string) int64) {
	switch *store {
	case "sqlite":
		return "", func(dir string) (sum int64) {
			files, err := filepath.Glob(filepath.Join(dir, "oncegate-evidence.db*"))
			if err != nil || len(files) == 0 {
				t.Errorf("no evidence in %s: %v", dir, err)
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
			if err := db.QueryRowContext(t.Context(), "SELECT pg_total_relation_size('oncegate_evidence')").Scan(&sum); err != nil {
				t.Error(err)
			}
			return sum
		}
	}
	t.Fatalf("no store is called %q: sqlite or postgres", *store)
	return "", nil
}
