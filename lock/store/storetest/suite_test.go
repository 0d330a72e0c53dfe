package storetest_test

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"oncegate/lock"
	"oncegate/lock/store/memstore"
	"oncegate/lock/store/storetest"
)

const flawVariable = "STORETEST_FLAW"

// A flawedStore has one deliberate bug.
type flawedStore struct {
	*memstore.Store
	flaw string

	mu     sync.Mutex // guards cached
	cached map[lock.Key]lock.Record
}

var flaws = []string{
	"compares only the token", "does not recognize a resent change", "returns results out of order",
	"reports every change as applied", "reads from a cache", "truncates bodies at a zero byte", "lists expired records",
	"purges nothing", "purges records of a newer release",
}

func (f *flawedStore) Apply(ctx context.Context, batch []lock.Change) ([]lock.Result, error) {
	batch = slices.Clone(batch)
	for i := range batch {
		c := &batch[i]
		switch f.flaw {
		case "compares only the token":
			if current := f.current(c.Next.Key); c.Expect != lock.None && current.Token == c.Next.Token {
				c.Expect = current.Version
			}
		case "does not recognize a resent change":
			if f.current(c.Next.Key).Version == c.Next.Version {
				return []lock.Result{{}}, nil
			}
		case "truncates bodies at a zero byte":
			text, _, _ := strings.Cut(string(c.Next.Response.Body), "\x00")
			c.Next.Response.Body = []byte(text)
		}
	}
	results, err := f.Store.Apply(ctx, batch)
	switch f.flaw {
	case "returns results out of order":
		slices.Reverse(results)
	case "reports every change as applied":
		for i := range results {
			results[i].Current = batch[i].Next
		}
	}
	return results, err
}

func (f *flawedStore) current(k lock.Key) lock.Record {
	records, err := f.Store.Read(context.Background(), []lock.Key{k})
	if err != nil {
		return lock.Record{}
	}
	return records[0]
}

func (f *flawedStore) Read(ctx context.Context, keys []lock.Key) ([]lock.Record, error) {
	records, err := f.Store.Read(ctx, keys)
	if f.flaw != "reads from a cache" {
		return records, err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for i, r := range records {
		if old, found := f.cached[keys[i]]; found {
			records[i] = old
		} else if r.Exists() {
			f.cached[keys[i]] = r
		}
	}
	return records, err
}

func (f *flawedStore) List(ctx context.Context, filter lock.Filter, after lock.Cursor, limit int) ([]lock.Record, error) {
	records, err := f.Store.List(ctx, filter, after, limit)
	if f.flaw == "lists expired records" && len(records) < limit {
		records = append(records, change("expired").Next)
	}
	return records, err
}

func (f *flawedStore) Purge(ctx context.Context, namespace string, limit int) (lock.PurgeResult, error) {
	if f.flaw == "purges nothing" {
		return lock.PurgeResult{}, nil
	}
	if f.flaw == "purges records of a newer release" {
		newer, err := f.Store.List(ctx, lock.Filter{Namespace: namespace, State: lock.StateNewer}, lock.Cursor{}, limit)
		if err != nil {
			return lock.PurgeResult{}, err
		}
		for _, r := range newer {
			f.Remove(r.Key)
		}
	}
	return f.Store.Purge(ctx, namespace, limit)
}

// The suite must fail each flawed store. Each runs in a process of its own.
func TestSuiteFindsFlaws(t *testing.T) {
	for _, flaw := range flaws {
		t.Run(flaw, func(t *testing.T) {
			t.Parallel()
			cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestFlawedStore$", "-test.failfast")
			cmd.Env = append(os.Environ(), flawVariable+"="+flaw)
			out, err := cmd.CombinedOutput()
			if _, failed := errors.AsType[*exec.ExitError](err); !failed || !strings.Contains(string(out), "--- FAIL") {
				t.Errorf("a store that %s passes: %v\n%s", flaw, err, out)
			}
		})
	}
}

// TestFlawedStore runs the suite with the flaw named in STORETEST_FLAW. If that is unset, the
// store is correct.
func TestFlawedStore(t *testing.T) {
	storetest.Run(t, func(testing.TB) storetest.Place {
		s := memstore.New()
		return storetest.Place{
			Open: func(testing.TB) storetest.Store {
				return &flawedStore{Store: s.Sibling(), flaw: os.Getenv(flawVariable), cached: map[lock.Key]lock.Record{}}
			},
			Pass:    func(_ testing.TB, d time.Duration) { s.Advance(d) },
			Stored:  func(testing.TB) int { return s.Len() },
			Upgrade: func(testing.TB) { s.Upgrade() },
		}
	})
}
