// Package enginetest runs an [engine.Engine] in front of a fake app, for the tests of the engine
// and its callers. It opens no sockets, so it works in the simulated time of testing/synctest.
package enginetest

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"

	"oncegate/config/configfile"
	"oncegate/engine"
	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/statetest"
	"oncegate/lock/store/storetest"
	"oncegate/telemetry"
)

// Namespace is the namespace of every Fixture.
const Namespace = "shop"

// A Store is a claim store that can be listed.
type Store interface {
	lock.Store
	lock.Catalog
}

// FailingStore returns an empty store whose reads and writes fail if fails returns true. batch is
// nil for a read.
func FailingStore(t *testing.T, fails func(batch []lock.Change) bool) Store {
	s := statetest.NewStore(t)
	flaky := storetest.NewFlaky(s, func(c storetest.Call) storetest.Fault {
		if fails(c.Batch) {
			return storetest.Before
		}
		return storetest.NoFault
	})
	return struct {
		lock.Store
		lock.Catalog
	}{flaky, s}
}

// An Inbox is an inbox with workers. Package queue/dispatch, in a higher layer, implements it.
type Inbox interface {
	engine.Inbox
	Attach(*engine.Engine)
	Start()
	Stop()
	Wait()
}

// A Fixture is one replica of oncegate without its listeners.
type Fixture struct {
	T      *testing.T
	Engine *engine.Engine
	Gate   *lock.Gate
	Store  Store
	// Inbox delivers nothing until the test calls its Start method.
	Inbox Inbox
	// App receives the deliveries of every route and queue, until the Engine is reloaded.
	App *App
	// Log contains one JSON object on each line.
	Log *testenv.Buffer
}

// New starts a Fixture. It adds version, namespace, upstream and state_dir to the YAML
// configuration. When the test ends, it stops the Fixture and checks that no capacity has leaked.
func New(t *testing.T, s Store, yaml string, newInbox func(*lock.Gate, *slog.Logger) Inbox) *Fixture {
	t.Helper()
	yaml = "version: 1\nnamespace: " + Namespace + "\nupstream: http://127.0.0.1:1\nstate_dir: " + t.TempDir() + "\n" + yaml
	c, err := configfile.Load(configfile.Options{Path: "test.yaml", Overlay: map[string]string{"test.yaml": yaml}})
	if err != nil {
		t.Fatal(err)
	}
	f := &Fixture{T: t, Store: s, App: &App{t: t}, Log: new(testenv.Buffer)}
	log := slog.New(slog.NewJSONHandler(f.Log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	tel, err := telemetry.New(t.Context(), telemetry.Options{Log: log})
	if err != nil {
		t.Fatal(err)
	}
	f.Gate = lock.NewGate(s, lock.Options{StoreTimeout: c.StoreTimeout, Observe: tel.Claim})
	f.Inbox = newInbox(f.Gate, log)
	f.Engine, err = engine.New(engine.Options{Config: c, Gate: f.Gate, Catalog: s, Inbox: f.Inbox, Telemetry: tel, Log: log})
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range f.Engine.Table().All {
		r.App = f.App
	}
	f.Inbox.Attach(f.Engine)
	t.Cleanup(f.stop)
	return f
}

func (f *Fixture) stop() {
	f.Inbox.Stop()
	_ = f.Gate.Close(context.Background()) // fails if the test has left the store unavailable
	f.Inbox.Wait()
	if err := f.Engine.Close(); err != nil {
		f.T.Error(err)
	}
	if n, bytes := f.Engine.InFlight(); n != 0 || bytes != 0 {
		f.T.Errorf("%d deliveries and %d bytes are left in flight", n, bytes)
	}
}

// Run runs a subtest in simulated time.
func Run(t *testing.T, name string, test func(*testing.T)) {
	t.Helper()
	t.Run(name, func(t *testing.T) { synctest.Test(t, test) })
}

// Claim returns the claim on an event of the first route or queue.
func (f *Fixture) Claim(key string) *lock.Record {
	f.T.Helper()
	claim, err := f.Engine.ReadClaim(f.Engine.Table().All[0], key)
	if err != nil {
		f.T.Fatal(err)
	}
	return &claim
}

// Claims returns the claims of the first route or queue, up to 1,000 of them.
func (f *Fixture) Claims() []lock.Record {
	f.T.Helper()
	filter := lock.Filter{Namespace: Namespace, Scope: f.Engine.Table().All[0].Scope}
	claims, err := f.Store.List(f.T.Context(), filter, lock.Cursor{}, 1000)
	if err != nil {
		f.T.Fatal(err)
	}
	return claims
}

// OnlyClaim is like Claims, but fails the test unless there is exactly one claim.
func (f *Fixture) OnlyClaim() lock.Record {
	f.T.Helper()
	claims := f.Claims()
	if len(claims) != 1 {
		f.T.Fatalf("got %d claims, want 1", len(claims))
	}
	return claims[0]
}

// AwaitState waits until an event is in a state after an attempt, and returns its claim.
func (f *Fixture) AwaitState(key string, state lock.State) (claim *lock.Record) {
	f.T.Helper()
	testenv.Eventually(f.T, key+" is "+state.String(), func() bool {
		claim = f.Claim(key)
		return claim.State == state && claim.Attempt > 0
	})
	return claim
}
