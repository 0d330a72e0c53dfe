// Package sqlitestore implements lock.Store on a local SQLite file.
//
//	s := sqlitestore.Open("/var/lib/oncegate/claims.db", sqlitestore.Options{})
//	defer s.Close()
//
// # Durability
//
// Each batch is one transaction that is synced to disk (WAL, synchronous=FULL) before Apply
// returns. It survives a crash or power failure, provided that the disk honors fsync.
// Several processes on one host can share the file. Network file systems are unsafe, and
// [Store.Check] reports them. Leases use the host's clock.
//
// # Files
//
// The store opens the file on first use. If the file is missing, it is created with access
// for its owner only. If opening fails, the next call tries again. The -wal and -shm files
// next to it are part of the database.
package sqlitestore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"

	"oncegate/lock"
	"oncegate/lock/store/storekit"
)

// Options configures a Store. The zero value is valid.
type Options struct {
	// NoMigrate disables automatic migration. If the schema is missing or outdated, calls
	// fail until Migrate is called.
	NoMigrate bool
	// Readers is the maximum number of concurrent reads. Zero means 4.
	Readers int
	// CreateFolder makes Check and Migrate create the file's folder if it is missing.
	CreateFolder bool
	// ReadOnly leaves an existing file exactly as it is. Only Read, List, Count, Due and Backlogs
	// may be called.
	ReadOnly bool
}

// A Store keeps records in one SQLite file. It is safe for concurrent use.
type Store struct {
	path    string
	options Options
	calls   storekit.Calls
	jobs    chan *job     // to the writer
	stopped chan struct{} // closed when the writer has ended
	first   atomic.Pointer[files]

	opening chan struct{} // a cancelable mutex that guards reader
	reader  *reader       // nil until the file has been opened
}

// Open returns a Store for the file at path. It does not access the file yet.
func Open(path string, o Options) *Store {
	if o.Readers <= 0 {
		o.Readers = 4
	}
	s := &Store{
		path: path, options: o,
		jobs: make(chan *job), stopped: make(chan struct{}), opening: make(chan struct{}, 1),
	}
	go s.write()
	return s
}

// Close implements lock.Store.
func (s *Store) Close() error {
	first := s.calls.Close()
	if !first {
		<-s.stopped
		return nil
	}
	close(s.jobs)
	<-s.stopped
	if s.reader == nil {
		return nil
	}
	return s.reader.close()
}

// Migrate creates or updates the schema, even if Options.NoMigrate is set.
func (s *Store) Migrate(ctx context.Context) error {
	done, err := s.calls.Begin()
	if err != nil {
		return err
	}
	defer done()
	if err := s.createFolder(); err != nil {
		return err
	}
	db, err := connect(s.path, writing, 1)
	if err != nil {
		return wrapError("open", err)
	}
	defer db.Close()
	return prepare(ctx, s.path, db, true)
}

// createFolder creates the file's folder if Options.CreateFolder is set.
func (s *Store) createFolder() error {
	if !s.options.CreateFolder {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(s.path), 0o700); err != nil {
		return fmt.Errorf("%w: could not create the database folder: %w", lock.ErrUnavailable, err)
	}
	return nil
}

// A reader is a pool of read-only connections with a prepared statement.
type reader struct {
	db     *sql.DB
	record *sql.Stmt
	files  files
}

func (r *reader) close() error { return errors.Join(r.record.Close(), r.db.Close()) }

// reading returns the pool for reads; the first call opens it.
func (s *Store) reading(ctx context.Context) (*reader, error) {
	select {
	case s.opening <- struct{}{}:
		defer func() { <-s.opening }()
	case <-ctx.Done():
		return nil, wrapError("open", ctx.Err())
	}
	if s.reader != nil {
		return s.reader, s.reader.files.check()
	}
	if f := s.first.Load(); f != nil { // check first, because prepare would recreate a deleted file
		if err := f.check(); err != nil {
			return nil, err
		}
	}
	db, err := s.connectForReading(ctx)
	if err != nil {
		return nil, err
	}
	stmt, err := db.PrepareContext(ctx, selectRecord)
	if err != nil {
		db.Close()
		return nil, wrapError("open", err)
	}
	r := &reader{db: db, record: stmt}
	if r.files, err = filesAt(s.path); err == nil {
		err = s.checkSameFile(r.files)
	}
	if err != nil {
		return nil, errors.Join(err, r.close())
	}
	s.reader = r
	return r, nil
}

var _ interface {
	lock.Store
	lock.Catalog
	lock.Checker
} = (*Store)(nil)
