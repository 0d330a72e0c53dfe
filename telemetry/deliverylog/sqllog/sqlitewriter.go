package sqllog

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"oncegate/internal/sqliteconn"
)

// lockTime is how long to wait for another process to unlock the SQLite file.
const lockTime = 5 * time.Second

// A sqliteWriter is the connection used for inserts. It is opened on the first write and
// reopened after a failure.
type sqliteWriter struct {
	pragmas    []string
	sem        chan struct{} // a cancelable mutex that guards the fields below
	conn       *sqliteconn.Conn
	statements map[sqliteInsert]*sqliteconn.Stmt
	closed     bool
}

// A sqliteInsert describes an INSERT with a fixed number of rows. It is the key of the
// statement cache.
type sqliteInsert struct {
	into, row, orElse string
	rows              int
}

// rowsPerInsert is the size of a multi-row INSERT, which is faster because SQLite keeps its
// index cursors between rows.
const rowsPerInsert = 32

func (s *Store) insertSQLite(ctx context.Context, rows []row) (err error) {
	w := s.writer
	select {
	case w.sem <- struct{}{}:
		defer func() { <-w.sem }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if w.closed {
		return errors.New("the store is closed")
	}
	if w.conn == nil {
		if w.conn, err = sqliteconn.Open(s.file, w.pragmas); err != nil {
			return err
		}
		w.statements = map[sqliteInsert]*sqliteconn.Stmt{}
	}
	if err = s.transactSQLite(ctx, rows); err != nil {
		w.disconnect() // this rolls back the transaction
	}
	return err
}

func (s *Store) transactSQLite(ctx context.Context, rows []row) error {
	if err := s.writer.conn.Begin(ctx, lockTime); err != nil {
		return err
	}
	if err := insertBound(s, entriesInto, oneRow, rows, onConflict); err != nil {
		return err
	}
	if err := insertBound(s, tagRowsInto, "(?, ?, ?, ?)", tagRowsOf(rows), " ON CONFLICT DO NOTHING"); err != nil {
		return err
	}
	return s.writer.conn.Exec("COMMIT")
}

// insertBound inserts rows in chunks. If a chunk contains an existing row, it writes that
// chunk again row by row, with the conflict clause orElse. A multi-row upsert would be
// slower, because it needs a statement journal.
func insertBound[R writable](s *Store, into, row string, rows []R, orElse string) error {
	many := sqliteInsert{"INSERT OR IGNORE " + into, row, "", rowsPerInsert}
	one := sqliteInsert{"INSERT OR FAIL " + into, row, orElse, 1}
	for some := range slices.Chunk(rows, rowsPerInsert) {
		if len(some) == rowsPerInsert {
			if inserted, err := execBound(s, many, some); err != nil {
				return err
			} else if inserted == len(some) {
				continue
			}
		}
		for i := range some {
			if _, err := execBound(s, one, some[i:i+1]); err != nil {
				return err
			}
		}
	}
	return nil
}

func execBound[R writable](s *Store, insert sqliteInsert, rows []R) (changed int, err error) {
	statement := s.writer.statements[insert]
	if statement == nil {
		text := insert.into + "VALUES " + strings.Repeat(insert.row+", ", insert.rows-1) + insert.row + insert.orElse
		if statement, err = s.writer.conn.Prepare(s.dialect.expand(text)); err != nil {
			return 0, err
		}
		s.writer.statements[insert] = statement
	}
	for _, r := range rows {
		r.write(statement)
	}
	return statement.Exec()
}

func (w *sqliteWriter) disconnect() {
	if w.conn != nil {
		w.conn.Close()
		w.conn = nil
	}
}

func (w *sqliteWriter) close() {
	w.sem <- struct{}{}
	defer func() { <-w.sem }()
	w.closed = true
	w.disconnect()
}
