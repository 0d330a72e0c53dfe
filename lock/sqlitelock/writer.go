package sqlitelock

import (
	"context"
	"errors"
	"path/filepath"
	"time"

	"oncegate/internal/sqliteconn"
	"oncegate/lock/internal/columns"
)

// A job is a transaction for the writer goroutine to run.
type job struct {
	ctx  context.Context
	do   func(*writer) error
	done chan error // capacity 1
}

// A writer is the write connection and its prepared statements. Transactions are short, so
// they are not interrupted once they have begun.
type writer struct {
	conn    *sqliteconn.Conn
	log     *checkpointer
	files   files
	encoder columns.Encoder
	recent  [256]rowHint // indexed by the first byte of the version

	commit, rollback                                *sqliteconn.Stmt
	selectExpected, selectRecord                    *sqliteconn.Stmt
	insertRecord, updateRecord, deleteRecord, purge *sqliteconn.Stmt
}

// transact runs do in a transaction on the writer goroutine, and waits until it finishes or
// ctx is done. After an error, the transaction may still commit and do may still be running,
// so the caller must not read variables that do sets.
func (s *Store) transact(ctx context.Context, do func(*writer) error) error {
	done, err := s.calls.Begin()
	if err != nil {
		return err
	}
	j := &job{ctx: ctx, do: do, done: make(chan error, 1)}
	select {
	case <-ctx.Done():
		done()
		return ctx.Err()
	case s.jobs <- j:
		done()
	}
	select {
	case <-ctx.Done():
		return ctx.Err()
	case err := <-j.done:
		return err
	}
}

// write runs the transactions from s.jobs one at a time, until that channel is closed. It is
// the only goroutine that uses the write connection, which it opens on demand.
func (s *Store) write() {
	defer close(s.stopped)
	var w *writer
	for j := range s.jobs {
		var err error
		if w == nil {
			w, err = s.openWriter(j.ctx)
		}
		if err == nil {
			var usable bool
			usable, err = w.transaction(j)
			if !usable {
				w.close()
				w = nil
			}
		}
		j.done <- err
		if w != nil {
			w.log.finish(w.conn)
		}
	}
	if w != nil {
		w.close()
	}
}

// transaction runs j. If usable is false, the caller must close the writer.
func (w *writer) transaction(j *job) (usable bool, err error) {
	if err := j.ctx.Err(); err != nil {
		return true, err
	}
	if err := w.files.check(); err != nil {
		return true, err
	}
	// Only Begin can block on another process, so only Begin needs the context.
	if err := w.conn.Begin(j.ctx, time.Minute); err != nil {
		return j.ctx.Err() != nil, err
	}
	err = j.do(w)
	if err == nil {
		if _, err = w.commit.Exec(); err == nil {
			w.log.notify()
			return true, nil
		}
	}
	_, rollback := w.rollback.Exec()
	return rollback == nil && !isMissingTable(err), errors.Join(err, rollback)
}

func (s *Store) openWriter(ctx context.Context) (*writer, error) {
	if f := s.first.Load(); f != nil { // check first, because prepare would recreate a deleted file
		if err := f.check(); err != nil {
			return nil, err
		}
	}
	db, err := connect(s.path, writing, 1)
	if err != nil {
		return nil, err
	}
	defer db.Close() // keep db open until conn is, because closing the last connection deletes the log
	if err := prepare(ctx, s.path, db, !s.options.NoMigrate); err != nil {
		return nil, err
	}
	abs, err := filepath.Abs(s.path)
	if err != nil {
		return nil, err
	}
	conn, err := sqliteconn.Open(abs, writing)
	if err != nil {
		return nil, err
	}
	log, err := startCheckpointer(abs)
	if err != nil {
		conn.Close()
		return nil, err
	}
	w := &writer{conn: conn, log: log}
	for _, p := range []struct {
		stmt **sqliteconn.Stmt
		text string
	}{
		{&w.commit, "COMMIT"},
		{&w.rollback, "ROLLBACK"},
		{&w.insertRecord, insertRecord},
		{&w.updateRecord, updateRecord},
		{&w.selectRecord, selectRecord},
		{&w.selectExpected, selectExpected},
		{&w.deleteRecord, "DELETE" + byKey},
		{&w.purge, purge},
	} {
		if *p.stmt, err = conn.Prepare(p.text); err != nil {
			w.close()
			return nil, err
		}
	}
	if w.files, err = filesAt(s.path); err == nil {
		err = s.checkSameFile(w.files)
	}
	if err != nil {
		w.close()
		return nil, err
	}
	return w, nil
}

// close closes the connection and rolls back any open transaction.
func (w *writer) close() {
	w.log.close()
	w.conn.Close()
}
