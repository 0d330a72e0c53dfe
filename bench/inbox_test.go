//go:build integration

package bench

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/locktest"
	"oncegate/lock/mysqllock"
	"oncegate/lock/pglock"
	"oncegate/lock/redislock"
	"oncegate/lock/sqlitelock"
)

// An inboxFixture is oncegate with two inbox routes, plus direct access to its store. The
// route "now" delivers immediately, and "later" delays events beyond the end of the test.
type inboxFixture struct {
	*gate
	store  locktest.Store
	server *testenv.Process
	row    lock.Record // a real pending record, used as a template
}

var inboxStores = []string{"SQLite", "PostgreSQL", "MariaDB", "Redis"}

func inboxRoute(name, more string) string {
	return fmt.Sprintf("  %s: {path: /%[1]s, provider: stripe, secrets: %s, mode: inbox, backlog: {count: 100000000}, %s}\n", name, secret, more)
}

func newInboxFixture(t *testing.T, binary, app, kind string) *inboxFixture {
	r := &inboxFixture{}
	var url string
	var err error
	switch kind {
	case "SQLite":
		path := filepath.Join(t.TempDir(), "claims.db")
		url, r.store = "sqlite:"+path, sqlitelock.Open(path, sqlitelock.Options{})
	case "PostgreSQL":
		pg := postgres(t)
		url, r.server = pg.URL(pg.Database(t)), pg.Process
		r.store, err = pglock.Open(pglock.Options{URL: url})
	case "MariaDB":
		maria := mariaDB(t)
		url, r.server = maria.URL(maria.Database(t)), maria.Process
		r.store, err = mysqllock.Open(mysqllock.Options{URL: url})
	case "Redis":
		redis := testenv.Redis(t)
		url, r.server = redis.URL, redis.Process
		r.store, err = redislock.Open(redislock.Options{URL: url})
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.store.Close() })
	r.gate = serveGate(t, binary, app, url, inboxRoute("now", "concurrency: 32")+inboxRoute("later", "delay: {for: 24h}"))
	load{r.addr, func(b []byte, _ int64) []byte { return signed(b, "/later", "evt_first", kib) }, "accepted"}.closed(1)(t, 0)
	r.row = r.read(t, lock.KeyOf("bench", "later", "evt_first"))
	return r
}

func (r *inboxFixture) read(t *testing.T, k lock.Key) lock.Record {
	records, err := r.store.Read(t.Context(), []lock.Key{k})
	if err != nil {
		t.Fatal(err)
	}
	return records[0]
}

func accepted(addr, target string) load {
	return load{addr, func(b []byte, n int64) []byte { return signed(b, target, fmt.Sprint("evt_", n), kib) }, "accepted"}
}

// insert stores n more rows, in one round trip, and returns the first one's key.
func (r *inboxFixture) insert(t *testing.T, scope string, n int, due time.Duration) (lock.Key, error) {
	batch := make([]lock.Change, n)
	for i := range batch {
		row := r.row
		row.Text = fmt.Sprint("evt_", requests.Add(1))
		row.Key, row.Version, row.Due = lock.KeyOf("bench", scope, row.Text), lock.NewVersion(), due
		batch[i] = lock.Change{Next: row, Seen: true}
	}
	_, err := r.store.Apply(t.Context(), batch)
	return batch[0].Next.Key, err
}

// fill adds n events to the route "now" that are due at the given time. It returns the first
// one's key.
func (r *inboxFixture) fill(t *testing.T, n int, at time.Time) lock.Key {
	first, err := r.insert(t, "now", 1, time.Until(at)-10*time.Millisecond)
	for n--; n > 0 && err == nil; n -= 256 {
		_, err = r.insert(t, "now", min(n, 256), time.Until(at))
	}
	if err != nil {
		t.Fatal(err)
	}
	return first
}

// drain creates a backlog of n events that is due after d, and times its delivery.
func (r *inboxFixture) drain(t *testing.T, n int, d time.Duration) sample {
	at := time.Now().Add(d)
	first := r.fill(t, n, at)
	time.Sleep(time.Until(at))
	testenv.Eventually(t, "workers begin", func() bool { return r.read(t, first).State != lock.StateAccepted })
	start := time.Now()
	testenv.Eventually(t, "nothing is due", func() bool {
		time.Sleep(d / 50) // frequent polling would load the store
		due, err := r.store.Due(t.Context(), "bench", "now", 1)
		return err == nil && len(due) == 0 && r.metric(t, "oncegate_inbox_workers") == 0
	})
	return sample{time.Since(start), make([]time.Duration, n)}
}

// An action adapts a function to the worker interface.
type action func() error

func (a action) do() error             { return a() }
func (action) Close() error            { return nil }
func (a action) open() (worker, error) { return a, nil }

