package sqlitestore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"time"

	"modernc.org/sqlite"

	"oncegate/internal/sqliteconn"
)

// Pragmas for each kind of connection. secure_delete overwrites deleted data, so that
// operators can erase personal data.
var (
	synced  = []string{"busy_timeout(60000)", "synchronous(FULL)", "fullfsync(1)", "checkpoint_fullfsync(1)"}
	writing = slices.Concat(synced, []string{"journal_mode(WAL)", "secure_delete(1)"})
	reading = slices.Concat(synced, []string{"query_only(1)"})
)

// connect returns a pool of connections to the file. It opens none yet.
func connect(path string, pragmas []string, limit int) (*sql.DB, error) {
	// Use fdatasync, as standard SQLite builds do, so that commits do not wait for file
	// timestamps.
	if _, err := sqlite.Fdatasync(true); err != nil && !errors.Is(err, sqlite.ErrFdatasyncUnavailable) {
		return nil, err
	}
	db, err := sqliteconn.Open(path, 64<<20, pragmas...)
	if err != nil {
		return nil, err
	}
	db.SetMaxOpenConns(limit)
	db.SetMaxIdleConns(limit)
	return db, nil
}

// connectForReading returns a pool of read-only connections to a file with a supported schema.
func (s *Store) connectForReading(ctx context.Context) (*sql.DB, error) {
	if s.options.ReadOnly {
		return connectReadOnly(ctx, s.path)
	}
	db, err := connect(s.path, writing, 1)
	if err != nil {
		return nil, wrapError("open", err)
	}
	err = prepare(ctx, s.path, db, !s.options.NoMigrate)
	db.Close()
	if err != nil {
		return nil, err
	}
	if db, err = connect(s.path, reading, s.options.Readers); err != nil {
		return nil, wrapError("open", err)
	}
	return db, nil
}

// connectReadOnly implements Options.ReadOnly.
func connectReadOnly(ctx context.Context, path string) (*sql.DB, error) {
	db, err := sqliteconn.OpenReadOnly(path)
	if err != nil {
		return nil, wrapError("open", err)
	}
	conn, err := db.Conn(ctx)
	if err != nil {
		return nil, errors.Join(wrapError("open", err), db.Close())
	}
	if err := errors.Join(migrateTo(ctx, conn, false), conn.Close()); err != nil {
		return nil, errors.Join(err, db.Close())
	}
	return db, nil
}

// prepare ensures that the file exists, uses a write-ahead log and has a supported schema.
// It retries until ctx is done, because SQLite ignores busy_timeout while another process
// opens the first connection or closes the last one.
func prepare(ctx context.Context, path string, db *sql.DB, migrate bool) error {
	for {
		err := tryPrepare(ctx, path, db, migrate)
		if !busy(err) {
			return err
		}
		timer := time.NewTimer(5 * time.Millisecond)
		select {
		case <-timer.C:
		case <-ctx.Done():
			timer.Stop()
			return err
		}
	}
}

func tryPrepare(ctx context.Context, path string, db *sql.DB, migrate bool) error {
	if err := sqliteconn.CreateFile(path); err != nil {
		return wrapError("create file", err)
	}
	conn, err := db.Conn(ctx)
	if err != nil {
		return wrapError("open", err)
	}
	defer conn.Close()
	var mode string
	if err := conn.QueryRowContext(ctx, "PRAGMA journal_mode").Scan(&mode); err != nil {
		return wrapError("open", err)
	}
	if mode != "wal" {
		return unusable(fmt.Sprintf("cannot enable the write-ahead log (journal_mode is %s); move the file to a local file system", mode))
	}
	return migrateTo(ctx, conn, migrate)
}
