// Package mysqllock is the store in MariaDB or MySQL, for any number of
// replicas.
//
//	s, err := mysqllock.Open(mysqllock.Options{URL: "mysql://once:secret@db/shop"})
//	if err != nil { ... } // the URL can't be read
//	defer s.Close()
//
// # What it promises
//
// All of lock.Store, on InnoDB. A change that was applied survives what a
// commit on that server survives; see Check for what it must be set to.
//
// # How a batch is made
//
// A batch of nothing but begins is one INSERT, and on MariaDB any batch is. It fails as
// a whole where an expectation does not hold. Then, and for other batches on MySQL and
// Galera, rows are locked and looked at first, then written, in one transaction. Nothing
// counts affected rows, which mean different things on different connections.
//
// # Galera
//
// On a cluster's nodes a transaction may be undone at its commit, as after a
// deadlock, and is made again. Each connection waits for what was committed on other
// nodes before it reads, so that replicas may speak with different ones.
//
// # Time
//
// The store's clock is the server's, in UTC.
//
// # Connections
//
// Open connects to nothing: the first call does, and makes the tables where
// they are missing. Some connections of the pool are kept from reads, so that
// those who wait can't hold up those who renew and settle. Work on a connection
// that turns out to be lost is done once more on a new one.
package mysqllock

import (
	"context"
	"crypto/tls"
	"database/sql"
	"fmt"
	"sync/atomic"
	"time"

	"oncegate/lock"
	"oncegate/lock/internal/callguard"
)

// Options say where the server is and how to speak with it.
type Options struct {
	// URL is mysql://user:password@host:port/database, with the parameters
	// of go-sql-driver.
	URL string
	// Password, if not nil, is asked for the password before each new
	// connection, so that it may change. It must not block for long.
	Password func(context.Context) (string, error)
	// TLS, if not nil, takes the place of what URL says of TLS.
	TLS *tls.Config
	// Pool is the most connections at a time, at least 2. Zero means 4.
	Pool int
	// Largest is how large a request and an answer that are kept together can be, as
	// far as Check minds. Zero means 6 MiB.
	Largest int64
	// NoMigrate refuses tables that are missing or older than this program,
	// instead of making them: Migrate then must have been called.
	NoMigrate bool
}

// A Store keeps records in MariaDB or MySQL.
type Store struct {
	noSkipLocked atomic.Bool // the server does not know that clause

	options Options
	db      *sql.DB
	calls   callguard.Wrapper
	learned *serverInfo
}

// Open returns the store that the options describe. It connects to nothing
// yet.
func Open(o Options) (*Store, error) {
	if o.Pool == 0 {
		o.Pool = 4
	}
	if o.Pool < 2 {
		return nil, fmt.Errorf("mysql: a pool of %d is too small: one connection reads, so at least one more must write", o.Pool)
	}
	learned := new(serverInfo)
	connector, err := newConnector(&o, learned)
	if err != nil {
		return nil, err
	}
	s := &Store{
		options: o,
		learned: learned,
		db:      sql.OpenDB(connector),
		calls:   callguard.Wrapper{Failed: failed, Gone: gone},
	}
	s.calls.Pool(o.Pool)
	s.calls.Prepare = func(ctx context.Context) error { return s.migrate(ctx, !o.NoMigrate) }
	s.db.SetMaxOpenConns(o.Pool)
	s.db.SetMaxIdleConns(o.Pool)
	s.db.SetConnMaxIdleTime(5 * time.Minute)
	learned.endsIdle = func() { s.db.SetConnMaxIdleTime(mostIdle) }
	s.db.SetConnMaxLifetime(time.Hour)
	return s, nil
}

// OnConnect implements lock.ConnectNotifier.
func (s *Store) OnConnect(reported func()) { s.learned.connected = reported }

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
} = (*Store)(nil)
