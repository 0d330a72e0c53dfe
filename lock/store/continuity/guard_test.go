package continuity_test

import (
	"context"
	"errors"
	"log/slog"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/lock"
	"oncegate/lock/statetest"
	"oncegate/lock/store/continuity"
	"oncegate/lock/store/memstore"
	"oncegate/lock/store/storetest"
)

// A fixture is a store that can fail and be restored.
type fixture struct {
	*storetest.FlakyStore
	lock.Catalog
	t      *testing.T
	mem    *memstore.Store
	plan   atomic.Pointer[func(storetest.Call) storetest.Fault]
	alarms atomic.Int64
}

func withFixture(t *testing.T, test func(*testing.T, *fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{t: t, mem: statetest.NewStore(t)}
		f.heal()
		f.Catalog = f.mem
		f.FlakyStore = storetest.NewFlaky(f.mem, func(c storetest.Call) storetest.Fault { return (*f.plan.Load())(c) })
		test(t, f)
	})
}

func (f *fixture) inject(plan func(storetest.Call) storetest.Fault) { f.plan.Store(&plan) }
func (f *fixture) heal()                                            { f.inject(func(storetest.Call) storetest.Fault { return storetest.NoFault }) }
func (f *fixture) goDown() {
	f.inject(func(storetest.Call) storetest.Fault { return storetest.Before })
}

// want fails the test unless err matches target, which may be nil.
func (f *fixture) want(err, target error) {
	f.t.Helper()
	if !errors.Is(err, target) {
		f.t.Fatalf("got error %v, want %v", err, target)
	}
}

func enforcing(rule string) continuity.Scopes {
	return continuity.Scopes{"stripe": {KeyRule: rule, Mode: continuity.Enforced}}
}

func (f *fixture) replica(dir, rule string) *continuity.Guard {
	g := continuity.NewGuard(f, enforcing(rule), continuity.Options{
		Namespace: "shop", Dir: dir, Timeout: time.Second, Log: slog.New(slog.DiscardHandler), Restored: func() { f.alarms.Add(1) },
	})
	f.t.Cleanup(func() { g.Stop(context.Background()) })
	return g
}

// causeOf contains a cause that a claim in each state can have.
var causeOf = map[lock.State]lock.Cause{
	lock.StateRunning:   "",
	lock.StateDone:      lock.CauseResponded,
	lock.StateReleased:  lock.CauseUnsent,
	lock.StateUnknown:   lock.CauseTimeout,
	lock.StateTombstone: lock.CauseOperator,
	lock.StateAccepted:  lock.CauseStored,
	lock.StateDead:      lock.CauseResponded,
}

// accept stores a pending inbox event.
func accept(s lock.Store, event string) error {
	results, err := s.Apply(context.Background(), []lock.Change{{Seen: true, Next: lock.Record{
		Key: lock.KeyOf("shop", "stripe", event), Text: event, Version: lock.NewVersion(),
		State: lock.StateAccepted, Cause: lock.CauseStored, Flags: lock.FlagAcknowledged, Schedule: lock.Schedule{Due: lock.DueNow},
		Request: lock.Seal([]byte("request")),
	}}})
	if err != nil {
		return err
	}
	return results[0].Err
}

// list returns the records in a state, or all records for StateNone.
func (f *fixture) list(state lock.State) []lock.Record {
	found, err := f.mem.List(f.t.Context(), lock.Filter{Namespace: "shop", State: state}, lock.Cursor{}, 10_000)
	f.want(err, nil)
	return found
}

// backUp stores 100 events through g and makes a backup. It then writes more through g, so
// that the backup is out of date, and returns a function that restores the backup.
func (f *fixture) backUp(g *continuity.Guard) (restore func()) {
	for i := range 100 {
		f.want(accept(g, strconv.Itoa(i)), nil)
	}
	var keys []lock.Key
	for _, r := range f.list(lock.StateNone) {
		keys = append(keys, r.Key)
	}
	backup, err := f.mem.Read(f.t.Context(), keys)
	f.want(err, nil)
	f.want(accept(g, "later"), nil)
	time.Sleep(time.Minute)
	return func() {
		synctest.Wait()
		for _, r := range f.list(lock.StateNone) {
			f.mem.Remove(r.Key)
		}
		for _, r := range backup {
			_, err := f.mem.Apply(f.t.Context(), []lock.Change{{Next: r}})
			f.want(err, nil)
		}
	}
}

