package cli

import (
	"errors"
	"io"
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"

	"oncegate/cmd/oncegate/internal/stores"
	"oncegate/config"
	"oncegate/install/setup"
	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/journal"
	"oncegate/lock/store/continuity"
	"oncegate/lock/store/storetest"
	"oncegate/telemetry/deliverylog"
)

// moveTargets returns an empty store of each kind. A second SQLite file stands in for a server, and
// the integration tests add the real ones.
var moveTargets = map[string]func(*testing.T) config.Store{
	"SQLite": func(t *testing.T) config.Store { return config.Store{Kind: "sqlite", Path: t.TempDir() + "/new.db"} },
}

// A moveFixture is a site that has used SQLite, and whose configuration names a new store.
type moveFixture struct {
	*testing.T
	config      *config.Config
	old, target stores.Backend
}

func forEachTarget(t *testing.T, test func(moveFixture)) {
	for name, store := range moveTargets {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			f := moveFixture{T: t, config: &config.Config{Namespace: "shop", StateDir: dir, JournalDir: dir, DeliveryLogRetention: time.Hour, Store: store(t)}}
			f.old = f.open(onSQLite(f.config))
			f.target = f.open(f.config)
			guard := continuity.NewGuard(f.old, nil, continuity.Options{Namespace: "shop", Dir: dir, Timeout: time.Minute, Log: slog.New(slog.DiscardHandler)})
			f.must(guard.Verify(t.Context()))
			guard.Stop(t.Context())
			test(f)
		})
	}
}

func (f moveFixture) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f moveFixture) open(c *config.Config) stores.Backend {
	store, err := stores.Open(c)
	f.must(err)
	f.Cleanup(func() { store.Close() })
	f.must(store.Migrate(f.Context()))
	return store
}

func eventKey(event string) lock.Key { return lock.KeyOf("shop", "stripe", event) }

func (f moveFixture) get(store lock.Store, event string) lock.Record {
	found, err := store.Read(f.Context(), []lock.Key{eventKey(event)})
	f.must(err)
	return found[0]
}

// put gives an event a state. An event in the state accepted waits in the inbox.
func (f moveFixture) put(store lock.Store, event string, state lock.State) {
	r := lock.Record{Key: eventKey(event), Text: event, Version: lock.NewVersion(), State: state, Retain: time.Hour, Request: lock.Seal([]byte("request"))}
	if state == lock.StateAccepted {
		r.Flags = lock.FlagAcknowledged
		r.Schedule.Due = lock.DueNow
	}
	_, err := store.Apply(f.Context(), []lock.Change{{Expect: f.get(store, event).Version, Next: r}})
	f.must(err)
}

func (f moveFixture) wantState(event string, want lock.State) {
	f.Helper()
	if got := f.get(f.target, event).State; got != want {
		f.Errorf("%s is %s in the new store, want %s", event, got, want)
	}
}

// audit writes the one entry of the old store's audit log.
func (f moveFixture) audit(reason string) {
	log, err := stores.OpenDeliveryLog(onSQLite(f.config))
	f.must(err)
	defer log.Close()
	entry := deliverylog.Entry{ID: deliverylog.ID{1}, Key: eventKey("held"), Kind: deliverylog.KindDecision, First: time.Now(), Last: time.Now(), Count: 1, Result: "retry"}
	entry.Why = reason
	f.must(log.Write(f.Context(), []deliverylog.Entry{entry}))
}

func (f moveFixture) wantAudit(want string) {
	f.Helper()
	log, err := stores.OpenDeliveryLog(f.config)
	f.must(err)
	defer log.Close()
	entries, err := log.Find(f.Context(), deliverylog.Query{Namespace: "shop", Decisions: true, Limit: 10})
	if err != nil || len(entries) != 1 || entries[0].Why != want {
		f.Errorf("the new audit log has %+v and the error %v, want one entry with %q", entries, err, want)
	}
}

// move copies the events. commitErr is the result of switching the site's files.
func (f moveFixture) move(commitErr error) error {
	p := &program{stdout: io.Discard, stderr: io.Discard}
	return p.copySQLite(f.Context(), f.config, func() error { return commitErr })
}

var errFullDisk = errors.New("the disk is full")

func TestMoveThatIsRepeatedCopiesTheCurrentEvents(t *testing.T) {
	forEachTarget(t, func(f moveFixture) {
		f.put(f.old, "held", lock.StateUnknown)
		f.put(f.old, "ran", lock.StateAccepted)
		f.put(f.old, "waits", lock.StateAccepted)
		f.audit("first reason")
		if err := f.move(errFullDisk); !errors.Is(err, errFullDisk) {
			f.Fatalf("the first move returned %v, want the error of its commit", err)
		}
		time.Sleep(2 * time.Millisecond) // so that the next write has a later time
		f.put(f.old, "ran", lock.StateDone)
		f.audit("second reason")

		f.must(f.move(nil))
		f.wantState("held", lock.StateUnknown)
		f.wantState("ran", lock.StateDone)
		f.wantAudit("second reason")
		due, err := f.target.Due(f.Context(), "shop", "stripe", 10)
		if err != nil || len(due) != 1 || due[0].Key != eventKey("waits") {
			f.Errorf("the new inbox has %d events and the error %v, want only the one that waits", len(due), err)
		}
	})
}

