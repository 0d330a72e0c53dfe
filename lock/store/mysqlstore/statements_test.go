//go:build integration

package mysqlstore_test

import (
	"bytes"
	"database/sql"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"oncegate/lock"
	"oncegate/lock/object"
	"oncegate/lock/store/mysqlstore"
	"oncegate/lock/store/storetest"
)

// A watched is a store whose statements a test can see and interrupt.
type watched struct {
	t     *testing.T
	proxy *storetest.Proxy
	store *mysqlstore.Store
	other *mysqlstore.Store // another replica, which is not watched
	admin *sql.DB

	mu     sync.Mutex // guards the fields below
	verbs  []string   // the first word of each statement
	before map[string]func()
}

// query matches the start of a COM_QUERY packet, after the three bytes of its length.
var query = regexp.MustCompile(`^\x00\x03([A-Z]+)`)

func newWatched(t *testing.T) *watched {
	server := servers.MariaDB(t)
	database := server.Database(t)
	w := &watched{t: t, proxy: storetest.NewProxy(t, server.Addr), admin: raw(t, server.DSN(database)), before: map[string]func(){}}
	w.other = openWithCleanup(t, mysqlstore.Options{URL: server.URL(database)})
	w.store = openWithCleanup(t, mysqlstore.Options{URL: strings.Replace(server.URL(database), server.Addr, w.proxy.Addr, 1)})
	w.store.Pool().SetConnMaxIdleTime(0) // a new connection would send statements of its own
	w.read(storetest.Begin("connect"))
	w.proxy.Watch(func(request []byte) {
		found := query.FindSubmatch(request[min(3, len(request)):])
		if found == nil {
			return
		}
		verb := string(found[1])
		w.mu.Lock()
		defer w.mu.Unlock()
		w.verbs = append(w.verbs, verb)
		if f := w.before[verb]; f != nil {
			delete(w.before, verb)
			f()
		}
	})
	return w
}

// onNext calls f before the server receives the next statement that starts with verb. f runs
// in another goroutine.
func (w *watched) onNext(verb string, f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.before[verb] = f
}

// take returns the verbs of the statements since the last call.
func (w *watched) take() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	verbs := strings.Join(w.verbs, " ")
	w.verbs = nil
	return verbs
}

// want checks the statements that f sends.
func (w *watched) want(verbs string, f func()) {
	w.t.Helper()
	w.take()
	f()
	if got := w.take(); got != verbs {
		w.t.Errorf("the store sent %q, want %q", got, verbs)
	}
}

func (w *watched) apply(batch ...lock.Change) []lock.Result {
	w.t.Helper()
	results, err := w.store.Apply(w.t.Context(), batch)
	if err != nil {
		w.t.Fatal(err)
	}
	return results
}

func (w *watched) read(c lock.Change) lock.Record {
	w.t.Helper()
	records, err := w.store.Read(w.t.Context(), []lock.Key{c.Next.Key})
	if err != nil {
		w.t.Fatal(err)
	}
	return records[0]
}

// wantVersions applies batch. It checks that each result and each stored record has the wanted version.
func (w *watched) wantVersions(batch []lock.Change, want ...lock.Version) {
	w.t.Helper()
	for i, r := range w.apply(batch...) {
		if r.Err != nil || r.Current.Version != want[i] {
			w.t.Errorf("result %d has version %x (error: %v), want %x", i, r.Current.Version, r.Err, want[i])
		}
		if got := w.read(batch[i]).Version; got != want[i] {
			w.t.Errorf("record %d has version %x, want %x", i, got, want[i])
		}
	}
}

// running stores a running event, and returns its last change. So do finished and expired.
func (w *watched) running(text string) lock.Change {
	begun := storetest.Begin(text)
	storetest.MustApply(w.t, w.other, begun)
	return begun
}

func (w *watched) finished(text string) lock.Change {
	done := storetest.Settle(w.running(text))
	storetest.MustApply(w.t, w.other, done)
	return done
}

func (w *watched) expired(text string) lock.Change {
	done := storetest.Settle(w.running(text))
	done.Next.Retain = time.Microsecond
	storetest.MustApply(w.t, w.other, done)
	return done
}

// Each statement is one round trip.
func TestStatementsOfAnEvent(t *testing.T) {
	w := newWatched(t)
	deliver := func(event string, want lock.Verdict, locks ...object.Lock) func() {
		return func() {
			g := storetest.Gate(t, w.store, time.Minute) // a new Gate has an empty cache
			d := g.Begin(t.Context(), storetest.Delivery(event))
			if d.Verdict != want {
				t.Fatalf("verdict = %d, want %d (error: %v)", d.Verdict, want, d.Err)
			}
			if d.Verdict != lock.Run {
				return
			}
			attempt := object.NewLocker(g, func(object.Event) {}).Guard(d.Attempt, locks)
			err := errors.Join(attempt.Await(), attempt.Start())
			saved := attempt.Settle(lock.Outcome{State: lock.StateDone, Cause: lock.CauseResponded, Response: &lock.Response{Status: 200}})
			if err != nil || saved != lock.SettleSaved {
				t.Fatalf("Settle = %d, want SettleSaved (attempt error: %v)", saved, err)
			}
		}
	}
	payment := object.Lock{Kind: "payment", Object: "7", Wait: time.Minute}
	const settleAndUnlock = " START SELECT INSERT COMMIT"

	w.want("INSERT INSERT"+settleAndUnlock, deliver("first of a payment", lock.Run, payment))
	w.want("INSERT INSERT SELECT UPDATE"+settleAndUnlock, deliver("second of a payment", lock.Run, payment))
	w.want("INSERT SELECT", deliver("first of a payment", lock.Replay))
	w.want("INSERT SELECT UPDATE", deliver("without a lock", lock.Run))
}