func perSecond(n float64) func() float64 { return func() float64 { return n } }

// inbox starts oncegate on the given kind of store, and returns a function that adds
// benchmarks for it.
func (c *comparison) inbox(kind string) (*inboxFixture, func(string, workload) *benchmark) {
	r := newInboxFixture(c.t, c.binary, c.app.addr, kind)
	return r, func(name string, w workload) *benchmark {
		return c.add(benchmark{name: name + ", " + kind, workload: w, gate: r.gate, store: r.server})
	}
}

// accepting measures how long the inbox takes to acknowledge an event.
func (c *comparison) accepting(kind string) {
	r, add := c.inbox(kind)
	// Use more rounds than usual. The p99 of one round is noisy, because it depends on only
	// about ten requests.
	c.rounds = 2*c.rounds - 1
	insert := action(func() error { _, err := r.insert(c.t, "later", 1, 24*time.Hour); return err })
	plain := add("bare insert, 500/s", openLoop(perSecond(500), insert.open))
	stored := add("acknowledged, 500/s", accepted(r.addr, "/later").open(perSecond(500)))
	delivered := add("acknowledged and delivered", accepted(r.addr, "/now").open(perSecond(500)))
	c.cost("p99: acknowledged ÷ bare insert, "+kind, 0, 0, func() float64 { return stored.p(0.99) / plain.p(0.99) })
	c.cost("p99 to acknowledge while delivering, ms, "+kind, 0, 0, func() float64 { return delivered.p(0.99) / 1000 })
}

// delivering measures how fast the inbox delivers a backlog.
func (c *comparison) delivering(kind string) {
	r, add := c.inbox(kind)
	waiting := add("synchronous deliveries", fresh(r.addr, kib).closed(32))
	c.throughput(add("from a backlog", func(t *testing.T, d time.Duration) sample {
		return r.drain(t, 1+int(waiting.rate()*d.Seconds()), d)
	}), waiting, 0.7, 0)
}

// stuckObject measures how much an object with a failing event and a full queue delays other
// objects' events.
func (c *comparison) stuckObject() {
	var awaited sync.Map
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if arrived, ok := awaited.LoadAndDelete(req.RequestURI); ok {
			arrived.(chan struct{}) <- struct{}{}
		} else {
			w.WriteHeader(http.StatusConflict)
		}
	}))
	c.t.Cleanup(app.Close)
	add := func(name string) *benchmark {
		g := serveGate(c.t, c.binary, strings.TrimPrefix(app.URL, "http://"), "sqlite", inboxRoute("now", "order: arrival, lock: {key: {query: object}}, schedule: 1s"))
		return c.add(benchmark{name: name, gate: g, workload: openLoop(perSecond(100), func() (worker, error) {
			arrived := make(chan struct{}, 1)
			sender, err := load{g.addr, func(b []byte, n int64) []byte {
				target := fmt.Sprint("/now?object=", n)
				awaited.Store(target, arrived)
				return signed(b, target, fmt.Sprint("evt_", n), kib)
			}, "accepted"}.dial()
			return arrivalWaiter{sender, arrived}, err
		})})
	}
	idle, loaded := add("ordered delivery, 100/s"), add("ordered delivery with a stuck object")
	for range min(lock.MaxQueued, each.Milliseconds()) {
		accepted(loaded.gate.addr, "/now?object=stuck").closed(1)(c.t, 0)
	}
	simultaneous(idle, loaded)
	c.cost("p99 of other events, all rounds: with a stuck object ÷ without", 0, 0, func() float64 { return loaded.sample.p(0.99) / idle.sample.p(0.99) })
}

// simultaneous makes two consecutive benchmarks run at the same time, and five times as
// long, so that disk noise affects both equally. The CPU time reported for b is meaningless.
func simultaneous(a, b *benchmark) {
	first, second := a.workload, b.workload
	var kept sample
	a.workload = func(t *testing.T, d time.Duration) sample {
		defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(runtime.NumCPU() + 2)) // each load's pacer blocks one thread
		var other sync.WaitGroup
		defer other.Wait()
		other.Go(func() { t.Run("concurrent", func(t *testing.T) { kept = second(t, 5*d) }) })
		return first(t, 5*d)
	}
	b.workload = func(*testing.T, time.Duration) sample { return kept }
}

type arrivalWaiter struct {
	worker
	arrived chan struct{}
}

func (w arrivalWaiter) do() error {
	if err := w.worker.do(); err != nil {
		return err
	}
	select {
	case <-w.arrived:
		return nil
	case <-time.After(time.Minute):
		return fmt.Errorf("an event has not reached the app within %s", time.Minute)
	}
}
