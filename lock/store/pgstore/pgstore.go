// Package pgstore implements lock.Store on PostgreSQL. Any number of oncegate replicas can
// share the database.
//
//	s, err := pgstore.Open(pgstore.Options{URL: "postgres://once@db/shop"})
//	if err != nil { ... } // invalid options
//	defer s.Close()
//
// # Durability
//
// A batch is one transaction and one round trip. If changes are rejected, a second round trip
// reads the current records. An applied change is as durable as any commit on the server.
// The store requires READ COMMITTED, the default isolation level. [Store.Check] reports
// unsafe settings. Leases use the server's now().
//
// # Connections
//
// The store connects and creates missing tables on first use. On a direct connection it prepares
// the statements that read and write records. Behind a pooler, such as PgBouncer in transaction
// mode, it uses no session state.
//
// Part of the pool is reserved for writes, so that polling reads cannot delay renewals and
// settles. Unused connections are closed within seconds. If the server is full, calls share the
// connections that are open.
//
// If a connection is lost or its server becomes read-only, the store resets the pool and
// retries the operation once. This is safe because changes are idempotent.
package pgstore

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"oncegate/lock"
	"oncegate/lock/store/storekit"
)

// Options configures a Store.
type Options struct {
	// URL is a PostgreSQL connection string. It may list several hosts, and standbys among
	// them are skipped.
	URL string
	// Schema is the schema that contains the tables. If it is empty, the search path is
	// used.
	Schema string
	// Pool is the maximum number of connections. It must be at least 2. Zero means 4.
	Pool int
	// NoMigrate disables automatic migration. If the tables are missing or outdated, calls
	// fail until Migrate is called.
	NoMigrate bool
}

// A Store keeps records in PostgreSQL. It is safe for concurrent use.
type Store struct {
	options   Options
	pool      *pgxpool.Pool
	sql       statements
	calls     storekit.Wrapper
	connected func() // called for each new connection; may be nil
	// pooled is set once a prepared statement was missing or already existed, which shows that a
	// pooler shares the sessions. Nothing is prepared after that.
	pooled atomic.Bool
}

// Open validates the options and returns a Store. It does not connect to the server.
func Open(o Options) (*Store, error) {
	config, err := pgxpool.ParseConfig(o.URL)
	if err != nil {
		// Do not wrap err, because it may contain the password.
		return nil, errors.New("postgres: invalid URL: use the form postgres://user@host:5432/database, " +
			"percent-encode special characters, and check the parameters, the files that they name, and the variable PGSSLMODE")
	}
	if o.Pool == 0 {
		o.Pool = 4
	}
	if o.Pool < 2 {
		return nil, fmt.Errorf("postgres: pool size %d is too small: use at least 2, because one connection is reserved for writes", o.Pool)
	}
	s := &Store{
		options: o,
		sql:     statementsFor(o.Schema),
		calls:   storekit.Wrapper{Failed: wrapError, Gone: isMissingTable},
	}
	s.calls.Pool(o.Pool)
	s.calls.Full = func(err error) bool { return isServerFull(err) && s.pool.Stat().TotalConns() > 0 }
	s.calls.Prepare = func(ctx context.Context) error { return s.migrate(ctx, !o.NoMigrate) }
	if s.pool, err = s.newPool(config); err != nil {
		return nil, fmt.Errorf("postgres: %w", err)
	}
	return s, nil
}