func TestLargeDuplicateIsNotSentToTheServer(t *testing.T) {
	w := newWatched(t)
	large := func() lock.Change {
		c := storetest.Begin("large")
		c.Next.Request = bytes.Repeat([]byte("x"), 100<<10)
		return c
	}
	w.want("SELECT INSERT", func() { storetest.MustApply(t, w.store, large()) })
	w.want("SELECT", func() { w.apply(large()) })
}

func TestBatchOfDuplicatesIsOnlyRead(t *testing.T) {
	w := newWatched(t)
	batch := func() []lock.Change {
		return []lock.Change{storetest.Begin("a"), storetest.Begin("b"), storetest.Begin("c")}
	}
	w.want("SELECT INSERT", func() { storetest.MustApply(t, w.store, batch()...) })
	w.want("SELECT", func() { w.apply(batch()...) })
}

func TestReplyToACommittingStatementIsLost(t *testing.T) {
	for _, c := range []struct {
		name, verb string
		batch      func(w *watched) []lock.Change
	}{
		{"new rows", "INSERT", func(*watched) []lock.Change {
			return []lock.Change{storetest.Begin("a"), storetest.Begin("b")}
		}},
		{"an expired row", "UPDATE", func(w *watched) []lock.Change {
			w.expired("a")
			return []lock.Change{storetest.Begin("a")}
		}},
		{"one outcome", "UPDATE", func(w *watched) []lock.Change {
			return []lock.Change{storetest.Settle(w.running("a"))}
		}},
		{"two outcomes", "COMMIT", func(w *watched) []lock.Change {
			return []lock.Change{storetest.Settle(w.running("a")), storetest.Settle(w.running("b"))}
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWatched(t)
			batch := c.batch(w)
			var versions []lock.Version
			for _, change := range batch {
				versions = append(versions, change.Next.Version)
			}
			w.onNext(c.verb, func() { w.proxy.Lose(1) })
			w.wantVersions(batch, versions...)
			if w.proxy.Lost() != 1 {
				t.Error("no reply was lost")
			}
		})
	}
}

func TestBatchInWhichOnlySomeRowsMatch(t *testing.T) {
	t.Run("a new event and a duplicate", func(t *testing.T) {
		w := newWatched(t)
		done, fresh := w.finished("done"), storetest.Begin("new")
		w.wantVersions([]lock.Change{fresh, storetest.Begin("done")}, fresh.Next.Version, done.Next.Version)
	})
	t.Run("a new event, a duplicate and an expired row", func(t *testing.T) {
		w := newWatched(t)
		w.expired("expired")
		done, fresh, again := w.finished("done"), storetest.Begin("new"), storetest.Begin("expired")
		w.wantVersions([]lock.Change{fresh, storetest.Begin("done"), again}, fresh.Next.Version, done.Next.Version, again.Next.Version)
	})
	t.Run("a current, an outdated and an expired version", func(t *testing.T) {
		w := newWatched(t)
		done, current := w.finished("done"), storetest.Settle(w.running("running"))
		batch := []lock.Change{current, storetest.Settle(storetest.Begin("done")), storetest.Settle(w.expired("expired"))}
		w.wantVersions(batch, current.Next.Version, done.Next.Version, lock.None)
	})
}

// Outside a transaction, nothing locks a row between the read and the UPDATE.
func TestRowChangesAfterItIsRead(t *testing.T) {
	rival := lock.NewVersion()
	rewrite := fmt.Sprintf("UPDATE oncegate_claims SET version = x'%x', expires_at = NULL", rival[:])
	const purge = "DELETE FROM oncegate_claims"
	during := func(w *watched, statement string) {
		w.onNext("UPDATE", func() {
			if _, err := w.admin.Exec(statement); err != nil {
				w.t.Error(err)
			}
		})
	}
	for name, c := range map[string]struct {
		statement string
		want      lock.Version
	}{
		"a live row is replaced": {rewrite, rival},
		"a live row expires":     {"UPDATE oncegate_claims SET expires_at = 1", lock.None},
		"a live row is purged":   {purge, lock.None},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWatched(t)
			change := storetest.Settle(w.finished("e"))
			during(w, c.statement)
			w.wantVersions([]lock.Change{change}, c.want)
		})
	}
	t.Run("a live row gets a newer format", func(t *testing.T) {
		w := newWatched(t)
		done := w.finished("e")
		during(w, "UPDATE oncegate_claims SET format = format + 1")
		w.wantVersions([]lock.Change{storetest.Settle(done)}, done.Next.Version)
	})
	t.Run("an expired row is replaced", func(t *testing.T) {
		w := newWatched(t)
		w.expired("e")
		during(w, rewrite)
		w.wantVersions([]lock.Change{storetest.Begin("e")}, rival)
	})
	t.Run("an expired row is purged", func(t *testing.T) {
		w := newWatched(t)
		w.expired("e")
		during(w, purge)
		claim := storetest.Begin("e")
		w.wantVersions([]lock.Change{claim}, claim.Next.Version)
	})
}

// Rows from an INSERT that reads the clock itself must have exact times, which the conformance suite
// checks only roughly.
func TestInsertStoresTimesOfOneMoment(t *testing.T) {
	w := newWatched(t)
	w.apply(storetest.Begin("e"))
	var lease, age int64
	var unset bool
	err := w.admin.QueryRow(`SELECT lease_until - written_at, written_at - first_seen, due_at IS NULL AND expires_at IS NULL
		FROM oncegate_claims`).Scan(&lease, &age, &unset)
	if err != nil || lease != time.Minute.Microseconds() || age != 0 || !unset {
		t.Errorf("lease %d µs, age %d µs, no due time or expiry %t (error: %v); want a minute, 0 and true", lease, age, unset, err)
	}
}
