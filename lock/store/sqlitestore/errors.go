package sqlitestore

import (
	"errors"
	"fmt"

	sqlite3 "modernc.org/sqlite/lib"

	"oncegate/internal/sqliteconn"
	"oncegate/lock"
)

// wrapError classifies err as lock.ErrTooLarge, lock.ErrUnusable (the file is read-only,
// corrupt or has the wrong schema) or, by default, lock.ErrUnavailable.
func wrapError(op string, err error) error {
	kind := lock.ErrUnavailable
	switch sqliteconn.Code(err) {
	case sqlite3.SQLITE_READONLY, sqlite3.SQLITE_CORRUPT, sqlite3.SQLITE_NOTADB, sqlite3.SQLITE_AUTH,
		sqlite3.SQLITE_ERROR: // missing table or column
		kind = lock.ErrUnusable
	case sqlite3.SQLITE_TOOBIG:
		kind = lock.ErrTooLarge
	}
	if errors.Is(err, lock.ErrUnusable) {
		return fmt.Errorf("sqlite: %s: %w", op, err)
	}
	return fmt.Errorf("sqlite: %s: %w: %w", op, kind, err)
}

// isMissingTable reports whether a table or column is missing. For our fixed statements,
// SQLITE_ERROR has no other cause.
func isMissingTable(err error) bool {
	return sqliteconn.Code(err) == sqlite3.SQLITE_ERROR
}

// busy reports whether another connection had locked the database.
func busy(err error) bool {
	return sqliteconn.Code(err) == sqlite3.SQLITE_BUSY
}

func unusable(what string) error { return fmt.Errorf("sqlite: %w: %s", lock.ErrUnusable, what) }
