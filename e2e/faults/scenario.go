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
	sc := newScenario(t, o)
	rng := rand.New(rand.NewPCG(uint64(o.Seed), 1))
	events := sc.newEvents()
	sc.sender.events = events

	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	collecting, endCollecting := context.WithCancel(ctx)
	operating, endOperating := context.WithCancel(ctx)
	var collector, operator, sending sync.WaitGroup
	defer collector.Wait()
	defer endCollecting()
	defer operator.Wait()
	defer endOperating()
	collector.Go(func() { sc.record.Log = sc.collectLogs(collecting) })
	if len(sc.operator.statuses) > 0 {
		operator.Go(func() {
			if err := sc.operator.work(operating); err != nil {
				t.Errorf("the operator: %v", err)
			}
		})
	}
	trying, endTrying := context.WithCancel(ctx)
	defer sending.Wait()
	defer endTrying()
	for _, e := range events {
		own := rand.New(rand.NewPCG(uint64(o.Seed), rng.Uint64()))
		sending.Go(func() { sc.sender.untilOK(trying, e, own) })
	}
	if o.Flood {
		f := newFlood(sc.gates)
		defer f.end()
		defer func() { sc.record.ForgedOK, sc.injected[flooded] = f.results(t) }()
	}
	if !o.NoFaults() {
		sc.injectFaults(t, ctx, o.planFaults(rng, spread+2*time.Second))
	}
	late := time.AfterFunc(o.Retries, endTrying)
	defer late.Stop()
	sending.Wait()
	if o.Inbox != "" {
		sc.drain(t, ctx)
	}
	after, endAfter := context.WithTimeout(ctx, o.Retries)
	defer endAfter()
	sc.sender.replays(after, events)
	endOperating()
	operator.Wait()
	sc.close(t)
	endCollecting()
	collector.Wait()
	return sc.record, sc.stats()
}

func newScenario(t *testing.T, o Options) *scenario {
	dir := testenv.DataDir(t)
	sc := &scenario{
		Options: o, store: o.Store, appDB: filepath.Join(dir, "ledger.db"),
		record: &Record{Policy: o.Policy, Inbox: o.Inbox, Seed: o.Seed, Workers: o.Workers, OperatorResends: o.resends()}, injected: map[string]int{},
	}
	sc.disk, sc.ownDisk = newDisk(t)
	sc.file = filepath.Join(sc.disk.dir, "claims.db")
	sc.clock = Clock{Store: o.Store, File: sc.file}
	t.Cleanup(func() {
		if err := o.Store.setClock(0); err != nil {
			t.Errorf("the store's clock: %v", err)
		}
	})
	sc.lan = newNetworks(t)
	var err error
	if sc.ledger, err = openLedger(sc.appDB); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { sc.ledger.db.Close() })
	spec := appSpec{Seed: o.Seed, Ledger: sc.appDB, Policy: o.Policy}
	for range 2 {
		spec.Addrs = append(spec.Addrs, fmt.Sprintf("127.0.0.1:%d", testenv.Port(t)))
	}
	sc.app = startApp(t, spec)
	for i, addr := range spec.Addrs {
		sc.gates = append(sc.gates, sc.newGate(t, i, addr))
	}
	sc.sender = &sender{gates: sc.gates, http: harness.NewSender(), shape: o.Shape()}
	// Inbox scenarios have many events, whose retries could overload the replicas without a
	// backoff.
	if o.Inbox != "" {
		sc.sender.backoff = time.Duration(o.Events) * ms
	}
	t.Cleanup(sc.sender.http.Close)
	sc.operator = &operator{
		gates: sc.gates, ledger: sc.ledger, seed: o.Seed, statuses: o.operatorStatuses(), resends: o.resends(),
		decided: map[string]bool{}, busy: map[int]bool{},
	}
	return sc
}

