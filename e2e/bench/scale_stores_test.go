//go:build integration

package bench

import (
	"bufio"
	"context"
	"crypto/sha256"
	"database/sql"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	_ "github.com/go-sql-driver/mysql" // database/sql driver
	_ "github.com/jackc/pgx/v5/stdlib"
	"github.com/redis/go-redis/v9"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/store/batcher"
	"oncegate/lock/store/mysqlstore"
	"oncegate/lock/store/pgstore"
	"oncegate/lock/store/redisstore"
	"oncegate/lock/store/sqlitestore"
)

// A scaledStore is a kind of store for TestScale. Apart from memory and log settings, the
// servers use their defaults.
type scaledStore struct {
	name string
	open func(t *testing.T) *openedStore
}

func scaled() []scaledStore {
	var pg *testenv.PostgresServer
	var maria *testenv.MariaDBServer
	return []scaledStore{
		{"PostgreSQL", func(t *testing.T) *openedStore {
			if pg == nil {
				pg = testenv.Postgres(t, "shared_buffers="+sized("2GB", "128MB"), "max_wal_size="+sized("8GB", "1GB"),
					"maintenance_work_mem="+sized("1GB", "64MB"), "wal_level=minimal", "max_wal_senders=0")
			}
			return openPostgres(t, pg)
		}},
		{"MariaDB", func(t *testing.T) *openedStore {
			if maria == nil {
				maria = testenv.MariaDB(t, "--innodb-buffer-pool-size="+sized("5G", "64M"), "--innodb-log-file-size="+sized("2G", "32M"))
			}
			return openMariaDB(t, maria)
		}},
		{"Redis", openRedis},
		{"SQLite", openSQLite},
	}
}

// sized returns large if -bench.scale exceeds 100,000, and otherwise small.
func sized(large, small string) string {
	if *scale > 100_000 {
		return large
	}
	return small
}

// An openedStore gives access to a store both through oncegate's interfaces and directly.
type openedStore struct {
	store   lock.Store
	gate    *lock.Gate
	catalog lock.Catalog
	// expires reports whether the store deletes expired claims itself.
	expires bool
	// size returns the size of the claims in bytes.
	size func(t *testing.T) int64
	// fill creates n done claims from an existing one. Their ages cover twice the retention,
	// so half of them have expired.
	fill func(t *testing.T, n int)
	// purge returns the store's way of deleting expired claims.
	purge func(t *testing.T) removal
}

