package lifecycle

import (
	"context"
	"database/sql"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/janitor"
	"oncegate/lock/store/batcher"
	"oncegate/lock/store/pgstore"
)

// bouncerPool is PgBouncer's default pool size, and podPool is the smallest pool for a pod.
const bouncerPool, podPool = 20, 2

// startConcurrency limits how many pods start at once, because they all share this machine's
// CPUs.
const startConcurrency = 20

// A fleet is a group of simulated pods that share one database.
type fleet struct {
	namespace string
	pods      []*pod
	purges    atomic.Int64 // how often any pod has purged
	runs      sync.Map     // event → how often it took effect
	waited    atomic.Int64
}

type pod struct {
	gate  *lock.Gate
	work  *janitor.Janitor
	store *pgstore.Store
}

func newFleet(t *testing.T, pods int, url string) *fleet {
	t.Helper()
	f := &fleet{namespace: fmt.Sprintf("fleet-%d", pods)}
	for range pods {
		store, err := pgstore.Open(pgstore.Options{URL: url, Pool: podPool})
		if err != nil {
			t.Fatal(err)
		}
		gate := lock.NewGate(batcher.New(store, 30*time.Second), lock.Options{StoreTimeout: 30 * time.Second})
		f.pods = append(f.pods, &pod{gate: gate, store: store})
	}
	t.Cleanup(func() { f.close(t) })
	return f
}

// A purgeCounter counts the calls of Purge.
type purgeCounter struct {
	lock.Catalog
	calls *atomic.Int64
}

func (c purgeCounter) Purge(ctx context.Context, namespace string, limit int) (lock.PurgeResult, error) {
	c.calls.Add(1)
	return c.Catalog.Purge(ctx, namespace, limit)
}

// close stops all pods at the same time, and gives them one minute to finish.
func (f *fleet) close(t *testing.T) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	f.each(len(f.pods), func(i int, p *pod) {
		if p.work != nil {
			p.work.Close()
		}
		if err := p.gate.Close(ctx); err != nil {
			t.Errorf("pod %d: %v", i, err)
		}
		if err := p.store.Close(); err != nil {
			t.Errorf("pod %d: %v", i, err)
		}
	})
}

// each calls do for every pod, with limited concurrency.
func (f *fleet) each(concurrency int, do func(i int, p *pod)) {
	var doing errgroup.Group
	doing.SetLimit(concurrency)
	for i, p := range f.pods {
		doing.Go(func() error { do(i, p); return nil })
	}
	_ = doing.Wait() // always nil
}

// deliver claims an event and, if it gets the claim, records an effect and settles it.
func (f *fleet) deliver(t *testing.T, gate *lock.Gate, event string) lock.Verdict {
	key := lock.KeyOf(f.namespace, "stripe", event)
	d := gate.Begin(t.Context(), &lock.Request{
		Items:  []lock.Item{{Key: key, Text: event}},
		Policy: &lock.Policy{Lease: 30 * time.Second, Retention: time.Hour},
		Wait:   20 * time.Second,
	})
	if d.Waited {
		f.waited.Add(1)
	}
	if d.Err != nil {
		t.Errorf("claiming %s: %v", event, d.Err)
	}
	if d.Verdict != lock.Run {
		return d.Verdict
	}
	if err := d.Attempt.Start(); err != nil {
		t.Errorf("starting the attempt for %s: %v", event, err)
		return lock.Busy
	}
	n, _ := f.runs.LoadOrStore(event, new(atomic.Int64))
	n.(*atomic.Int64).Add(1)
	time.Sleep(5 * time.Millisecond) // the app's work
	d.Attempt.Settle(lock.Outcome{State: lock.StateDone, Cause: lock.CauseResponded, Response: &lock.Response{Status: 200}})
	return d.Verdict
}

