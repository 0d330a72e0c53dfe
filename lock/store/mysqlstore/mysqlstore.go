// Package mysqlstore implements lock.Store on MariaDB and MySQL. Any number of oncegate
// replicas can share the database.
//
//	s, err := mysqlstore.Open(mysqlstore.Options{URL: "mysql://once:secret@db/shop"})
//	if err != nil { ... } // invalid options
//	defer s.Close()
//
// # Durability
//
// An applied change is as durable as any InnoDB commit on the server. [Store.Check] reports
// unsafe settings. Leases use the server's clock, in UTC.
//
// # Batches
//
// Apply writes a batch with one commit, and uses as few round trips as it safely can:
//
//   - A batch of new records is one INSERT. A large batch is read first, and a small one only
//     after a duplicate key.
//   - A single change to an existing row is a read, and an UPDATE that checks the version.
//   - Any other batch is a transaction that locks and reads its rows, and then writes those whose
//     version matches. The shorter ways fall back on it after a conflict.
//
// # Galera
//
// Galera aborts a transaction if another node writes one of its rows. The store then retries
// it until the context ends. Each read waits for the commits of other nodes, so replicas may
// connect to different nodes.
//
// # Connections
//
// The store connects and creates missing tables on first use. Part of the pool is reserved
// for writes, so that polling reads cannot delay renewals and settles. If a connection is
// lost, the operation is retried once on a new one. Unused connections are closed within
// seconds. If the server is full, calls share the connections that are open.
//
// A call ends with its context, except that Apply waits up to 15 seconds for the reply to a COMMIT.
package mysqlstore

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"fmt"
	"sync/atomic"
	"time"

	"oncegate/lock"
	"oncegate/lock/store/storekit"
)

// Options configures a Store.
type Options struct {
	// URL is mysql://user:password@host:port/database, with the parameters
	// that [ParseURL] accepts.
	URL string
	// Pool is the maximum number of connections. It must be at least 2. Zero means 4.
	Pool int
	// MaxRecordSize is the largest combined size of a stored request and response, in bytes.
	// Only Check uses it. Zero means 6 MiB.
	MaxRecordSize int64
	// NoMigrate disables automatic migration. If the tables are missing or outdated, calls
	// fail until Migrate is called.
	NoMigrate bool
}

// A Store keeps records in MariaDB or MySQL. It is safe for concurrent use.
type Store struct {
	options Options
	db      *sql.DB
	calls   storekit.Wrapper
	server  *serverInfo
	// stalled is true from a write that was abandoned outside a transaction until a transaction has
	// written in time. Apply uses only transactions meanwhile, because of [commitTimeout].
	stalled atomic.Bool
}

// Open validates the options and returns a Store. It does not connect to the server.
func Open(o Options) (*Store, error) {
	if o.Pool == 0 {
		o.Pool = 4
	}
	if o.Pool < 2 {
		return nil, fmt.Errorf("mysql: pool size %d is too small: use at least 2, because one connection is reserved for writes", o.Pool)
	}
	server := &serverInfo{transactions: true}
	connector, err := newConnector(&o, server)
	if err != nil {
		return nil, err
	}
	s := &Store{
		options: o,
		server:  server,
		db:      sql.OpenDB(connector),
		calls:   storekit.Wrapper{Failed: wrapError, Gone: isMissingTable},
	}
	s.calls.Pool(o.Pool)
	s.calls.Full = func(err error) bool { return isServerFull(err) && s.db.Stats().OpenConnections > 0 }
	s.calls.Prepare = func(ctx context.Context) error { return s.migrate(ctx, !o.NoMigrate) }
	s.db.SetMaxOpenConns(o.Pool)
	s.db.SetMaxIdleConns(o.Pool)
	s.db.SetConnMaxIdleTime(storekit.MaxIdleTime)
	s.db.SetConnMaxLifetime(time.Hour)
	return s, nil
}

// OnConnect implements lock.ConnectNotifier.
func (s *Store) OnConnect(callback func()) { s.server.connected = callback }

// Reconnect implements lock.Reconnector.
func (s *Store) Reconnect(context.Context) {
	s.server.generation.Add(1)
	s.closeIdle()
}

func (s *Store) closeIdle() {
	s.db.SetMaxIdleConns(0)
	s.db.SetMaxIdleConns(s.options.Pool)
}

// Close implements lock.Store.
func (s *Store) Close() error {
	s.calls.Close()
	return s.db.Close()
}

var _ interface {
	lock.Store
	lock.Catalog
	lock.Checker
	lock.ConnectNotifier
	lock.Reconnector
} = (*Store)(nil)

// write runs f, after migrating the tables if necessary. If the connection is lost, it
// retries f once, so f must be idempotent. op names the operation in errors.
func (s *Store) write(ctx context.Context, op string, f func() error) error {
	return s.calls.Write(ctx, op, s.once(f))
}

// read is like write, but does not use the connections that are reserved for writes.
func (s *Store) read(ctx context.Context, op string, f func() error) error {
	return s.calls.Read(ctx, op, s.once(f))
}

func (s *Store) once(f func() error) func() (lost bool, err error) {
	return func() (bool, error) {
		err := f()
		if err == nil || !isConnectionLost(err) {
			return false, err
		}
		// The server may have restarted or failed over, so the idle connections are probably
		// broken too.
		s.closeIdle()
		return true, err
	}
}

func isMissingTable(err error) bool { return errorNumber(err) == noTable }

// commitTimeout replaces the context's deadline for a COMMIT. It is usually longer, because a
// server that waits for its disk or a replica keeps a connection for each COMMIT that is abandoned.
const commitTimeout = 15 * time.Second

// transact runs f in a transaction. It does not use sql.Tx, because the driver's Commit and
// Rollback ignore the context, and would wait forever for a server that has gone silent.
func (s *Store) transact(ctx context.Context, f func(*sql.Conn) error) error {
	conn, err := s.db.Conn(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	committed := false
	defer func() { // also if f panics
		if !committed {
			rollBack(ctx, conn)
		}
	}()
	if _, err := conn.ExecContext(ctx, "START TRANSACTION"); err != nil {
		return err
	}
	if err := f(conn); err != nil {
		return err
	}
	committing, cancel := context.WithTimeout(context.WithoutCancel(ctx), commitTimeout)
	defer cancel()
	_, err = conn.ExecContext(committing, "COMMIT")
	committed = err == nil
	return err
}

// rollBack aborts the transaction on conn. If the statement fails, it discards the connection,
// which also aborts the transaction.
func rollBack(ctx context.Context, conn *sql.Conn) {
	if _, err := conn.ExecContext(ctx, "ROLLBACK"); err != nil {
		_ = conn.Raw(func(any) error { return driver.ErrBadConn })
	}
}
