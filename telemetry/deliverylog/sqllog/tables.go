package sqllog

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	sqlite3 "modernc.org/sqlite/lib"

	"oncegate/internal/sqliteconn"
)

// Migrate makes the table where it is missing, whatever Options say.
func (s *Store) Migrate(ctx context.Context) error { return s.prepare(ctx, true) }

// Unmade reports whether nothing was ever kept in SQLite, since nobody has made the file and its
// tables, or has finished to. It makes nothing. Where it can't tell it says no, and the next call
// says why; so it does of a server, whose tables an app may have dropped with all they knew.
func (s *Store) Unmade(ctx context.Context) bool {
	if s.file == "" {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, lockTime)
	defer cancel()
	if err := s.prepare(ctx, false); !gone(err) {
		return errors.Is(err, fs.ErrNotExist)
	}
	err := s.db.QueryRowContext(ctx, s.dialect.text("SELECT 1 FROM @ LIMIT 1")).Scan(new(int))
	return gone(err) || errors.Is(err, sql.ErrNoRows)
}

func (s *Store) makeReady(ctx context.Context) error { return s.prepare(ctx, !s.options.NoMigrate) }

// prepare sees to it that the table is there. Any number of processes may do so
// at once.
func (s *Store) prepare(ctx context.Context, allowed bool) error {
	return s.tables.Do(ctx, func() error { return s.findOrMake(ctx, allowed) })
}

func (s *Store) findOrMake(ctx context.Context, allowed bool) error {
	if s.file != "" {
		if err := s.makeFile(allowed); err != nil {
			return failed("open", err)
		}
	}
	// Looked for first: who may not make tables may still use this one.
	if err := cmp.Or(s.probe(ctx, "digest_prefix FROM @"), s.probe(ctx, "hash FROM #")); err != nil {
		if !allowed {
			return failed("look for the table; `oncegate migrate` makes it", err)
		}
		if err := s.makeTable(ctx); err != nil {
			return failed("make the table", err)
		}
	}
	return nil
}

// probe fails unless a table is there, with a column.
func (s *Store) probe(ctx context.Context, column string) error {
	return s.insist(ctx, "SELECT "+column+" WHERE namespace = ''")
}

// insist runs a statement on a database that may be new. While another process gives a
// file its log, SQLite refuses at once where it otherwise waits.
func (s *Store) insist(ctx context.Context, statement string) error {
	for end := time.Now().Add(lockTime); ; time.Sleep(5 * time.Millisecond) {
		_, err := s.db.ExecContext(ctx, s.dialect.text(statement))
		if sqliteconn.Code(err) != sqlite3.SQLITE_BUSY || time.Now().After(end) {
			return err
		}
	}
}

// makeTable begins anew where it fails: in PostgreSQL what is made IF NOT EXISTS
// fails all the same where another process makes it at the same moment. Each
// statement can, once; afterwards it exists.
func (s *Store) makeTable(ctx context.Context) (err error) {
	for range 1 + len(s.dialect.tables) {
		if err = s.tryTable(ctx); err == nil {
			break
		}
	}
	return err
}

func (s *Store) tryTable(ctx context.Context) error {
	for _, statement := range s.dialect.tables {
		if err := s.insist(ctx, statement); err != nil {
			return err
		}
	}
	return nil
}

// makeFile creates the SQLite file and its directory if they are missing.
// If that is not allowed, it only checks that the file exists.
func (s *Store) makeFile(allowed bool) error {
	if !allowed {
		_, err := os.Stat(s.file)
		return err
	}
	if err := os.MkdirAll(filepath.Dir(s.file), 0o700); err != nil {
		return err
	}
	return sqliteconn.CreateFile(s.file)
}
