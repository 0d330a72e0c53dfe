package faults

import (
	"context"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// spread is the period over which a scenario's events are first sent.
const spread = 6 * time.Second

// Options configures a scenario.
type Options struct {
	Binary *harness.Binary
	Store  *Store
	Policy Policy
	Inbox  Inbox
	Seed   int64
	Events int
	// Flood adds unauthenticated traffic.
	Flood bool
	// Workers uses the claims API instead of webhooks.
	Workers bool
	// Only, if set, is the only kind of fault to inject.
	Only string
	// Env is added to the replicas' environment.
	Env []string
	// Retries is how long the sender keeps retrying after the last fault. Zero means 90 s.
	Retries time.Duration
}

// NoFaults reports whether the scenario has no injected faults, only app failures. This
// applies to one seed in four.
func (o Options) NoFaults() bool { return o.Seed%4 == 3 }

// Clocks reports whether the scenario moves the store's clock. This applies to one seed in
// four.
func (o Options) Clocks() bool { return o.Seed%4 == 1 }

// Leaps reports whether the store's clock also jumps once by more than the lease and
// app_limit. Only the guarantees of on_unknown: retry still apply after such a jump.
func (o Options) Leaps() bool { return o.Clocks() && o.Policy != Hold && o.Seed/8%2 == 0 }

// appLimit returns the replicas' app_limit setting.
func (o Options) appLimit() time.Duration {
	if o.Clocks() {
		return appLimit + maxClockStep
	}
	return appLimit
}

// A gate is one of a scenario's two oncegate processes.
type gate struct {
	*harness.Gate
	number         int
	toApp, toStore *Wire
	incarnation    *Incarnation
	claims         string // address of the claims API, if enabled
}

// A scenario contains the processes and the state of one test run.
type scenario struct {
	Options
	gates    []*gate
	app      *testenv.Process
	store    *Store
	file     string // path of the SQLite database
	clock    Clock
	lan      *lan // nil if network namespaces are unavailable
	disk     disk // contains the gates' state directories
	ownDisk  bool
	ledger   *ledger
	appDB    string // path of the ledger's file
	operator *operator
	sender   *sender
	record   *Record
	injected map[string]int
}

// RunScenario runs a scenario and returns the record to pass to Check, and its statistics.
func RunScenario(t *testing.T, o Options) (*Record, *Stats) {
	if o.Retries == 0 {
		o.Retries = 90 * time.Second
	}
	w := newScenario(t, o)
	rng := rand.New(rand.NewPCG(uint64(o.Seed), 1))
	events := w.newEvents()

	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	operating, endOperating := context.WithCancel(ctx)
	var others, sending sync.WaitGroup
	defer others.Wait()
	defer endOperating()
	others.Go(func() { w.record.Log = w.collectLogs(operating) })
	if len(w.operator.statuses) > 0 {
		others.Go(func() {
			if err := w.operator.work(operating); err != nil {
				t.Errorf("the operator: %v", err)
			}
		})
	}
	trying, endTrying := context.WithCancel(ctx)
	defer sending.Wait()
	defer endTrying()
	for _, e := range events {
		own := rand.New(rand.NewPCG(uint64(o.Seed), rng.Uint64()))
		sending.Go(func() { w.sender.untilOK(trying, e, own) })
	}
	if o.Flood {
		f := newFlood(w.gates)
		defer f.end()
		defer func() { w.record.ForgedOK, w.injected[flooded] = f.results(t) }()
	}
	if !o.NoFaults() {
		w.injectFaults(t, ctx, o.planFaults(rng, spread+2*time.Second))
	}
	late := time.AfterFunc(o.Retries, endTrying)
	defer late.Stop()
	sending.Wait()
	if o.Inbox != "" {
		w.drain(t, ctx)
	}
	after, endAfter := context.WithTimeout(ctx, o.Retries)
	defer endAfter()
	w.sender.replays(after, events)
	w.close(t)
	endOperating()
	others.Wait()
	return w.record, w.stats()
}

func newScenario(t *testing.T, o Options) *scenario {
	dir := testenv.DataDir(t)
	w := &scenario{
		Options: o, store: o.Store, appDB: filepath.Join(dir, "ledger.db"),
		record: &Record{Policy: o.Policy, Inbox: o.Inbox, Seed: o.Seed, Workers: o.Workers}, injected: map[string]int{},
	}
	w.disk, w.ownDisk = newDisk(t)
	w.file = filepath.Join(w.disk.dir, "claims.db")
	w.clock = Clock{Store: o.Store, File: w.file}
	t.Cleanup(func() {
		if err := o.Store.setClock(0); err != nil {
			t.Errorf("the store's clock: %v", err)
		}
	})
	w.lan = newNetworks(t)
	var err error
	if w.ledger, err = openLedger(w.appDB); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { w.ledger.db.Close() })
	spec := appSpec{Seed: o.Seed, Ledger: w.appDB, Policy: o.Policy}
	for range 2 {
		spec.Addrs = append(spec.Addrs, fmt.Sprintf("127.0.0.1:%d", testenv.Port(t)))
	}
	w.app = startApp(t, spec)
	for i, addr := range spec.Addrs {
		w.gates = append(w.gates, w.newGate(t, i, addr))
	}
	w.sender = &sender{gates: w.gates, http: harness.NewSender()}
	// Inbox scenarios have many events, whose retries could overload the replicas without a
	// backoff.
	if o.Inbox != "" {
		w.sender.backoff = time.Duration(o.Events) * ms
	}
	t.Cleanup(w.sender.http.Close)
	w.operator = &operator{gates: w.gates, ledger: w.ledger, statuses: o.operatorStatuses(), decided: map[string]bool{}}
	return w
}

