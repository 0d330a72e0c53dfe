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

// An inboxRig is oncegate with two inboxes, and its store, opened by the same driver. Route now
// delivers at once, and later never within a run.
type inboxRig struct {
	*gate
	store  locktest.Store
	server *testenv.Process
	row    lock.Record // as oncegate accepts one
}

var inboxStores = []string{"SQLite", "PostgreSQL", "MariaDB", "Redis"}

func inboxRoute(name, more string) string {
	return fmt.Sprintf("  %s: {path: /%[1]s, provider: stripe, secrets: %s, mode: inbox, backlog: {count: 100000000}, %s}\n", name, secret, more)
}

func newInboxRig(t *testing.T, binary, app, kind string) *inboxRig {
	r := &inboxRig{}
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

func (r *inboxRig) read(t *testing.T, k lock.Key) lock.Record {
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
func (r *inboxRig) insert(t *testing.T, scope string, n int, due time.Duration) (lock.Key, error) {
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

// fill makes a backlog on route now that is due at a moment, and returns the key of its first.
func (r *inboxRig) fill(t *testing.T, n int, at time.Time) lock.Key {
	first, err := r.insert(t, "now", 1, time.Until(at)-10*time.Millisecond)
	for n--; n > 0 && err == nil; n -= 256 {
		_, err = r.insert(t, "now", min(n, 256), time.Until(at))
	}
	if err != nil {
		t.Fatal(err)
	}
	return first
}

// drain times the delivery of a backlog of n, for whose making there is so much time.
func (r *inboxRig) drain(t *testing.T, n int, d time.Duration) sample {
	at := time.Now().Add(d)
	first := r.fill(t, n, at)
	time.Sleep(time.Until(at))
	testenv.Eventually(t, "workers begin", func() bool { return r.read(t, first).State != lock.StateAccepted })
	start := time.Now()
	testenv.Eventually(t, "nothing is due", func() bool {
		time.Sleep(d / 50) // asking is work for the store too
		due, err := r.store.Due(t.Context(), "bench", "now", 1)
		return err == nil && len(due) == 0 && r.metric(t, "oncegate_inbox_workers") == 0
	})
	return sample{time.Since(start), make([]time.Duration, n)}
}

// An action is a worker that holds nothing.
type action func() error

func (a action) do() error             { return a() }
func (action) Close() error            { return nil }
func (a action) open() (worker, error) { return a, nil }

func perSecond(n float64) func() float64 { return func() float64 { return n } }

// inbox starts oncegate on a kind of store, and returns what adds a cell of it.
func (c *comparison) inbox(kind string) (*inboxRig, func(string, workload) *cell) {
	r := newInboxRig(c.t, c.binary, c.app.addr, kind)
	return r, func(name string, w workload) *cell {
		return c.add(cell{name: name + ", " + kind, workload: w, gate: r.gate, store: r.server})
	}
}

// accepting is what an acknowledgement takes.
func (c *comparison) accepting(kind string) {
	r, add := c.inbox(kind)
	c.rounds = 2*c.rounds - 1 // ten requests decide a round's p99
	insert := action(func() error { _, err := r.insert(c.t, "later", 1, 24*time.Hour); return err })
	plain := add("bare insert, 500 a second", openLoop(perSecond(500), insert.open))
	stored := add("acknowledged, 500 a second", accepted(r.addr, "/later").open(perSecond(500)))
	delivered := add("the same and delivered", accepted(r.addr, "/now").open(perSecond(500)))
	c.cost("p99: acknowledged ÷ bare insert, "+kind, 0, 0, func() float64 { return stored.p(0.99) / plain.p(0.99) })
	c.cost("p99 of that beside its deliveries, ms, "+kind, 0, 0, func() float64 { return delivered.p(0.99) / 1000 })
}

// delivering is how fast a backlog is worked off.
func (c *comparison) delivering(kind string) {
	r, add := c.inbox(kind)
	waiting := add("senders who wait", fresh(r.addr, kib).closed(32))
	c.throughput(add("from a backlog", func(t *testing.T, d time.Duration) sample {
		return r.drain(t, 1+int(waiting.rate()*d.Seconds()), d)
	}), waiting, 0.7, 0)
}

// stuckObject is what an object whose first event always fails, with its queue full, costs the
// events of others: from their sending to the app.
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
	add := func(name string) *cell {
		g := serveGate(c.t, c.binary, strings.TrimPrefix(app.URL, "http://"), "sqlite", inboxRoute("now", "order: arrival, turn: {key: {query: object}}, schedule: 1s"))
		return c.add(cell{name: name, gate: g, workload: openLoop(perSecond(100), func() (worker, error) {
			arrived := make(chan struct{}, 1)
			sender, err := load{g.addr, func(b []byte, n int64) []byte {
				target := fmt.Sprint("/now?object=", n)
				awaited.Store(target, arrived)
				return signed(b, target, fmt.Sprint("evt_", n), kib)
			}, "accepted"}.dial()
			return arrivalWaiter{sender, arrived}, err
		})})
	}
	calm, beside := add("in order, to the app, 100 a second"), add("the same beside a stuck object")
	for range min(lock.MaxQueued, each.Milliseconds()) {
		accepted(beside.gate.addr, "/now?object=stuck").closed(1)(c.t, 0)
	}
	simultaneous(calm, beside)
	c.cost("a stuck object: others' p99 ÷ without, of all rounds", 0, 0, func() float64 { return beside.sample.p(0.99) / calm.sample.p(0.99) })
}

// simultaneous has two cells that follow each other work at the same time, and five times as
// long: a tenth of a p99 can't be told from the disk's moods otherwise. The second one's line
// says nothing of processor time.
func simultaneous(a, b *cell) {
	first, second := a.workload, b.workload
	var kept sample
	a.workload = func(t *testing.T, d time.Duration) sample {
		defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(runtime.NumCPU() + 2)) // each load's clock sleeps on one
		var other sync.WaitGroup
		defer other.Wait()
		other.Go(func() { t.Run("beside", func(t *testing.T) { kept = second(t, 5*d) }) })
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
