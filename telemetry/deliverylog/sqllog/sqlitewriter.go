package sqllog

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"oncegate/internal/sqliteconn"
)

// lockTime is how long another process's lock on SQLite's file is waited for.
const lockTime = 5 * time.Second

// A sqliteWriter is the connection that inserts. It is opened by the first write, and anew
// after one that failed.
type sqliteWriter struct {
	pragmas    []string
	turn       chan struct{} // holds one while somebody uses what follows
	conn       *sqliteconn.Conn
	statements map[sqliteInsert]*sqliteconn.Stmt
	closed     bool
}

// A sqliteInsert is a statement that inserts so many rows.
type sqliteInsert struct {
	into, row, orElse string
	rows              int
}

// rowsAtOnce go in one statement, which keeps its place in the indexes that grow at their end.
const rowsAtOnce = 32

func (s *Store) insertSQLite(ctx context.Context, rows []row) (err error) {
	w := s.writer
	select {
	case w.turn <- struct{}{}:
		defer func() { <-w.turn }()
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
		w.disconnect() // which rolls back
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
	if err := insertBound(s, postingsInto, "(?, ?, ?, ?)", postingsOf(rows), " ON CONFLICT DO NOTHING"); err != nil {
		return err
	}
	return s.writer.conn.Exec("COMMIT")
}

// insertBound inserts rowsAtOnce rows at a time. Where one of them was there already it writes
// these again one by one, with orElse: a statement of many rows that may update would need a
// journal of its own, which costs more than it saves.
func insertBound[R writable](s *Store, into, row string, rows []R, orElse string) error {
	many := sqliteInsert{"INSERT OR IGNORE " + into, row, "", rowsAtOnce}
	one := sqliteInsert{"INSERT OR FAIL " + into, row, orElse, 1}
	for some := range slices.Chunk(rows, rowsAtOnce) {
		if len(some) == rowsAtOnce {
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
		if statement, err = s.writer.conn.Prepare(s.dialect.text(text)); err != nil {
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
	w.turn <- struct{}{}
	defer func() { <-w.turn }()
	w.closed = true
	w.disconnect()
}
