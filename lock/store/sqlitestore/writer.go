package sqlitestore

import (
	"context"
	"database/sql"
	"errors"
	"time"
)

const (
	// lockLimit is the longest that a transaction waits for another process's write lock.
	lockLimit = time.Minute
	// scrubEvery is the time between tries to truncate a write-ahead log that contains erased
	// data. A try fails while another connection is using the log.
	scrubEvery = time.Second
	// closeLimit is how long close keeps trying to truncate such a log.
	closeLimit = 2 * time.Second
)

// A job is a transaction for the writer goroutine to run.
type job struct {
	ctx  context.Context
	do   func(context.Context, *writer) error
	done chan error // capacity 1
}

// A writer is the write connection and its prepared statements.
type writer struct {
	db         *sql.DB
	conn       *sql.Conn
	files      files
	needsScrub bool // the write-ahead log contains data that an operator has erased

	selectRecord, upsertRecord *sql.Stmt
}

// transact runs do in a transaction on the writer goroutine, and waits until it finishes or
// ctx is done. After an error, the transaction may still commit and do may still be running,
// so the caller must not read variables that do sets.
func (s *Store) transact(ctx context.Context, do func(context.Context, *writer) error) error {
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
	scrubs := time.Tick(scrubEvery)
	first := true
	for {
		select {
		case <-scrubs:
			if w == nil {
				continue
			}
			// An earlier process may have crashed between erasing data and scrubbing it.
			if first {
				w.needsScrub = true
				first = false
			}
			w.scrub()
		case j, open := <-s.jobs:
			if !open {
				w.close()
				return
			}
			w = s.run(w, j)
		}
	}
}

// run runs j on w, or on a new writer if w is nil. It returns the writer for the next job,
// or nil if a new one is needed.
func (s *Store) run(w *writer, j *job) *writer {
	if w == nil {
		var err error
		if w, err = s.openWriter(j.ctx); err != nil {
			j.done <- err
			return nil
		}
	}
	usable, err := w.transaction(j)
	if !usable {
		w.close()
		w = nil
	}
	j.done <- err
	return w
}

// transaction runs j. If usable is false, the caller must close the writer.
func (w *writer) transaction(j *job) (usable bool, err error) {
	if err := w.files.check(); err != nil {
		return true, err
	}
	if err := w.begin(j.ctx); err != nil {
		return j.ctx.Err() != nil, err
	}
	// Transactions are short, so they are not interrupted once they have begun.
	ctx := context.WithoutCancel(j.ctx)
	err = j.do(ctx, w)
	if err == nil {
		_, err = w.conn.ExecContext(ctx, "COMMIT")
	}
	if err == nil {
		return true, nil
	}
	_, rollback := w.conn.ExecContext(ctx, "ROLLBACK")
	return rollback == nil && !isMissingTable(err), errors.Join(err, rollback)
}

// begin starts a write transaction. It polls instead of passing ctx to the driver, so that an
// error always means that no transaction was started.
func (w *writer) begin(ctx context.Context) error {
	for start := time.Now(); ctx.Err() == nil; time.Sleep(time.Millisecond) {
		_, err := w.conn.ExecContext(context.WithoutCancel(ctx), "BEGIN IMMEDIATE")
		if !busy(err) || time.Since(start) > lockLimit {
			return err
		}
	}
	return ctx.Err()
}

// scrub empties the write-ahead log if it contains erased data. If that fails, w.needsScrub
// stays true.
func (w *writer) scrub() {
	if !w.needsScrub {
		return
	}
	var blocked bool
	err := w.conn.QueryRowContext(context.Background(), "PRAGMA wal_checkpoint(TRUNCATE)").Scan(&blocked, new(int), new(int))
	w.needsScrub = err != nil || blocked
}

func (s *Store) openWriter(ctx context.Context) (_ *writer, err error) {
	if f := s.first.Load(); f != nil { // check first, because prepare would recreate a deleted file
		if err := f.check(); err != nil {
			return nil, err
		}
	}
	w := &writer{}
	if w.db, err = connect(s.path, writing, 1); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			w.close()
		}
	}()
	if err := prepare(ctx, s.path, w.db, !s.options.NoMigrate); err != nil {
		return nil, err
	}
	if w.conn, err = w.db.Conn(ctx); err != nil {
		return nil, err
	}
	// Let SQLite wait only briefly for a lock, so that begin can check its context.
	if _, err := w.conn.ExecContext(ctx, "PRAGMA busy_timeout(20)"); err != nil {
		return nil, err
	}
	if w.selectRecord, err = w.conn.PrepareContext(ctx, selectRecord); err != nil {
		return nil, err
	}
	if w.upsertRecord, err = w.conn.PrepareContext(ctx, upsertRecord); err != nil {
		return nil, err
	}
	if w.files, err = filesAt(s.path); err != nil {
		return nil, err
	}
	if err := s.checkSameFile(w.files); err != nil {
		return nil, err
	}
	return w, nil
}

// close closes the connection, which rolls back any open transaction. w may be nil or partly
// opened.
func (w *writer) close() {
	if w == nil {
		return
	}
	// A command may erase an event and exit while a server keeps the log open.
	for start := time.Now(); w.needsScrub && time.Since(start) < closeLimit; time.Sleep(10 * time.Millisecond) {
		w.scrub()
	}
	// SQLite keeps the connection and its locks until all statements are closed. No committed
	// data depends on these calls, so their errors are ignored.
	for _, stmt := range []*sql.Stmt{w.selectRecord, w.upsertRecord} {
		if stmt != nil {
			_ = stmt.Close()
		}
	}
	if w.conn != nil {
		_ = w.conn.Close()
	}
	_ = w.db.Close()
}
