package sqlitestore_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/store/sqlitestore"
	"oncegate/lock/store/storetest"
)

func TestFile(t *testing.T) {
	for _, c := range []struct {
		name string
		run  func(*testing.T, string)
	}{
		{"only the owner can read the files", ownerOnly},
		{"closing leaves an empty log and its index", keepsCompanionFiles},
		{"the directory can be created later", folderLater},
		{"another program's database is rejected", foreignDatabase},
		{"a file that is not a database is rejected", noDatabase},
		{"tables are not created when migration is disabled", noMigrate},
		{"a newer schema is used", newerSchema},
		{"waiting for another writer respects the context", lockedElsewhere},
		{"a concurrent insert commits or rolls back", conflict},
		{"a long read does not block writes", longReader},
		{"erased data is removed from the database file", erasedFromFile},
		{"erased data is removed from the log", erasedFromLog},
		{"erased data is removed while writes continue", erasedDuringWrites},
		{"erased data is removed on close while another connection is open", erasedOnClose},
		{"the log restarts under continuous writes", logRestarts},
		{"several stores can create the file concurrently", openedAtOnce},
	} {
		t.Run(c.name, func(t *testing.T) { c.run(t, filepath.Join(t.TempDir(), "claims.db")) })
	}
}

func open(t *testing.T, path string, o sqlitestore.Options) *sqlitestore.Store {
	t.Helper()
	s := sqlitestore.Open(path, o)
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return s
}

// apply applies one change with a generous timeout.
func apply(s *sqlitestore.Store, c lock.Change) error { return applyWithin(time.Minute, s, c) }

func applyWithin(limit time.Duration, s *sqlitestore.Store, c lock.Change) error {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	_, err := s.Apply(ctx, []lock.Change{c})
	return err
}

func ownerOnly(t *testing.T, path string) {
	if err := apply(open(t, path, sqlitestore.Options{}), storetest.Begin("e")); err != nil {
		t.Fatal(err)
	}
	for _, p := range []string{path, path + "-wal", path + "-shm"} {
		info, err := os.Stat(p)
		if err != nil {
			t.Fatal(err)
		}
		if mode := info.Mode().Perm(); mode != 0o600 {
			t.Errorf("%s has mode %v", filepath.Base(p), mode)
		}
	}
}

// If these files were missing, a command that runs as root would create them, and a service that
// starts at that moment could not open them.
func keepsCompanionFiles(t *testing.T, path string) {
	s := open(t, path, sqlitestore.Options{})
	change := storetest.Begin("e")
	if err := apply(s, change); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Read(t.Context(), []lock.Key{change.Next.Key}); err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(path + "-shm"); err != nil {
		t.Error(err)
	}
	log, err := os.Stat(path + "-wal")
	if err != nil {
		t.Fatal(err)
	}
	if log.Size() != 0 {
		t.Errorf("the log has %d bytes, want 0, because they would corrupt a restored database", log.Size())
	}
}

