// Package sqllog keeps evidence in a table: in an SQLite file of its own,
// in PostgreSQL, or in MariaDB and MySQL.
//
//	s, err := sqllog.SQLite("/var/lib/oncegate/evidence.db", sqllog.Options{})
//	if err != nil { ... }
//	defer s.Close()
//
// Evidence is written behind, and its loss loses no event. So it has
// connections, and on SQLite a file and a sync mode, of its own: however much of
// it there is, no claim waits for it.
//
// What an entry says besides what one selects and counts by is JSON in one column,
// encrypted where there is a key. Time, counts, route, provider, result and status
// are in clear, and a digest in the place of the event key. A second table leads from
// hashes of tags to events.
//
// Nothing is connected to before the first call, which also makes the table.
// Statements are not prepared, so that a pooler in transaction mode serves.
package sqllog

import (
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"net/url"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	"modernc.org/sqlite"

	"oncegate/lock"
	"oncegate/lock/encryption"
	"oncegate/lock/lazyinit"
	"oncegate/telemetry/deliverylog"
)

// Options are the choices one has.
type Options struct {
	// NoMigrate makes neither file nor table: Migrate then must have been called.
	NoMigrate bool
	// Ring encrypts what entries say. Nil: nothing is encrypted.
	Ring *encryption.Keyring
	// Most bounds SQLite's file, in bytes, but for some MB that its log takes beside
	// it: when it is full, the oldest entries make room. 0: nothing does.
	Most int64
	// Reserve is how many bytes evidence leaves free on the disk of SQLite's file:
	// the claims beside it need them more. 0: none.
	Reserve int64
}

// A Store keeps evidence in a table.
type Store struct {
	options Options
	db      *sql.DB
	dialect dialect
	file    string // SQLite's; else empty
	tables  *lazyinit.Setup

	writer   *sqliteWriter // nil of other databases
	builders sync.Pool     // of *pgarray.Builder or *mysqltext.Builder
}

func newStore(db *sql.DB, d dialect, o Options) *Store {
	db.SetMaxOpenConns(2)
	db.SetMaxIdleConns(1)
	db.SetConnMaxIdleTime(5 * time.Minute)
	return &Store{options: o, db: db, dialect: d, tables: lazyinit.New()}
}

// pageSize is that of SQLite's files, in bytes, unless one says otherwise.
const pageSize = 4096

// SQLite keeps evidence in the file at path, which is made where there is none,
// readable by its owner alone.
func SQLite(path string, o Options) (*Store, error) {
	abs, err := filepath.Abs(path)
	if err != nil {
		return nil, fmt.Errorf("evidence: %w", err)
	}
	pragmas := []string{"busy_timeout(5000)", "journal_mode(WAL)", "synchronous(NORMAL)", "secure_delete(1)", "journal_size_limit(16777216)"}
	if o.Most > 0 {
		pragmas = append(pragmas, fmt.Sprintf("max_page_count(%d)", o.Most/pageSize))
	}
	at := url.URL{Scheme: "file", Path: filepath.ToSlash(abs), RawQuery: url.Values{"_pragma": pragmas}.Encode()}
	connector, err := sqlite.NewConnector(at.String())
	if err != nil {
		return nil, fmt.Errorf("evidence: %w", err)
	}
	s := newStore(sql.OpenDB(connector), sqliteDialect, o)
	s.file = abs
	// Room for the pages of one write, so that none is written twice.
	s.writer = &sqliteWriter{pragmas: append(pragmas, "cache_size(-8192)", "wal_autocheckpoint(4000)"), turn: make(chan struct{}, 1)}
	return s, nil
}

// Postgres keeps evidence beside the claims.
func Postgres(text, schema string, o Options) (*Store, error) {
	pool, err := pgxpool.ParseConfig(text) // which takes the pool's parameters out
	if err != nil {
		return nil, errors.New("evidence: the url of PostgreSQL can't be read") // the library's words may hold the password
	}
	config := pool.ConnConfig
	config.DefaultQueryExecMode = pgx.QueryExecModeExec
	if config.ConnectTimeout == 0 {
		config.ConnectTimeout = 5 * time.Second
	}
	if _, set := config.RuntimeParams["application_name"]; !set {
		config.RuntimeParams["application_name"] = "oncegate evidence"
	}
	d := postgresDialect
	if schema != "" {
		d.schema = pgx.Identifier{schema}.Sanitize() + "."
	}
	return newStore(stdlib.OpenDB(*config), d, o), nil
}

// MySQL keeps evidence in the database that the connector leads to.
func MySQL(c driver.Connector, o Options) *Store { return newStore(sql.OpenDB(c), mysqlDialect, o) }

// Close implements evidence.Store.
func (s *Store) Close() error {
	if s.writer != nil {
		s.writer.close()
	}
	return s.db.Close()
}

// failed says what could not be done. The difference that callers need is only
// that it could not.
func failed(doing string, err error) error {
	return fmt.Errorf("evidence: %s: %w: %w", doing, lock.ErrUnavailable, err)
}

// failed says what could not be done with the table. Where that is gone, dropped with an
// app's own in a shared database, the next call makes it again.
func (s *Store) failed(doing string, err error) error {
	if gone(err) {
		s.tables.Forget()
		err = fmt.Errorf("the table is gone, and all evidence with it: %w", err)
	}
	return failed(doing, err)
}

// gone reports whether the database says that there is no such table.
func gone(err error) bool {
	if lite, ok := errors.AsType[*sqlite.Error](err); ok {
		return strings.Contains(lite.Error(), "no such table") // which has no code of its own
	}
	if pg, ok := errors.AsType[*pgconn.PgError](err); ok {
		return pg.Code == "42P01" || pg.Code == "3F000" // undefined_table, invalid_schema_name
	}
	my, ok := errors.AsType[*mysql.MySQLError](err)
	return ok && my.Number == 1146 // ER_NO_SUCH_TABLE
}

// badData reports whether a server refuses a statement for its values: by SQLSTATE a data
// exception, a violated constraint, or a limit exceeded.
func badData(err error) bool {
	var state string
	if pg, ok := errors.AsType[*pgconn.PgError](err); ok {
		state = pg.Code
	} else if my, ok := errors.AsType[*mysql.MySQLError](err); ok {
		state = string(my.SQLState[:])
	}
	return strings.HasPrefix(state, "22") || strings.HasPrefix(state, "23") || strings.HasPrefix(state, "54")
}

var _ deliverylog.Store = (*Store)(nil)
