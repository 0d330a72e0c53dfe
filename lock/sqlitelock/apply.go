package sqlitelock

import (
	"bytes"
	"context"
	"database/sql"
	"errors"
	"slices"
	"time"

	"oncegate/internal/sqliteconn"
	"oncegate/lock"
	"oncegate/lock/internal/columns"
	"oncegate/lock/internal/timestamps"
)

// SQL statements for applying changes. With OR FAIL, SQLite keeps no journal for undoing a
// single statement. We need none, because any error rolls back the whole transaction. The
// statements avoid RETURNING, which would create a temporary table each time.
const (
	written      = `version, ` + columns.Content + `, ` + columns.Times
	values       = `?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?`
	insertRecord = `INSERT OR FAIL INTO claims (` + columns.Key + `, ` + written + `) VALUES (?, ?, ?, ` + values + `) ON CONFLICT DO NOTHING`

	byKey = ` FROM claims WHERE namespace = ? AND scope = ? AND digest = ?`
	// selectRecord reads one record. Its parameters are the current time, namespace, scope
	// and digest.
	selectRecord = `SELECT ` + columns.Plain + `, ` + columns.Moments + `, ?` + byKey
)

var (
	// SQL conditions on a row's retention period. Their parameter is the current time.
	unexpired     = `(expires_at IS NULL OR expires_at > ? OR NOT ` + columns.Known("") + `)`
	pastRetention = `(expires_at <= ? AND ` + columns.Known("") + `)`

	// expected matches an unexpired row that has a given version. Its parameters are the
	// namespace, scope, digest, version and current time.
	expected       = `namespace = ? AND scope = ? AND digest = ? AND version = ? AND ` + unexpired
	selectExpected = `SELECT rowid, first_seen, last_seen FROM claims WHERE ` + expected
	// updateRecord overwrites a row if it still has the expected version. Its parameters are
	// the new column values, then the row's rowid, first_seen and last_seen, then the key,
	// expected version and current time.
	updateRecord = `UPDATE OR FAIL claims NOT INDEXED SET (` + written + `) = (` + values + `)
		WHERE rowid = ? AND first_seen = ? AND last_seen = ? AND ` + expected
)

// Apply implements lock.Store.
func (s *Store) Apply(ctx context.Context, batch []lock.Change) ([]lock.Result, error) {
	if len(batch) == 0 {
		return nil, nil
	}
	owned := cloneBatch(batch)
	var results []lock.Result
	err := s.transact(ctx, func(w *writer) error {
		results = make([]lock.Result, len(owned))
		now := time.Now().UnixMicro()
		for i := range owned {
			var err error
			if results[i].Current, err = w.apply(&owned[i], now); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return nil, wrapError("apply", err)
	}
	return results, nil
}

// cloneBatch returns a deep copy of batch. A caller that times out may reuse its slices
// while the writer goroutine is still reading them.
func cloneBatch(batch []lock.Change) []lock.Change {
	owned := slices.Clone(batch)
	for i := range owned {
		r := &owned[i].Next
		r.ResponseHeader = bytes.Clone(r.ResponseHeader)
		r.ResponseBody = bytes.Clone(r.ResponseBody)
		r.Request = bytes.Clone(r.Request)
		r.Tags = append([]string(nil), r.Tags...)
	}
	return owned
}

// apply applies one change inside a transaction and returns the resulting record.
func (w *writer) apply(c *lock.Change, now int64) (lock.Record, error) {
	if c.Scrub {
		w.log.needsScrub.Store(true) // safe before the commit, because our write lock prevents truncation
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
	if current, matches := row.Against(c); !matches || c.Expect != lock.None {
		return current, nil
	}
	// An expired record blocked the insert. Delete it and try again.
	columns.WriteKey(w.deleteRecord, &c.Next.Key)
	if _, err := w.deleteRecord.Exec(); err != nil {
		return lock.Record{}, err
	}
	if at, changed, err = change(c, now); err == nil && changed == 0 {
		err = unusable("the claims table ignored an insert; remove any trigger or index that was added to it")
	}
	return at.Applied(c), err
}

// insert creates the record for c. It changes no rows if the key already exists.
func (w *writer) insert(c *lock.Change, now int64) (at timestamps.Moments, changed int, err error) {
	at = timestamps.Of(c, at, now)
	columns.WriteKey(w.insertRecord, &c.Next.Key)
	w.bind(w.insertRecord, &c.Next, at)
	changed, err = w.insertRecord.Exec()
	if changed > 0 {
		w.recent[c.Next.Version[0]] = rowHint{c.Next.Version, w.conn.LastRowID(), at}
	}
	return at, changed, err
}

// A rowHint remembers the rowid of an inserted record, so that a settle can skip the key
// lookup. The update verifies the hint, because the row may have been changed or rolled
// back.
type rowHint struct {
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
	var p rowHint
	err = w.selectExpected.QueryRow().Scan(&p.rowid, &p.at.First, &p.at.Last)
	if errors.Is(err, sql.ErrNoRows) {
		return at, 0, nil
	}
	if err != nil {
		return at, 0, err
	}
	return w.updateAt(&p, c, now)
}

func (w *writer) updateAt(p *rowHint, c *lock.Change, now int64) (at timestamps.Moments, changed int, err error) {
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

// bind binds r's version, content and timestamps as the next parameters of s. A zero
// timestamp becomes NULL.
func (w *writer) bind(s *sqliteconn.Stmt, r *lock.Record, at timestamps.Moments) {
	s.Blob(r.Version[:])
	w.encoder.WriteContent(s, r)
	for _, timestamp := range [...]int64{at.Lease, at.Runs, at.Due, at.Expires, at.First, at.Last, at.Written} {
		if timestamp == 0 {
			s.Null()
		} else {
			s.Int(timestamp)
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