func folderLater(t *testing.T, path string) {
	path = filepath.Join(filepath.Dir(path), "later", "claims.db")
	s := open(t, path, sqlitestore.Options{})
	if err := apply(s, storetest.Begin("e")); !errors.Is(err, lock.ErrUnavailable) {
		t.Fatal(err)
	}
	if _, err := s.Read(t.Context(), []lock.Key{{}}); !errors.Is(err, lock.ErrUnavailable) {
		t.Fatal(err)
	}
	if err := os.Mkdir(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := apply(s, storetest.Begin("e")); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Read(t.Context(), []lock.Key{{}}); err != nil {
		t.Fatal(err)
	}
}

func foreignDatabase(t *testing.T, path string) {
	db := raw(t, path)
	defer db.Close()
	if _, err := db.Exec("CREATE TABLE users (id)"); err != nil {
		t.Fatal(err)
	}
	if err := apply(open(t, path, sqlitestore.Options{}), storetest.Begin("e")); !errors.Is(err, lock.ErrUnusable) {
		t.Fatal(err)
	}
}

func noDatabase(t *testing.T, path string) {
	if err := os.WriteFile(path, []byte("these are somebody's notes, and longer than a header of SQLite's, "+
		"which is a hundred bytes"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := apply(open(t, path, sqlitestore.Options{}), storetest.Begin("e")); !errors.Is(err, lock.ErrUnusable) {
		t.Fatal(err)
	}
}

func noMigrate(t *testing.T, path string) {
	s := open(t, path, sqlitestore.Options{NoMigrate: true})
	if err := apply(s, storetest.Begin("e")); !errors.Is(err, lock.ErrUnusable) {
		t.Fatal(err)
	}
	if err := s.Migrate(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := apply(s, storetest.Begin("e")); err != nil {
		t.Fatal(err)
	}
}

func newerSchema(t *testing.T, path string) {
	before := open(t, path, sqlitestore.Options{})
	if err := apply(before, storetest.Begin("e")); err != nil {
		t.Fatal(err)
	}
	db := raw(t, path)
	defer db.Close()
	if _, err := db.Exec("ALTER TABLE claims ADD COLUMN later INTEGER NOT NULL DEFAULT 7; PRAGMA user_version = 1000"); err != nil {
		t.Fatal(err)
	}
	after := open(t, path, sqlitestore.Options{NoMigrate: true})
	for i, s := range []*sqlitestore.Store{before, after} {
		c := storetest.Begin(fmt.Sprint(i))
		if err := apply(s, c); err != nil {
			t.Fatal(err)
		}
		records, err := s.Read(t.Context(), []lock.Key{storetest.Begin("e").Next.Key, c.Next.Key})
		if err != nil {
			t.Fatal(err)
		}
		if !records[0].Exists() {
			t.Fatalf("store %d: the old record is missing", i)
		}
		if !records[1].Exists() {
			t.Fatalf("store %d: the new record is missing", i)
		}
		if all, err := s.List(t.Context(), lock.Filter{Namespace: "shop"}, lock.Cursor{}, 10); err != nil || len(all) != 2+i {
			t.Errorf("listed %d, %v", len(all), err)
		}
		if _, err := s.Purge(t.Context(), "shop", 10); err != nil {
			t.Error(err)
		}
	}
}

// Creating a claim blocks while another transaction has inserted the same key but not
// committed. Apply must then return the other transaction's record if that commits, or the
// new claim if it rolls back.
func conflict(t *testing.T, path string) {
	synctest.Test(t, func(t *testing.T) {
		s := open(t, path, sqlitestore.Options{})
		if err := apply(s, storetest.Begin("model")); err != nil {
			t.Fatal(err)
		}
		db := raw(t, path)
		defer db.Close()
		db.SetMaxOpenConns(1)
		for _, end := range []string{"COMMIT", "ROLLBACK"} {
			c := storetest.Begin(end)
			if _, err := db.Exec(`BEGIN IMMEDIATE; CREATE TEMP TABLE one AS SELECT * FROM claims LIMIT 1;
			UPDATE one SET digest = ?1, version = randomblob(16); INSERT INTO claims SELECT * FROM one; DROP TABLE one`,
				c.Next.Digest[:]); err != nil {
				t.Fatal(err)
			}
			reported := make(chan lock.Result)
			go func() {
				results, err := s.Apply(t.Context(), []lock.Change{c})
				if err != nil {
					results = []lock.Result{{Err: err}}
				}
				reported <- results[0]
			}()
			// Fake time passes only while Apply waits. The delay is longer than the busy timeout.
			select {
			case r := <-reported:
				t.Fatalf("Apply returned %v before the other transaction ended", r)
			case <-time.After(50 * time.Millisecond):
			}
			if _, err := db.Exec(end); err != nil {
				t.Fatal(err)
			}
			r := <-reported
			if r.Err != nil {
				t.Fatalf("%s: Apply: %v", end, r.Err)
			}
			if !r.Current.Exists() {
				t.Errorf("%s: Apply returned no record", end)
			}
			if got, want := r.Applied(c), end == "ROLLBACK"; got != want {
				t.Errorf("%s: Applied = %t, want %t", end, got, want)
			}
		}
	})
}

func longReader(t *testing.T, path string) {
	s := open(t, path, sqlitestore.Options{})
	if err := apply(s, storetest.Begin("e")); err != nil {
		t.Fatal(err)
	}
	db := raw(t, path)
	defer db.Close()
	rows, err := db.Query("SELECT digest FROM claims")
	if err != nil {
		t.Fatal(err)
	}
	defer rows.Close()
	for i := range 20 {
		if err := apply(s, storetest.Begin(fmt.Sprint(i))); err != nil {
			t.Fatal(err)
		}
	}
	if !rows.Next() {
		t.Error("the reader has ended", rows.Err())
	}
}

func lockedElsewhere(t *testing.T, path string) {
	s := open(t, path, sqlitestore.Options{})
	if err := apply(s, storetest.Begin("e")); err != nil {
		t.Fatal(err)
	}
	db := raw(t, path)
	defer db.Close()
	db.SetMaxOpenConns(1)
	if _, err := db.Exec("BEGIN IMMEDIATE"); err != nil {
		t.Fatal(err)
	}
	start := time.Now()
	if err := applyWithin(500*time.Millisecond, s, storetest.Begin("f")); !errors.Is(err, lock.ErrUnavailable) || !errors.Is(err, context.DeadlineExceeded) {
		t.Fatal(err)
	}
	if waited := time.Since(start); waited > 10*time.Second {
		t.Errorf("Apply took %v with a timeout of 500ms", waited)
	}
	if _, err := s.Read(t.Context(), []lock.Key{{}}); err != nil {
		t.Errorf("Read during another write: %v", err)
	}
	if _, err := db.Exec("ROLLBACK"); err != nil {
		t.Fatal(err)
	}
	if err := apply(s, storetest.Begin("g")); err != nil {
		t.Fatal(err)
	}
}

func openedAtOnce(t *testing.T, path string) {
	var wg sync.WaitGroup
	for range 10 {
		s := open(t, path, sqlitestore.Options{})
		wg.Go(func() {
			c := storetest.Begin("e")
			if err := apply(s, c); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
}

// erasedFromFile replaces a large response with a tombstone and searches the file for the
// response. Closing the store checkpoints the log into the file.
func erasedFromFile(t *testing.T, path string) {
	matches := func(c lock.Change) bool {
		s := sqlitestore.Open(path, sqlitestore.Options{})
		if results, err := s.Apply(context.Background(), []lock.Change{c}); err != nil || !results[0].Applied(c) {
			t.Fatalf("apply: %v", err)
		}
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		file, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return bytes.Contains(file, []byte("CANARY"))
	}
	done := storetest.Begin("evt_1")
	done.Next.State = lock.StateDone
	done.Next.Response.Body = bytes.Repeat([]byte("CANARY"), 10_000)
	if !matches(done) {
		t.Fatal("test setup failed: the body was never in the file")
	}
	forget := storetest.Begin("evt_1")
	forget.Expect = done.Next.Version
	forget.Next.State = lock.StateTombstone
	if matches(forget) {
		t.Error("the body is still in the file")
	}
}

// withBody returns a done record whose response body is easy to search for.
func withBody(text string) lock.Change {
	c := storetest.Begin(text)
	c.Next.State, c.Next.Response.Body = lock.StateDone, bytes.Repeat([]byte("CANARY"), 1000)
	return c
}

func containsCanary(t *testing.T, path string) bool {
	t.Helper()
	file, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return bytes.Contains(file, []byte("CANARY"))
}

func erasedFromLog(t *testing.T, path string) {
	s := open(t, path, sqlitestore.Options{})
	done := withBody("evt_1")
	storetest.MustApply(t, s, done)
	forget := storetest.Begin("evt_1")
	forget.Expect, forget.Next.State, forget.Scrub = done.Next.Version, lock.StateTombstone, true
	storetest.MustApply(t, s, forget)
	testenv.Eventually(t, "neither file holds the body", func() bool { return !containsCanary(t, path) && !containsCanary(t, path+"-wal") })
}

// erasedDuringWrites checks that an erased response disappears from disk while other writes
// continue. The response is too large for those writes to overwrite it by chance.
func erasedDuringWrites(t *testing.T, path string) {
	s, done, erase := open(t, path, sqlitestore.Options{}), withBody("evt_1"), storetest.Begin("evt_1")
	done.Next.Response.Body = bytes.Repeat(done.Next.Response.Body, 100)
	storetest.MustApply(t, s, done)
	erase.Expect, erase.Next.State, erase.Scrub = done.Next.Version, lock.StateDone, true
	storetest.MustApply(t, s, erase)
	testenv.Eventually(t, "neither file holds the body", func() bool {
		storetest.MustApply(t, s, storetest.Begin(time.Now().String()))
		time.Sleep(50 * time.Millisecond)
		return !containsCanary(t, path) && !containsCanary(t, path+"-wal")
	})
}

func erasedOnClose(t *testing.T, path string) {
	server := raw(t, path) // keeps the log open and never truncates it
	defer server.Close()
	s, done, forget := open(t, path, sqlitestore.Options{}), withBody("evt_1"), storetest.Begin("evt_1")
	storetest.MustApply(t, s, done)
	if _, err := server.Exec("SELECT count(*) FROM claims"); err != nil {
		t.Fatal(err)
	}
	forget.Expect, forget.Next.State, forget.Scrub = done.Next.Version, lock.StateTombstone, true
	storetest.MustApply(t, s, forget)
	if err := s.Close(); err != nil {
		t.Fatalf("Close: %v", err)
	}
	for _, file := range []string{path + "-wal", path} {
		if containsCanary(t, file) {
			t.Errorf("%s still contains the body", file)
		}
	}
}

// logRestarts checks that the write-ahead log stays small under continuous writes. If SQLite
// never reused the log from its start, it would grow to the total size of all writes.
func logRestarts(t *testing.T, path string) {
	const events, body = 80, 256 << 10
	s := open(t, path, sqlitestore.Options{})
	limit := int64(0)
	for i := range events {
		c := withBody(fmt.Sprint("evt_", i))
		c.Next.Response.Body = make([]byte, body)
		storetest.MustApply(t, s, c)
		info, err := os.Stat(path + "-wal")
		if err != nil {
			t.Fatal(err)
		}
		limit = max(limit, info.Size())
	}
	if limit > events*body*9/10 {
		t.Errorf("the log grew to %d MiB", limit>>20)
	}
}

// A process can crash after it erases data and before it empties the write-ahead log.
func TestNextProcessScrubsTheLog(t *testing.T) {
	path := filepath.Join(t.TempDir(), "oncegate.db")
	const secret = "4242424242424242"
	stored := storetest.Begin("e")
	stored.Next.Request = []byte(secret)
	erased := storetest.Begin("e")
	erased.Expect = stored.Next.Version
	crashed := open(t, path, sqlitestore.Options{})
	storetest.MustApply(t, crashed, storetest.Begin("first"))
	testenv.Eventually(t, "the first process has emptied the log at startup", func() bool {
		info, err := os.Stat(path + "-wal")
		return err == nil && info.Size() == 0
	})
	storetest.MustApply(t, crashed, stored)
	storetest.MustApply(t, crashed, erased) // without Scrub, which a crash forgets
	inLog := func() bool {
		log, err := os.ReadFile(path + "-wal")
		return err != nil || bytes.Contains(log, []byte(secret))
	}
	if !inLog() {
		t.Fatal("the erased request never reached the log")
	}
	storetest.MustApply(t, open(t, path, sqlitestore.Options{}), storetest.Begin("next"))
	testenv.Eventually(t, "the erased request has left the log", func() bool { return !inLog() })
}