func TestUnsavedWriteReachesTheNewStore(t *testing.T) {
	forEachTarget(t, func(f moveFixture) {
		// The event is claimed, but its success cannot be saved.
		failing := storetest.NewFlaky(f.old, func(c storetest.Call) storetest.Fault {
			if len(c.Batch) > 0 && c.Batch[0].Next.State == lock.StateDone {
				return storetest.Before
			}
			return storetest.NoFault
		})
		f.withGate(failing, func(g *lock.Gate) {
			req := &lock.Request{Policy: &lock.Policy{Lease: time.Minute, Retention: time.Hour}, Items: []lock.Item{{Key: eventKey("paid"), Text: "paid"}}}
			d := g.Begin(f.Context(), req)
			d.Attempt.Settle(lock.Outcome{State: lock.StateDone, Cause: lock.CauseResponded, Response: &lock.Response{Status: 200}})
			if err := f.move(nil); err == nil || !strings.Contains(err.Error(), "is using the SQLite store") {
				f.Errorf("while the journal is open, the move returned %v, want a refusal", err)
			}
		})
		f.must(f.move(nil))
		f.wantState("paid", lock.StateRunning)
		f.withGate(f.target, func(g *lock.Gate) {
			testenv.Eventually(f.T, "the write is saved", func() bool { return g.Pending() == 0 })
		})
		f.wantState("paid", lock.StateDone)
	})
}

// withGate calls use with a Gate that has the site's journal.
func (f moveFixture) withGate(store lock.Store, use func(*lock.Gate)) {
	j, err := journal.Open(f.config.JournalDir, 0)
	f.must(err)
	g := lock.NewGate(store, lock.Options{Journal: j, StoreTimeout: time.Second})
	use(g)
	f.must(errors.Join(g.Close(f.Context()), j.Close()))
}

func TestFurtherServerMergesItsEvents(t *testing.T) {
	forEachTarget(t, func(f moveFixture) {
		f.put(f.target, "theirs", lock.StateAccepted)
		f.put(f.target, "both", lock.StateReleased)
		f.put(f.old, "both", lock.StateDone)
		f.put(f.old, "ours", lock.StateAccepted)
		if err := f.checkJoin(&setup.Plan{}); !errors.Is(err, continuity.ErrInbox) {
			f.Errorf("with an event in the inbox, got %v, want a refusal", err)
		}
		f.put(f.old, "ours", lock.StateDone)
		f.must(errors.Join(f.checkJoin(&setup.Plan{}), f.move(nil)))
		f.wantState("theirs", lock.StateAccepted)
		f.wantState("both", lock.StateDone)
		f.wantState("ours", lock.StateDone)
	})
}

func (f moveFixture) checkJoin(plan *setup.Plan) error {
	plan.Config = f.config
	return checkJoin(f.Context(), plan, &initFlags{Options: setup.Options{Store: "a URL"}})
}

func TestOnlyTheMovingServerMayJoinAClosedStore(t *testing.T) {
	forEachTarget(t, func(f moveFixture) {
		f.put(f.old, "waits", lock.StateAccepted)
		_ = f.move(errFullDisk)
		f.must(f.checkJoin(&setup.Plan{}))
		f.config.StateDir = f.TempDir()
		if err := f.checkJoin(&setup.Plan{}); err == nil || !strings.Contains(err.Error(), "has not finished") {
			f.Errorf("another server got %v, want a refusal", err)
		}
	})
}

func TestSharedStoreIsNotReplacedByAnEmptyOne(t *testing.T) {
	forEachTarget(t, func(f moveFixture) {
		f.config.StateDir = f.TempDir()
		if err := f.checkJoin(&setup.Plan{ReplacesStore: true}); err == nil || !strings.Contains(err.Error(), "none of the site's events") {
			f.Errorf("got %v, want a refusal", err)
		}
		f.put(f.target, "paid", lock.StateDone)
		f.must(f.checkJoin(&setup.Plan{ReplacesStore: true}))
	})
}

func TestRetiredStoreIsNotFoundAgain(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"oncegate.db", "oncegate.db-wal", "oncegate-deliveries.db", "settles-0.journal"} {
		writeFile(t, dir+"/"+name, "")
	}
	folder, err := retireSQLite(dir + "/oncegate.db")
	left, _ := os.ReadDir(dir)
	retired, _ := os.ReadDir(folder)
	if err != nil || len(left) != 2 || len(retired) != 3 {
		t.Errorf("got the error %v, left %v and retired %v; want only the journal to be left", err, left, retired)
	}
}
