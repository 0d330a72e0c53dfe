package sqlevidence

import (
	"context"
	"errors"
	"strings"
	"time"

	"oncegate/internal/sqliteconn"
)

// lockTime is how long another process's lock on SQLite's file is waited for.
const lockTime = 5 * time.Second

// A sqliteWriter is the connection that inserts. It is opened by the first write, and anew
// after one that failed.
type sqliteWriter struct {
	pragmas      []string
	turn         chan struct{} // holds one while somebody uses what follows
	conn         *sqliteconn.Conn
	insert, post *sqliteconn.Stmt
	closed       bool
}

func (s *Store) insertSQLite(ctx context.Context, rows []row) (err error) {
	w := s.writer
	select {
	case w.turn <- struct{}{}:
		defer func() { <-w.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if w.conn == nil {
		// OR FAIL spares each row a journal of its own.
		err = w.open(s.file, s.dialect.text(strings.Replace(insertInto, "INTO", "OR FAIL INTO", 1)+"VALUES "+oneRow+onConflict),
			s.dialect.text(strings.Replace(insertPosting, "INTO", "OR IGNORE INTO", 1)+"VALUES (?, ?, ?, ?)"))
	}
	if err == nil {
		err = w.transact(ctx, rows)
	}
	if err != nil {
		w.disconnect() // which rolls back
	}
	return err
}

func (w *sqliteWriter) open(path, insert, post string) (err error) {
	if w.closed {
		return errors.New("the store is closed")
	}
	if w.conn, err = sqliteconn.Open(path, w.pragmas); err == nil {
		w.insert, err = w.conn.Prepare(insert)
	}
	if err == nil {
		w.post, err = w.conn.Prepare(post)
	}
	return err
}

func (w *sqliteWriter) transact(ctx context.Context, rows []row) error {
	if err := w.conn.Begin(ctx, lockTime); err != nil {
		return err
	}
	for _, r := range rows {
		r.write(w.insert)
		if _, err := w.insert.Exec(); err != nil {
			return err
		}
	}
	for _, p := range postingsOf(rows) {
		p.write(w.post)
		if _, err := w.post.Exec(); err != nil {
			return err
		}
	}
	return w.conn.Exec("COMMIT")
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