// With up to 200 pods, the number of server connections stays bounded, only one pod does the
// background work, and each event takes effect once.
func TestFleetOnOnePostgres(t *testing.T) {
	server := testenv.Postgres(t)
	bouncer := testenv.PgBouncer(t, server, fmt.Sprintf("default_pool_size = %d", bouncerPool), "max_client_conn = 2000")
	for _, c := range []struct {
		name        string
		pods        int
		url         func(database string) string
		connections int64 // maximum number of server connections
	}{
		{"10 pods without a pooler", 10, server.URL, 10 * (podPool + 1)},
		{"1 pod", 1, bouncer.URL, bouncerPool},
		{"20 pods", 20, bouncer.URL, bouncerPool},
		{"200 pods", 200, bouncer.URL, bouncerPool},
	} {
		t.Run(c.name, func(t *testing.T) {
			database := server.Database(t)
			db, err := sql.Open("pgx", server.URL(database))
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { db.Close() })
			f := newFleet(t, c.pods, c.url(database))
			peak := watchConnections(t, db)
			started := time.Now()
			f.connect(t)
			const events, copies, concurrency = 400, 3, 64
			began := time.Now()
			f.deliverAll(t, events, copies, concurrency)
			took := time.Since(began)
			t.Logf("%d deliveries in %v (%.0f a second), %d waited, %d connections", events*copies, took.Round(time.Millisecond),
				events*copies/took.Seconds(), f.waited.Load(), peak())
			ran := 0
			f.runs.Range(func(event, n any) bool {
				ran++
				if n := n.(*atomic.Int64).Load(); n != 1 {
					t.Errorf("%v took effect %d times", event, n)
				}
				return true
			})
			if ran != events+c.pods {
				t.Errorf("%d of %d events took effect", ran, events+c.pods)
			}
			if n := peak(); n > c.connections {
				t.Errorf("the server had %d connections", n)
			}
			// Only one pod should purge, at most once per second.
			if n, bound := f.purges.Load(), int64(time.Since(started)/time.Second)+3; n > bound {
				t.Errorf("the store was purged %d times, want at most %d", n, bound)
			}
		})
	}
}

// connect starts each pod and sends it one event, so that it opens its connections.
func (f *fleet) connect(t *testing.T) {
	f.each(startConcurrency, func(i int, p *pod) {
		p.work = janitor.Start(p.gate, purgeCounter{p.store, &f.purges}, janitor.Options{Namespace: f.namespace, Lease: 6 * time.Second})
		if v := f.deliver(t, p.gate, fmt.Sprint("first of pod ", i)); v != lock.Run {
			t.Errorf("first event of pod %d: verdict %d", i, v)
		}
	})
}

// One oncegate process must not open more connections than docs/reference/kubernetes.md states.
func TestPodConnections(t *testing.T) {
	const atMost = 4 + 2 // claims, delivery log
	server := servers.Postgres(t)
	database := server.Database(t)
	db, err := sql.Open("pgx", server.URL(database))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	app := harness.NewApp(t, testenv.Port(t), func(*harness.Request) harness.Reply { return harness.Reply{Body: []byte("done")} })
	gate := binary.Serve(t, harness.Config{Upstream: app.URL, Routes: harness.StripeRoute, Top: "namespace: pod\nstore: " + server.URL(database)})
	peak := watchConnections(t, db)
	sender := harness.NewSender()
	defer sender.Close()
	for _, resp := range sender.SendAll(t.Context(), gate.URL+harness.WebhookPath, harness.Deliveries(150, 2), 60) {
		harness.WantSuccess(t, resp, "fresh", "replay", "waited")
	}
	if n := peak(); n > atMost || n < 2 {
		t.Errorf("the server had %d connections", n)
	}
}

// deliverAll delivers each event several times in quick succession, to random pods.
func (f *fleet) deliverAll(t *testing.T, events, copies, concurrency int) {
	work := make(chan string)
	var delivering sync.WaitGroup
	for range concurrency {
		delivering.Go(func() {
			for event := range work {
				if v := f.deliver(t, f.pods[rand.IntN(len(f.pods))].gate, event); v != lock.Run && v != lock.Replay {
					t.Errorf("%s: verdict %d", event, v)
				}
			}
		})
	}
	for i := range events {
		for range copies {
			work <- fmt.Sprintf("evt_%d", i)
		}
	}
	close(work)
	delivering.Wait()
}

// watchConnections samples the number of other client connections to the database until the
// test ends. The returned function reports the peak.
func watchConnections(t *testing.T, db *sql.DB) (peak func() int64) {
	t.Helper()
	var highest atomic.Int64
	ctx, stop := context.WithCancel(t.Context())
	var watching sync.WaitGroup
	watching.Go(func() {
		for ctx.Err() == nil {
			var n int64
			err := db.QueryRowContext(ctx, `SELECT count(*) FROM pg_stat_activity
				WHERE datname = current_database() AND pid <> pg_backend_pid() AND backend_type = 'client backend'`).Scan(&n)
			if err != nil && ctx.Err() == nil {
				t.Error(err)
				return
			}
			highest.Store(max(highest.Load(), n))
			time.Sleep(20 * time.Millisecond)
		}
	})
	t.Cleanup(func() {
		stop()
		watching.Wait()
	})
	return highest.Load
}
