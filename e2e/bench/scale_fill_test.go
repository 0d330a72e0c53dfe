//go:build integration

package bench

import (
	"context"
	"crypto/sha256"
	"database/sql"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"oncegate/lock"
)

// This file inserts claims directly into the stores, because going through oncegate would
// take hours. Each is a copy of a real claim with a different key and timestamps.

// longTimeout is a store timeout that allows for a busy machine.
const longTimeout = time.Minute

// columnOverrides maps columns to the SQL expressions that replace their copied values.
type columnOverrides map[string]string

// from returns the column and value lists for an INSERT ... SELECT from the template row m.
func (c columnOverrides) from(all []string) (columns, expressions string) {
	values := make([]string, len(all))
	for i, name := range all {
		values[i] = "m." + name
		if c[name] != "" {
			values[i] = c[name]
		}
	}
	return strings.Join(all, ", "), strings.Join(values, ", ")
}

// columnsOf returns a table's column names.
func columnsOf(t *testing.T, db *sql.DB, table string) []string {
	t.Helper()
	rows, err := db.Query("SELECT * FROM " + table + " LIMIT 0")
	if err != nil {
		t.Fatal(err)
	}
	defer rows.Close()
	all, err := rows.Columns()
	if err := errors.Join(err, rows.Err()); err != nil {
		t.Fatal(err)
	}
	return all
}