func (w *scenario) newGate(t *testing.T, number int, app string) *gate {
	g := &gate{number: number, toApp: NewWire(t, w.host(toApp, -1), app, uint64(w.Seed)+uint64(number))}
	at := w.store.URL(w.file)
	if w.store.Server != nil {
		g.toStore = NewWire(t, w.host(toStore, -1), w.store.Addr, uint64(w.Seed)+2+uint64(number))
		at = w.store.url(g.toStore.Addr)
	}
	top, inbox := w.Inbox.settings(number)
	route := harness.StripeRoute + inbox + "    wait: 1s\n    on_unknown: " + w.Policy.onUnknown() + "\n"
	if w.Policy != Hold {
		// The test app can return 404 after the event took effect, so 404 must count as an
		// unknown outcome. That is the default only with on_unknown: hold.
		route += "    unknown_statuses: [404, 5xx, -503]\n"
	}
	state, err := w.disk.folder(fmt.Sprint("state", number))
	if err != nil {
		t.Fatal(err)
	}
	if w.Workers {
		g.claims = "unix:" + testenv.Dir(t) + "/claims.sock"
		top += w.claimsAPI(g)
	}
	var wrapper []string
	if w.lan != nil {
		wrapper = w.lan.wrapper(number)
	}
	g.Gate = w.Binary.Serve(t, harness.Config{
		Upstream: "http://" + g.toApp.Addr, Routes: route, Env: w.Env, StateDir: state, Host: w.host(front, number), Wrapper: wrapper,
		Top: top + fmt.Sprintf("namespace: w%d-%s\nmax_unknown_attempts: 0\nstore: {url: %q}\nlease: %v\napp_limit: %v\nstore_timeout: %v\ndrain_timeout: 3s\nlog_level: warn\n",
			w.Seed, w.Policy, at, lease, w.appLimit(), storeTimeout),
	})
	w.recordStart(g)
	return g
}

// host returns the IP address of oncegate replica number gate on a network. If gate is -1,
// it returns the address that the app, store and sender share.
func (w *scenario) host(network, gate int) string {
	if w.lan == nil {
		return "127.0.0.1"
	}
	return w.lan.addr(network, gate)
}

// recordStart records that the replica has a new process.
func (w *scenario) recordStart(g *gate) {
	g.incarnation = &Incarnation{Gate: g.number, From: time.Now()}
	w.record.Incarnations = append(w.record.Incarnations, g.incarnation)
}

// restart starts a stopped replica without waiting until it is ready.
func (w *scenario) restart(t *testing.T, g *gate) {
	w.recordStart(g)
	g.Spawn(t)
}

// count records the current value of g's metric for possible second runs. It records nothing
// if the metric cannot be read, as when g is still starting.
func (w *scenario) count(t *testing.T, g *gate) {
	at := time.Now()
	if n, err := g.TryMetric("oncegate_possible_second_runs_total"); err == nil {
		g.incarnation.Counted = append(g.incarnation.Counted, Count{at, int(n)})
	} else {
		t.Logf("could not read the metrics of gate %d: %v", g.number, err)
	}
}

// close waits for the last runs to end and completes the record.
func (w *scenario) close(t *testing.T) {
	for _, g := range w.gates {
		w.count(t, g)
	}
	time.Sleep(runLimit)
	runs, err := w.ledger.runs()
	if err != nil {
		t.Fatal(err)
	}
	w.record.Runs = runs
	for _, g := range w.gates {
		w.record.Exchanges = append(w.record.Exchanges, g.toApp.Exchanges()...)
	}
	w.sender.mu.Lock()
	defer w.sender.mu.Unlock()
	w.record.Deliveries = w.sender.deliveries
	w.operator.mu.Lock()
	defer w.operator.mu.Unlock()
	w.record.Decided = w.operator.decided
}