func (sc *scenario) newGate(t *testing.T, number int, app string) *gate {
	g := &gate{number: number, toApp: NewWire(t, sc.host(toApp, -1), app, uint64(sc.Seed)+uint64(number))}
	at := sc.store.URL(sc.file)
	if sc.store.Server != nil {
		g.toStore = NewWire(t, sc.host(toStore, -1), sc.store.Addr, uint64(sc.Seed)+2+uint64(number))
		at = sc.store.url(g.toStore.Addr)
	}
	top, inbox := sc.Inbox.settings(number)
	route := harness.StripeRoute + inbox + "    wait: 1s\n    on_unknown: " + sc.Policy.onUnknown() + "\n"
	if sc.resends() {
		route += "    store_requests: full\n" + sc.Shape().settings(number)
	}
	if sc.Policy != Hold {
		// The test app can return 404 after the event took effect, so 404 must count as an
		// unknown outcome. That is the default only with on_unknown: hold.
		route += "    unknown_statuses: [404, 5xx, -503]\n"
	}
	state, err := sc.disk.folder(fmt.Sprint("state", number))
	if err != nil {
		t.Fatal(err)
	}
	if sc.Workers {
		g.claims = "unix:" + testenv.Dir(t) + "/claims.sock"
		top += sc.claimsAPI(g)
	}
	var wrapper []string
	if sc.lan != nil {
		wrapper = sc.lan.wrapper(number)
	}
	g.Gate = sc.Binary.Serve(t, harness.Config{
		Upstream: "http://" + g.toApp.Addr, Routes: route, Env: sc.Env, StateDir: state, Host: sc.host(front, number), Wrapper: wrapper,
		Top: top + fmt.Sprintf("namespace: w%d-%s\nmax_unknown_attempts: 0\nstore: {url: %q}\nlease: %v\napp_limit: %v\nstore_timeout: %v\ndrain_timeout: 3s\nlog_level: warn\n",
			sc.Seed, sc.Policy, at, lease, sc.appLimit(), storeTimeout),
	})
	sc.recordStart(g)
	return g
}

// host returns the IP address of oncegate replica number gate on a network. If gate is -1,
// it returns the address that the app, store and sender share.
func (sc *scenario) host(network, gate int) string {
	if sc.lan == nil {
		return "127.0.0.1"
	}
	return sc.lan.addr(network, gate)
}

// recordStart records that the replica has a new process.
func (sc *scenario) recordStart(g *gate) {
	g.incarnation = &Incarnation{Gate: g.number, From: time.Now()}
	sc.record.Incarnations = append(sc.record.Incarnations, g.incarnation)
}

// restart starts a stopped replica without waiting until it is ready.
func (sc *scenario) restart(t *testing.T, g *gate) {
	sc.recordStart(g)
	g.Spawn(t)
}

// count records the current value of g's metric for possible second runs. It records nothing
// if the metric cannot be read, as when g is still starting.
func (sc *scenario) count(t *testing.T, g *gate) {
	at := time.Now()
	if n, err := g.TryMetric("oncegate_possible_second_runs_total"); err == nil {
		g.incarnation.Counted = append(g.incarnation.Counted, Count{at, int(n)})
	} else {
		t.Logf("could not read the metrics of gate %d: %v", g.number, err)
	}
}

// close waits for the last runs to end and completes the record.
func (sc *scenario) close(t *testing.T) {
	for _, g := range sc.gates {
		sc.count(t, g)
	}
	time.Sleep(runLimit)
	runs, err := sc.ledger.runs()
	if err != nil {
		t.Fatal(err)
	}
	sc.record.Runs = runs
	if sc.record.Ignored, err = sc.ledger.ignored(); err != nil {
		t.Fatal(err)
	}
	for _, g := range sc.gates {
		sc.record.Exchanges = append(sc.record.Exchanges, g.toApp.Exchanges()...)
		sc.record.Accounts = append(sc.record.Accounts, g.account(t))
	}
	sc.sender.mu.Lock()
	defer sc.sender.mu.Unlock()
	sc.record.Deliveries = sc.sender.deliveries
	sc.operator.mu.Lock()
	defer sc.operator.mu.Unlock()
	sc.record.Decided = sc.operator.decided
	sc.record.Resends = sc.operator.sent
	sc.record.Faults = append(sc.record.Faults, sc.operator.faults...)
}