func (s *Store) newPool(config *pgxpool.Config) (*pgxpool.Pool, error) {
	config.MaxConns = int32(s.options.Pool)
	config.MinConns = 0
	config.MinIdleConns = 0
	config.MaxConnIdleTime = storekit.MaxIdleTime
	// Each check reverses the order in which idle connections are used. If the checks were more
	// frequent, two connections would take turns, and neither would expire.
	config.HealthCheckPeriod = storekit.MaxIdleTime + time.Second
	// A call retries if its connection is lost, so it needs no ping. A ping that timed out would also
	// hide a silent connection from [Store.once], and leave the others in the pool.
	config.ShouldPing = func(context.Context, pgxpool.ShouldPingParams) bool { return false }
	cc := config.ConnConfig
	if cc.ConnectTimeout == 0 {
		cc.ConnectTimeout = 5 * time.Second
	}
	if _, set := cc.RuntimeParams["application_name"]; !set {
		cc.RuntimeParams["application_name"] = "oncegate"
	}
	if cc.ValidateConnect == nil { // after a failover, the first host may return as a standby
		cc.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsPrimary
	}
	cc.OnNotice = noteUnreplicated
	// Unnamed statements work behind every pooler. The server also plans them each time, so
	// it cannot keep a plan that it chose while the table was small. [Store.send] is the exception.
	cc.DefaultQueryExecMode = pgx.QueryExecModeCacheDescribe
	config.AfterConnect = func(context.Context, *pgx.Conn) error {
		if s.connected != nil {
			s.connected()
		}
		return nil
	}
	return pgxpool.NewWithConfig(context.Background(), config)
}

// OnConnect implements lock.ConnectNotifier.
func (s *Store) OnConnect(callback func()) { s.connected = callback }

// Reconnect implements lock.Reconnector.
func (s *Store) Reconnect(context.Context) { s.pool.Reset() }

// Close implements lock.Store.
func (s *Store) Close() error {
	s.calls.Close()
	s.pool.Close()
	return nil
}

var _ interface {
	lock.Store
	lock.Catalog
	lock.Checker
	lock.ConnectNotifier
	lock.Reconnector
} = (*Store)(nil)

// write runs f on a pooled connection, after migrating the tables if necessary. If the
// connection is lost, it retries f once, so f must be idempotent. op names the operation in
// errors.
func (s *Store) write(ctx context.Context, op string, f func(*pgx.Conn) error) error {
	return s.calls.Write(ctx, op, s.once(ctx, f))
}

// read is like write, but does not use the connections that are reserved for writes.
func (s *Store) read(ctx context.Context, op string, f func(*pgx.Conn) error) error {
	return s.calls.Read(ctx, op, s.once(ctx, f))
}

// once returns a function that runs f on a connection and reports whether a failure should
// be retried on a new connection.
func (s *Store) once(ctx context.Context, f func(*pgx.Conn) error) func() (lost bool, err error) {
	return func() (lost bool, err error) {
		c, err := s.pool.Acquire(ctx)
		if err != nil {
			return false, err
		}
		defer c.Release()
		err = f(c.Conn())
		if err == nil {
			err = CommitIfOpen(ctx, c.Conn())
		}
		if takeUnreplicated(c.Conn().PgConn()) {
			return false, errUnreplicated // f took the commit for a success, so a retry would skip it
		}
		if err == nil {
			return false, nil
		}
		switch {
		case isSessionShared(err):
			s.pooled.Store(true)
		case needsReconnect(err):
			_ = c.Conn().Close(ctx) // so that the pool drops it
		case !c.Conn().IsClosed():
			return false, err
		}
		// The pool's other connections go to the same server and probably have the same
		// problem, so close them too.
		s.pool.Reset()
		return true, err
	}
}

// CommitIfOpen commits the open transaction of c, if there is one. In raw mode, Pgpool-II begins a
// transaction when a client prepares a write, and never ends it. The pool would roll it back.
func CommitIfOpen(ctx context.Context, c *pgx.Conn) error {
	const inTransaction = 'T' // see ReadyForQuery in the manual
	if c.PgConn().TxStatus() != inTransaction {
		return nil
	}
	_, err := c.Exec(ctx, `COMMIT`)
	return err
}

// isMissingTable reports whether err means that the table or its schema does not exist.
func isMissingTable(err error) bool {
	state := sqlState(err)
	return state == "42P01" || state == "3F000" // undefined_table, invalid_schema_name
}
