package harness

import (
	"database/sql"
	"maps"
	"net"
	"strconv"
	"testing"

	_ "github.com/go-sql-driver/mysql" // database/sql driver
	_ "github.com/jackc/pgx/v5/stdlib" // database/sql driver
	_ "modernc.org/sqlite"             // database/sql driver

	"oncegate/internal/testenv"
)

// A Database is where a shop keeps its payments.
type Database struct {
	env         map[string]string // Laravel's DB_* variables
	driver, dsn string            // for sql.Open
	url         string            // for Shop.DatabaseURL
}

// OnPostgres returns an empty database of a PostgreSQL server.
func OnPostgres(t testing.TB, p *testenv.PostgresServer) Database {
	t.Helper()
	name := p.Database(t)
	return Database{
		env: map[string]string{
			"DB_CONNECTION": "pgsql", "DB_HOST": "127.0.0.1", "DB_PORT": strconv.Itoa(p.Port),
			"DB_DATABASE": name, "DB_USERNAME": p.User, "DB_PASSWORD": p.Password,
		},
		driver: "pgx", dsn: p.URL(name), url: p.URL(name),
	}
}

// OnMariaDB returns an empty database of a MariaDB server.
func OnMariaDB(t testing.TB, m *testenv.MariaDBServer) Database {
	t.Helper()
	host, port, err := net.SplitHostPort(m.Addr)
	if err != nil {
		t.Fatal(err)
	}
	name := m.Database(t)
	return Database{
		env: map[string]string{
			"DB_CONNECTION": "mysql", "DB_HOST": host, "DB_PORT": port,
			"DB_DATABASE": name, "DB_USERNAME": m.User, "DB_PASSWORD": m.Password,
		},
		driver: "mysql", dsn: m.DSN(name), url: m.URL(name),
	}
}

// OnSQLite returns a SQLite database, which is a shop's default.
func OnSQLite(file string) Database {
	return Database{
		env: map[string]string{"DB_CONNECTION": "sqlite", "DB_DATABASE": file},
		// A read-only connection could not roll back the journal that a killed writer leaves.
		driver: "sqlite", dsn: "file:" + file + "?mode=rw&_pragma=busy_timeout(60000)",
		url: "sqlite://" + file,
	}
}

// Env returns the DB_* variables that connect Laravel to the database.
func (d Database) Env() map[string]string { return maps.Clone(d.env) }

// Open returns a connection pool that is closed when the test ends.
func (d Database) Open(t testing.TB) *sql.DB {
	t.Helper()
	db, err := sql.Open(d.driver, d.dsn)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	return db
}
