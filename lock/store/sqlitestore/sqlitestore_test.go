package sqlitestore_test

import (
	"database/sql"
	"net/url"
	"path/filepath"
	"testing"
	"time"

	"oncegate/lock/store/sqlitestore"
	"oncegate/lock/store/storetest"
)

func TestStore(t *testing.T) {
	storetest.Run(t, func(t testing.TB) storetest.Place {
		path := filepath.Join(t.TempDir(), "odd % name?#.db")
		return storetest.Place{
			Open: func(testing.TB) storetest.Store { return sqlitestore.Open(path, sqlitestore.Options{}) },
			Pass: func(t testing.TB, d time.Duration) { advanceTime(t, path, d) },
			Stored: func(t testing.TB) (n int) {
				db := raw(t, path)
				defer db.Close()
				if err := db.QueryRow("SELECT count(*) FROM claims").Scan(&n); err != nil {
					t.Fatal(err)
				}
				return n
			},
			Upgrade: func(t testing.TB) {
				db := raw(t, path)
				defer db.Close()
				if _, err := db.Exec("UPDATE claims SET format = format + 1"); err != nil {
					t.Fatal(err)
				}
			},
		}
	})
}

// advanceTime simulates the passing of d by moving all stored timestamps back.
func advanceTime(t testing.TB, path string, d time.Duration) {
	t.Helper()
	db := raw(t, path)
	defer db.Close()
	_, err := db.Exec(`UPDATE claims SET lease_until = lease_until - ?1, runs_until = runs_until - ?1,
		due_at = due_at - ?1, expires_at = expires_at - ?1, first_seen = first_seen - ?1,
		last_seen = last_seen - ?1, written_at = written_at - ?1`, d.Microseconds())
	if err != nil {
		t.Fatal(err)
	}
}

// raw opens the database file directly, so that a test can run its own SQL.
func raw(t testing.TB, path string) *sql.DB {
	t.Helper()
	db, err := sql.Open("sqlite", "file:"+escape(path)+"?_pragma=busy_timeout(10000)")
	if err != nil {
		t.Fatal(err)
	}
	return db
}

func escape(path string) string { return (&url.URL{Path: path}).EscapedPath() }
