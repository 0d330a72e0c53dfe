package claimsapi

import (
	"context"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/config"
	"oncegate/config/configfile"
	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/statetest"
	"oncegate/lock/store/batcher"
	"oncegate/lock/store/memstore"
	"oncegate/lock/store/storetest"
	"oncegate/queue/claimsapi/claimstest"
	"oncegate/queue/claimsapi/wire"
	"oncegate/telemetry/outcome"
)

func TestFilesAreListed(t *testing.T) { testenv.ListedFiles(t) }

const (
	allToken  = "a-token-for-all-of-the-scopes"
	jobsToken = "a-token-for-the-jobs-alone"
	scopes    = `
scopes:
  jobs: {app_limit: 5m}
  pay: {app_limit: 5m, on_unknown: hold}
`
	tokens = `
claims_tokens:
  all: {token: ` + allToken + `, scopes: "*"}
  jobs: {token: ` + jobsToken + `, scopes: jobs/*}
`
)

func load(t testing.TB, text string) *config.Config {
	t.Helper()
	file := filepath.Join(t.TempDir(), "oncegate.yaml")
	if err := os.WriteFile(file, []byte("version: 1\nstate_dir: /srv\n"+text), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := configfile.Load(configfile.Options{Path: file})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// A fixture contains the store and configuration that a test's replicas share.
type fixture struct {
	t         testing.TB
	config    *config.Config
	store     *memstore.Store
	storeDown atomic.Bool // simulates a store outage

	mu      sync.Mutex // guards the fields below
	results []outcome.Result
	runs    []outcome.Report // the reports about attempts
}

func newFixture(t testing.TB, text string) *fixture {
	return &fixture{t: t, config: load(t, text), store: statetest.NewStore(t)}
}

// bubble runs a test with a fake clock and in-memory connections.
func bubble(t *testing.T, test func(*testing.T, *fixture)) {
	synctest.Test(t, func(t *testing.T) { test(t, newFixture(t, scopes+tokens)) })
}

// A replica is a Server with an in-memory listener.
type replica struct {
	*Server
	t        testing.TB
	pipes    chan net.Conn
	closed   chan struct{}
	dead     atomic.Bool // all of this replica's store calls fail
	shutDown func()
}

func (f *fixture) replica() *replica { return f.flakyReplica(storetest.Each()) }

func (f *fixture) flakyReplica(plan func(storetest.Call) storetest.Fault) *replica {
	r := &replica{t: f.t, pipes: make(chan net.Conn), closed: make(chan struct{})}
	store := storetest.NewFlaky(f.store, func(c storetest.Call) storetest.Fault {
		if f.storeDown.Load() || r.dead.Load() {
			return storetest.Before
		}
		return plan(c)
	})
	gate := lock.NewGate(batcher.New(store, f.config.StoreTimeout), lock.Options{StoreTimeout: f.config.StoreTimeout})
	r.Server = New(Options{
		Config: f.config, Gate: gate, Catalog: f.store, StoreUp: func() bool { return !f.storeDown.Load() }, Log: slog.New(slog.DiscardHandler),
		Record: func(_ context.Context, report *outcome.Report) {
			f.mu.Lock()
			defer f.mu.Unlock()
			f.results = append(f.results, report.Result)
			if report.Attempt > 0 {
				f.runs = append(f.runs, *report)
			}
		},
	})
	go r.Serve(r)
	r.shutDown = sync.OnceFunc(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		if err := r.Server.Close(ctx); err != nil {
			f.t.Errorf("Close: %v", err)
		}
		if got := r.InFlight(); got != 0 {
			f.t.Errorf("closed with %d slots in use, want 0", got)
		}
		if got := gate.InFlight(); got != 0 {
			f.t.Errorf("closed with %d attempts in flight, want 0", got)
		}
		gate.Close(ctx)
	})
	f.t.Cleanup(r.shutDown)
	return r
}

func (r *replica) kill()          { r.dead.Store(true); r.shutDown() }
func (r *replica) Addr() net.Addr { return &net.UnixAddr{} }
func (r *replica) Close() error   { close(r.closed); return nil }

func (r *replica) Accept() (net.Conn, error) {
	select {
	case conn := <-r.pipes:
		return conn, nil
	case <-r.closed:
		return nil, net.ErrClosed
	}
}

func (r *replica) dial(context.Context) (net.Conn, error) {
	near, far := net.Pipe()
	select {
	case r.pipes <- far:
		return near, nil
	case <-r.closed:
		return nil, net.ErrClosed
	}
}

// A client wraps claimstest.Client with helpers that fail the test on an unexpected result.
type client struct {
	*claimstest.Client
	t testing.TB
}

func (r *replica) client() client {
	c := claimstest.NewClient("", allToken)
	c.Dial = r.dial
	return client{c, r.t}
}

// restarted returns a client whose replica is replaced after the given time. The connection
// closes without a reply.
func (f *fixture) restarted(after time.Duration) client {
	old, next := f.replica(), f.replica()
	c, at := old.client(), time.Now().Add(after)
	c.Dial = func(ctx context.Context) (net.Conn, error) {
		if !time.Now().Before(at) {
			return next.dial(ctx)
		}
		conn, err := old.dial(ctx)
		time.AfterFunc(time.Until(at), func() {
			conn.Close()
			old.shutDown()
		})
		return conn, err
	}
	return c
}

func expect[T any](t testing.TB, call func(context.Context, T) (wire.Reply, error), item T, want wire.Result) wire.Reply {
	t.Helper()
	reply, err := call(t.Context(), item)
	if err != nil || reply.Result != want {
		t.Fatalf("%T: %+v, %v; want %s", item, reply, err, want)
	}
	return reply
}

func (c client) begin(b wire.BeginRequest, want wire.Result) wire.Reply {
	c.t.Helper()
	return expect(c.t, c.Begin, b, want)
}

func (c client) renew(run wire.Reply, by wire.Renewal, want wire.Result) {
	c.t.Helper()
	expect(c.t, c.Renew, wire.RenewRequest{Handle: run.Handle, Renew: by}, want)
}

func (c client) settle(run wire.Reply, o wire.Outcome, want wire.Result) {
	c.t.Helper()
	expect(c.t, c.Settle, wire.SettleRequest{Handle: run.Handle, Outcome: o, Response: "receipt"}, want)
}

func job(scope string, by wire.Renewal) wire.BeginRequest {
	return wire.BeginRequest{Scope: scope, Key: "k", Renew: by, Holder: "web-1"}
}

// record waits until all goroutines are idle, then reads the claim for key "k".
func (f *fixture) record(scope string) lock.Record {
	synctest.Wait()
	records, err := f.store.Read(context.Background(), []lock.Key{lock.KeyOf(f.config.Namespace, scope, "k")})
	if err != nil {
		f.t.Fatal(err)
	}
	return records[0]
}

func (f *fixture) wantState(scope string, state lock.State, cause lock.Cause) {
	f.t.Helper()
	if got := f.record(scope); got.State != state || got.Cause != cause {
		f.t.Fatalf("the claim is %s (%s), want %s (%s)", got.State, got.Cause, state, cause)
	}
}

func eachRenewal(t *testing.T, test func(*testing.T, *fixture, wire.Renewal)) {
	for _, by := range []wire.Renewal{wire.ByClient, wire.ByConnection} {
		t.Run(string(by), func(t *testing.T) { bubble(t, func(t *testing.T, f *fixture) { test(t, f, by) }) })
	}
}
