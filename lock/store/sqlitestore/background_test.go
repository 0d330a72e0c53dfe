package sqlitestore_test

import (
	"path/filepath"
	"testing"

	"oncegate/lock/store/sqlitestore"
	"oncegate/lock/store/storetest"
)

// A large backlog of expired records must be purged while new claims are written.
func TestBackground(t *testing.T) {
	path := filepath.Join(t.TempDir(), "claims.db")
	storetest.Background(t, storetest.BackgroundPlace{
		N:    2000,
		Open: func(testing.TB) storetest.Store { return sqlitestore.Open(path, sqlitestore.Options{}) },
		Expire: func(t testing.TB, n int) {
			db := raw(t, path)
			defer db.Close()
			db.SetMaxOpenConns(1)
			if _, err := db.Exec(`CREATE TEMP TABLE one AS SELECT * FROM claims LIMIT 1;
				UPDATE one SET expires_at = expires_at - 1000000000000;
				BEGIN;
				WITH RECURSIVE many(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM many WHERE i < ?1)
				INSERT INTO claims (namespace, scope, digest, key_text, role, state, format, cause, record, version,
					lease_until, runs_until, first_seen, last_seen, written_at, expires_at)
				SELECT namespace, scope, randomblob(32), key_text, role, state, format, cause, record, version,
					lease_until, runs_until, first_seen, last_seen, written_at, expires_at
				FROM one, many;
				COMMIT`, n); err != nil {
				t.Fatal(err)
			}
		},
		Stored: func(t testing.TB) (n int) {
			db := raw(t, path)
			defer db.Close()
			if err := db.QueryRow("SELECT count(*) FROM claims").Scan(&n); err != nil {
				t.Fatal(err)
			}
			return n
		},
	})
}