func (f *fixture) wantHeld(events int, alarms int64) {
	f.t.Helper()
	if got := len(f.list(lock.StateUnknown)); got != events || f.alarms.Load() != alarms {
		f.t.Fatalf("%d held events and %d alarms, want %d and %d", got, f.alarms.Load(), events, alarms)
	}
}

func TestRunningReplicaNoticesEachRestore(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		g := f.replica(t.TempDir(), "a")
		restore := f.backUp(g)
		for i := range int64(2) {
			restore()
			if due, err := g.Due(t.Context(), "shop", "stripe", 10); len(due) > 0 || err != nil {
				t.Fatalf("Due returned %d events and %v, want none", len(due), err)
			}
			time.Sleep(time.Minute)
			f.wantHeld(100, i+1)
		}
	})
}

func TestLateReplicaDoesNotHoldNewEvents(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		dir := t.TempDir()
		f.backUp(f.replica(dir, "a"))()
		_, err := continuity.HoldRestored(t.Context(), f, "shop")
		f.want(err, nil)
		f.want(accept(f.replica(t.TempDir(), "a"), "new"), nil)
		f.want(f.replica(dir, "a").Verify(t.Context()), nil)
		f.wantHeld(100, 0)
	})
}

func TestAnyReplicaFinishesAnInterruptedHold(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.backUp(f.replica(t.TempDir(), "a"))()
		f.inject(func(c storetest.Call) storetest.Fault {
			if len(c.Batch) > 1 {
				return storetest.After
			}
			return storetest.NoFault
		})
		_, err := continuity.HoldRestored(t.Context(), f, "shop")
		f.want(err, storetest.ErrFault)
		f.heal()
		f.want(accept(f.replica(t.TempDir(), "a"), "new"), nil)
		f.wantHeld(100, 1)
	})
}

func TestRestartsAndLostRepliesHoldNothing(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.inject(storetest.Seeded(1, 0.2))
		shared := t.TempDir()
		var replicas sync.WaitGroup
		for _, dir := range []string{shared, shared, t.TempDir()} {
			replicas.Go(func() {
				for i := range 100 {
					g := f.replica(dir, "a")
					if err := accept(g, strconv.Itoa(i)); err != nil && !errors.Is(err, storetest.ErrFault) {
						t.Error(err)
					}
					time.Sleep(2 * time.Second)
					g.Stop(t.Context())
				}
			})
		}
		replicas.Wait()
		f.wantHeld(0, 0)
	})
}

func TestKeyRuleChangeDuringRollingUpdate(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		ctx, old := t.Context(), f.replica(t.TempDir(), "a")
		f.want(old.Verify(ctx), nil)

		// A replica with the changed key rule "b" starts during a store outage. Once the
		// store is back, it must notice the change and reject new events.
		f.goDown()
		f.want(old.CheckReload(ctx, enforcing("a")), nil)
		f.want(old.CheckReload(ctx, enforcing("b")), lock.ErrUnavailable)
		next := f.replica(t.TempDir(), "b")
		f.want(next.Verify(ctx), lock.ErrUnavailable)
		f.heal()
		f.want(accept(next, "1"), continuity.ErrKeyRuleChanged)

		f.want(continuity.AcceptKeyRule(ctx, f, "shop", "stripe", "b"), nil)
		time.Sleep(time.Minute)
		f.want(accept(next, "1"), nil)
		f.want(accept(old, "2"), nil)

		// Confirming key rule "b" does not allow a further change to "c", or a return to
		// "a".
		f.want(next.CheckReload(ctx, enforcing("c")), continuity.ErrKeyRuleChanged)
		f.want(accept(f.replica(t.TempDir(), "a"), "3"), continuity.ErrKeyRuleChanged)
	})
}

func TestConfirmationAllowsOnlyTheRuleThatItNames(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.want(f.replica(t.TempDir(), "a").Verify(t.Context()), nil)
		f.want(continuity.AcceptKeyRule(t.Context(), f, "shop", "stripe", "b"), nil)
		f.want(accept(f.replica(t.TempDir(), "c"), "1"), continuity.ErrKeyRuleChanged)
	})
}

func TestKeyRuleIsCheckedAgainAfterARestore(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		restore := f.backUp(f.replica(t.TempDir(), "a"))
		f.want(continuity.AcceptKeyRule(t.Context(), f, "shop", "stripe", "b"), nil)
		g := f.replica(t.TempDir(), "b")
		f.want(accept(g, "before the restore"), nil)
		time.Sleep(time.Minute) // until g has saved the counter

		restore()
		f.want(g.Verify(t.Context()), nil)
		f.want(accept(g, "after the restore"), continuity.ErrKeyRuleChanged)
	})
}
