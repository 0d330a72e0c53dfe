package sqlitelock

import (
	"bytes"
	"context"
	"database/sql"
	"errors"
	"time"

	"oncegate/internal/sqliteconn"
	"oncegate/lock"
	"oncegate/lock/internal/columns"
	"oncegate/lock/internal/timestamps"
)

// OR FAIL spares a statement a journal of its own: after any error the transaction is rolled
// back. RETURNING would make a table for each run; selectExpected does without.
const (
	written      = `version, ` + columns.Content + `, ` + columns.Times
	values       = `?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?`
	insertRecord = `INSERT OR FAIL INTO claims (` + columns.Key + `, ` + written + `) VALUES (?, ?, ?, ` + values + `) ON CONFLICT DO NOTHING`

	byKey = ` FROM claims WHERE namespace = ? AND scope = ? AND digest = ?`
	// Parameters: now, the key.
	selectRecord = `SELECT ` + columns.Plain + `, ` + columns.Moments + `, ?` + byKey
)

var (
	// within is what rows are that are not past their retention, and over what they
	// are that are. Its parameter is now.
	within = `(expires_at IS NULL OR expires_at > ? OR NOT ` + columns.Known("") + `)`
	over   = `(expires_at <= ? AND ` + columns.Known("") + `)`

	// Parameters: the key, the version, now.
	expected       = `namespace = ? AND scope = ? AND digest = ? AND version = ? AND ` + within
	selectExpected = `SELECT rowid, first_seen, last_seen FROM claims WHERE ` + expected
	// Parameters: what is written, what selectExpected returns, and what that takes.
	updateRecord = `UPDATE OR FAIL claims NOT INDEXED SET (` + written + `) = (` + values + `)
		WHERE rowid = ? AND first_seen = ? AND last_seen = ? AND ` + expected
)

// Apply implements lock.Store.
func (s *Store) Apply(ctx context.Context, batch []lock.Change) ([]lock.Result, error) {
	if len(batch) == 0 {
		return nil, nil
	}
	owned := own(batch)
	var results []lock.Result
	err := s.transact(ctx, func(w *writer) error {
		results = make([]lock.Result, len(owned))
		now := time.Now().UnixMicro()
		for i := range owned {
			var err error
			if results[i].Standing, err = w.apply(&owned[i], now); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return nil, failed("apply", err)
	}
	return results, nil
}

// own copies the blobs of a batch: a caller whose time is over leaves while
// the writer may still be reading them. Tags are encoded by the writer, so
// their list is copied as well.
func own(batch []lock.Change) []lock.Change {
	owned := append([]lock.Change(nil), batch...)
	for i := range owned {
		r := &owned[i].Next
		r.AnswerHeader = bytes.Clone(r.AnswerHeader)
		r.AnswerBody = bytes.Clone(r.AnswerBody)
		r.Request = bytes.Clone(r.Request)
		r.Tags = append([]string(nil), r.Tags...)
	}
	return owned
}

// apply makes one change, inside a transaction, and returns what stands then.
func (w *writer) apply(c *lock.Change, now int64) (lock.Record, error) {
	if c.Scrub {
		w.log.forgotten.Store(true) // nobody can empty the log before the commit
	}
	change := w.update
	if c.Expect == lock.None {
		change = w.insert
	}
	at, changed, err := change(c, now)
	if err != nil || changed > 0 {
		return at.Applied(c), err
	}
	row, err := w.read(&c.Next.Key, now)
	if err != nil {
		return lock.Record{}, err
	}
	if standing, holds := row.Against(c); !holds || c.Expect != lock.None {
		return standing, nil
	}
	// A begin has met a record that is past its retention.
	columns.WriteKey(w.deleteRecord, &c.Next.Key)
	if _, err := w.deleteRecord.Exec(); err != nil {
		return lock.Record{}, err
	}
	if at, changed, err = change(c, now); err == nil && changed == 0 {
		err = unfit("the table drops what is written: remove the trigger or index that was added to it")
	}
	return at.Applied(c), err
}

// insert and update change no row where what they expect doesn't hold.
func (w *writer) insert(c *lock.Change, now int64) (at timestamps.Moments, changed int, err error) {
	at = timestamps.Of(c, at, now)
	columns.WriteKey(w.insertRecord, &c.Next.Key)
	w.bind(w.insertRecord, &c.Next, at)
	changed, err = w.insertRecord.Exec()
	if changed > 0 {
		w.recent[c.Next.Version[0]] = place{c.Next.Version, w.conn.LastRowID(), at}
	}
	return at, changed, err
}

// A place is where a version of a record was put. It spares the settle a search by the key, and
// is only a hint, which the update checks: the row may have been changed since, or rolled back.
type place struct {
	version lock.Version
	rowid   int64
	at      timestamps.Moments
}

func (w *writer) update(c *lock.Change, now int64) (at timestamps.Moments, changed int, err error) {
	if hint := &w.recent[c.Expect[0]]; hint.version == c.Expect {
		if at, changed, err = w.updateAt(hint, c, now); changed > 0 || err != nil {
			return at, changed, err
		}
	}
	bindExpected(w.selectExpected, c, now)
	var p place
	err = w.selectExpected.QueryRow().Scan(&p.rowid, &p.at.First, &p.at.Last)
	if errors.Is(err, sql.ErrNoRows) {
		return at, 0, nil
	}
	if err != nil {
		return at, 0, err
	}
	return w.updateAt(&p, c, now)
}

func (w *writer) updateAt(p *place, c *lock.Change, now int64) (at timestamps.Moments, changed int, err error) {
	at = timestamps.Of(c, p.at, now)
	w.bind(w.updateRecord, &c.Next, at)
	w.updateRecord.Int(p.rowid)
	w.updateRecord.Int(p.at.First)
	w.updateRecord.Int(p.at.Last)
	bindExpected(w.updateRecord, c, now)
	changed, err = w.updateRecord.Exec()
	return at, changed, err
}

func bindExpected(s *sqliteconn.Stmt, c *lock.Change, now int64) {
	columns.WriteKey(s, &c.Next.Key)
	s.Blob(c.Expect[:])
	s.Int(now)
}

// bind binds the columns that are written.
func (w *writer) bind(s *sqliteconn.Stmt, r *lock.Record, at timestamps.Moments) {
	s.Blob(r.Version[:])
	w.encoder.WriteContent(s, r)
	for _, moment := range [...]int64{at.Lease, at.Runs, at.Due, at.Expires, at.First, at.Last, at.Written} {
		if moment == 0 {
			s.Null()
		} else {
			s.Int(moment)
		}
	}
}

func (w *writer) read(k *lock.Key, now int64) (columns.Row, error) {
	w.selectRecord.Int(now)
	columns.WriteKey(w.selectRecord, k)
	row, err := columns.Scan(w.selectRecord.QueryRow())
	if errors.Is(err, sql.ErrNoRows) {
		return columns.Row{}, nil
	}
	return row, err
}