func run(t *testing.T, db *sql.DB, statements ...string) {
	t.Helper()
	conn, err := db.Conn(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	for _, s := range statements {
		if _, err := conn.ExecContext(t.Context(), s); err != nil {
			t.Fatalf("executing %.200s: %v", s, err)
		}
	}
}

// fillPostgres inserts n claims in chronological order and then builds the indexes. A fill
// factor of 70 leaves the index pages about as full as random inserts would. Truncating the
// table in the same transaction lets PostgreSQL skip the write-ahead log.
func fillPostgres(t *testing.T, db *sql.DB, n int, oldest time.Duration) {
	at := fmt.Sprintf("now() - interval '%d s' * (1 - i / %d::float8)", int(oldest.Seconds()), n)
	columns, values := columnOverrides{
		"digest": "sha256(convert_to(k, 'UTF8'))", "key_text": "k",
		"first_seen": "t", "last_seen": "t", "written_at": "t",
		"lease_until": "t", "runs_until": "t", "expires_at": fmt.Sprintf("t + interval '%d s'", int(retention.Seconds())),
	}.from(columnsOf(t, db, "oncegate_claims"))
	run(t, db,
		"CREATE TEMPORARY TABLE model AS SELECT * FROM oncegate_claims WHERE key_text = '"+eventText("first", 0)+"'",
		"BEGIN", "TRUNCATE oncegate_claims", "DROP INDEX oncegate_claims_expiry",
		"ALTER TABLE oncegate_claims DROP CONSTRAINT oncegate_claims_pkey",
		fmt.Sprintf(`INSERT INTO oncegate_claims (%s) SELECT %s FROM model m, (SELECT i, 'evt_1NxVfill__' || lpad(i::text, 14, '0') AS k, %s AS t
			FROM (SELECT generate_series(1, %d) AS i) AS numbers OFFSET 0) AS events`, columns, values, at, n),
		"ALTER TABLE oncegate_claims ADD CONSTRAINT oncegate_claims_pkey PRIMARY KEY (namespace, scope, digest) WITH (fillfactor = 70)",
		"CREATE INDEX oncegate_claims_expiry ON oncegate_claims (namespace, expires_at) WHERE expires_at IS NOT NULL", "COMMIT",
		"VACUUM (ANALYZE) oncegate_claims", "CHECKPOINT",
		// Load the index into the cache, where a long-running server would already have it.
		"CREATE EXTENSION pg_prewarm", "SELECT pg_prewarm('oncegate_claims_pkey')")
}

// fillMariaDB bulk-loads n claims into an empty table. A fill factor of 70 leaves the pages
// about as full as random inserts would.
func fillMariaDB(t *testing.T, db *sql.DB, n int) {
	micros := "timestampdiff(MICROSECOND, '1970-01-01', utc_timestamp(6))"
	at := fmt.Sprintf("%s - cast((1e0 - 1e0 * seq / %d) * %d AS SIGNED)", micros, n, 2*retention.Microseconds())
	columns, values := columnOverrides{
		"digest": "unhex(sha2(k, 256))", "key_text": "k",
		"first_seen": "t", "last_seen": "t", "written_at": "t", "lease_until": "t", "runs_until": "t",
		"expires_at": fmt.Sprintf("t + %d", retention.Microseconds()),
	}.from(columnsOf(t, db, "oncegate_claims"))
	run(t, db,
		"CREATE TEMPORARY TABLE model AS SELECT * FROM oncegate_claims WHERE key_text = '"+eventText("first", 0)+"'",
		"TRUNCATE oncegate_claims",
		"SET GLOBAL innodb_fill_factor = 70", "SET unique_checks = 0, foreign_key_checks = 0",
		fmt.Sprintf(`INSERT INTO oncegate_claims (%s) SELECT %s FROM model m, (SELECT concat('evt_1NxVfill__', lpad(seq, 14, '0')) AS k, %s AS t
			FROM seq_1_to_%d) AS events`, columns, values, at, n),
		"SET GLOBAL innodb_fill_factor = 100", "ANALYZE TABLE oncegate_claims")
}

// fillSQLite bulk-loads a database that must not be open elsewhere. For speed, it uses one
// transaction, no journal and a large cache.
func fillSQLite(t *testing.T, path string, n int, oldest time.Duration) {
	check := func(err error) {
		if err != nil {
			t.Helper()
			t.Fatal(err)
		}
	}
	db := database(t, "sqlite", path)
	columns, values := columnOverrides{
		"digest": "?1", "key_text": "?2", "first_seen": "?3", "last_seen": "?3", "written_at": "?3", "lease_until": "?3", "runs_until": "?3",
		"expires_at": fmt.Sprintf("?3 + %d", retention.Microseconds()),
	}.from(columnsOf(t, db, "claims"))
	defer db.Close()
	db.SetMaxOpenConns(1) // the statements below must share a connection
	run(t, db, "PRAGMA journal_mode(OFF)", "PRAGMA cache_size(-1000000)", "CREATE TEMP TABLE model AS SELECT * FROM claims LIMIT 1", "BEGIN")
	insert, err := db.Prepare(fmt.Sprintf("INSERT OR FAIL INTO claims (%s) SELECT %s FROM model m", columns, values))
	check(err)
	defer insert.Close()
	for i := 1; i <= n; i++ {
		text := eventText("fill", i)
		digest := sha256.Sum256([]byte(text))
		_, err := insert.Exec(digest[:], text, arrivalTime(i, n, oldest).UnixMicro())
		check(err)
	}
	run(t, db, "COMMIT")
}

// arrivalTime returns the time of the i-th of n claims, whose ages range from oldest to zero.
func arrivalTime(i, n int, oldest time.Duration) time.Time {
	return time.Now().Add(-oldest + time.Duration(float64(oldest)*float64(i)/float64(n)))
}

// fillRedis copies a template claim with fsync disabled. The copies do not expire until the
// purge benchmark shortens their TTL.
func fillRedis(t *testing.T, c *redis.Client, n int) {
	first := eventText("first", 0)
	k := lock.KeyOf(namespace, scope, first)
	model, err := c.Get(t.Context(), redisKey(k.Digest)).Result()
	if err != nil {
		t.Fatal(err)
	}
	configure := func(args ...any) {
		if err := c.Do(context.WithoutCancel(t.Context()), args...).Err(); err != nil {
			t.Fatalf("Redis command %v: %v", args, err)
		}
	}
	configure("CONFIG", "SET", "appendfsync", "no")
	for chunk := range slices.Chunk(upTo(n), 2000) {
		p := c.Pipeline()
		for _, i := range chunk {
			text := eventText("fill", i)
			at := arrivalTime(i, n, 2*retention)
			value := []byte(strings.Replace(model, first, text, 1))
			// Overwrite the first-seen, last-seen and written times that follow the format byte.
			for place := range 3 {
				binary.LittleEndian.PutUint64(value[1+8*place:], math.Float64bits(micros(at)))
			}
			p.Set(t.Context(), redisKey(sha256.Sum256([]byte(text))), value, 2*retention)
		}
		if _, err := p.Exec(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	configure("CONFIG", "SET", "appendfsync", "always")
}

func micros(t time.Time) float64 { return float64(t.UnixMicro()) }

func redisKey(d lock.Digest) string {
	return fmt.Sprintf("oncegate:{%s}:%s:%s:%s", hex.EncodeToString(d[:1]), namespace, scope, base64.RawURLEncoding.EncodeToString(d[:]))
}

func upTo(n int) []int {
	all := make([]int, n)
	for i := range all {
		all[i] = i + 1
	}
	return all
}