// keep wraps s in an openedStore and closes it when the test ends.
func keep[S interface {
	lock.Store
	lock.Catalog
}](t *testing.T, s S, err error) *openedStore {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	g := lock.NewGate(batcher.New(s, longTimeout), lock.Options{StoreTimeout: longTimeout})
	t.Cleanup(func() {
		if err := g.Close(context.WithoutCancel(t.Context())); err != nil {
			t.Error(err)
		}
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	o := &openedStore{store: s, gate: g, catalog: s}
	o.purge = func(t *testing.T) removal { return background(t, o) }
	return o
}

// wantFilled checks that a sample of the unexpired claims is valid.
func (o *openedStore) wantFilled(t *testing.T, n int) {
	t.Helper()
	for i := n/2 + n/20 + 1; i < n; i += max(n/20, 1) { // skip those that may have expired during the fill
		text := eventText("fill", i)
		got, err := o.store.Read(t.Context(), []lock.Key{lock.KeyOf(namespace, scope, text)})
		if err != nil {
			t.Fatal(err)
		}
		if r := got[0]; r.State != lock.StateDone || r.Text != text || r.Response.Status != 200 || r.Retain <= 0 {
			t.Fatalf("%s was filled in as %+v", text, r)
		}
	}
}

func openPostgres(t *testing.T, p *testenv.PostgresServer) *openedStore {
	url := p.URL(p.Database(t))
	s, err := pgstore.Open(pgstore.Options{URL: url})
	o := keep(t, s, err)
	db := database(t, "pgx", url)
	o.fill = func(t *testing.T, n int) { fillPostgres(t, db, n, 2*retention) }
	o.size = func(t *testing.T) (n int64) {
		queryValue(t, db, &n, "SELECT pg_total_relation_size('oncegate_claims')")
		return n
	}
	return o
}

func openMariaDB(t *testing.T, m *testenv.MariaDBServer) *openedStore {
	name := m.Database(t)
	s, err := mysqlstore.Open(mysqlstore.Options{URL: m.URL(name)})
	o := keep(t, s, err)
	db := database(t, "mysql", m.DSN(name))
	o.fill = func(t *testing.T, n int) { fillMariaDB(t, db, n) }
	o.size = func(t *testing.T) int64 {
		return fileSize(t, filepath.Join(m.Dir, "data", name, "oncegate_claims.ibd"))
	}
	return o
}

func openSQLite(t *testing.T) *openedStore {
	path := filepath.Join(t.TempDir(), "claims.db")
	o := keep(t, sqlitestore.Open(path, sqlitestore.Options{}), nil)
	o.fill = func(t *testing.T, n int) {
		if err := o.store.Close(); err != nil {
			t.Fatal(err)
		}
		fillSQLite(t, path, n, 2*retention)
		again := keep(t, sqlitestore.Open(path, sqlitestore.Options{}), nil)
		o.store, o.gate, o.catalog = again.store, again.gate, again.catalog
		timed(t, o, "again", 1)
	}
	o.size = func(t *testing.T) int64 { return fileSize(t, path) + fileSize(t, path+"-wal") }
	return o
}

// openRedis starts a dedicated server, so that its memory use reflects the claims. AOF
// rewriting is disabled because it would disturb the measurement.
func openRedis(t *testing.T) *openedStore {
	r := testenv.Redis(t, "auto-aof-rewrite-percentage 0")
	s, err := redisstore.Open(redisstore.Options{URL: r.URL})
	o := keep(t, s, err)
	o.expires = true
	c := redis.NewClient(&redis.Options{Addr: r.Addr, DisableIdentity: true})
	t.Cleanup(func() { c.Close() })
	var due int
	o.fill = func(t *testing.T, n int) {
		fillRedis(t, c, n)
		due = n / 2
	}
	o.size = func(t *testing.T) int64 { return redisInfo(t, c, "used_memory") }
	o.purge = func(t *testing.T) removal { return expiry(t, c, due) }
	return o
}

// expiry is the Redis counterpart of background. It shortens the TTLs of claims so that
// Redis deletes them at the initial rate of oncegate's purge. due is the most claims to
// delete.
func expiry(t *testing.T, c *redis.Client, due int) removal {
	const perSecond = 1000
	before, next := redisInfo(t, c, "expired_keys"), 0
	return removal{
		resume: func() {
			now, p := time.Now(), c.Pipeline()
			for i := 0; i < int(perSecond*segment().Seconds()) && next < due; i++ {
				next++
				p.PExpireAt(t.Context(), redisKey(sha256.Sum256([]byte(eventText("fill", next)))), now.Add(time.Duration(i)*time.Second/perSecond))
			}
			if _, err := p.Exec(t.Context()); err != nil {
				t.Fatal(err)
			}
		},
		pause:   func() {}, // resume schedules only one segment
		removed: func() int { return int(redisInfo(t, c, "expired_keys") - before) },
	}
}

func database(t *testing.T, driver, dsn string) *sql.DB {
	t.Helper()
	db, err := sql.Open(driver, dsn)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	return db
}

func queryValue(t *testing.T, db *sql.DB, into any, text string) {
	t.Helper()
	if err := db.QueryRow(text).Scan(into); err != nil {
		t.Fatalf("querying %s: %v", text, err)
	}
}

func fileSize(t *testing.T, path string) int64 {
	t.Helper()
	info, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	return info.Size()
}

func redisInfo(t *testing.T, c *redis.Client, name string) int64 {
	t.Helper()
	info, err := c.Info(t.Context(), "memory", "stats").Result()
	if err != nil {
		t.Fatal(err)
	}
	for lines := bufio.NewScanner(strings.NewReader(info)); lines.Scan(); {
		if value, is := strings.CutPrefix(lines.Text(), name+":"); is {
			n, err := strconv.ParseInt(value, 10, 64)
			if err != nil {
				t.Fatal(err)
			}
			return n
		}
	}
	t.Fatal(fmt.Errorf("INFO has no field %s", name))
	return 0
}
