package sqlitestore

import (
	"context"
	"database/sql"
	"time"

	"oncegate/lock"
	"oncegate/lock/store/internal/sqlstore"
)

// SQL conditions on a row's retention period. Their parameter is the current time.
var (
	unexpired     = `(expires_at IS NULL OR expires_at > ? OR NOT ` + sqlstore.KnownFormat + `)`
	pastRetention = `(expires_at <= ? AND ` + sqlstore.KnownFormat + `)`
)

// List implements lock.Catalog. The records omit Response.Body and the contents of Request.
func (s *Store) List(ctx context.Context, f lock.Filter, after lock.Cursor, limit int) ([]lock.Record, error) {
	var records []lock.Record
	err := s.query(ctx, listQuery(&f, after, limit, time.Now().UnixMicro()), func(rows *sql.Rows) error {
		row, err := sqlstore.Scan(rows)
		records = append(records, row.Record)
		return err
	})
	if err != nil {
		return nil, wrapError("list", err)
	}
	return records, nil
}

// dialectAt returns the SQLite dialect, with now (in Unix microseconds) as the current time.
func dialectAt(now int64) sqlstore.Dialect {
	return sqlstore.Dialect{
		After:    sqlstore.AfterRow,
		Contains: func(column string) string { return `instr(` + column + `, ?) > 0` },
		Ago:      func(d time.Duration) (string, []any) { return `?`, []any{now - d.Microseconds()} },
	}
}

func listQuery(f *lock.Filter, after lock.Cursor, limit int, now int64) *sqlstore.Query {
	q, dialect := &sqlstore.Query{}, dialectAt(now)
	from := `claims WHERE`
	switch {
	case sqlstore.SelectsOpen(f):
		from = `claims INDEXED BY claims_open WHERE state <> 2 AND state <> 0 AND`
	case f.Newest:
		// Sorting visits every row. In the order of claims_key, it would read a page for each.
		from = `claims NOT INDEXED WHERE`
	}
	q.Add(`SELECT `+sqlstore.ListedColumns+`, `+sqlstore.MomentColumns+`, ? FROM `+from+` namespace = ? AND `+unexpired, now, f.Namespace, now)
	dialect.Select(q, f, after)
	q.Order(f, limit)
	return q
}

// Count implements lock.Catalog.
func (s *Store) Count(ctx context.Context, namespace string) (lock.Counts, error) {
	counts := lock.Counts{Claims: map[lock.ScopeState]int{}}
	q := &sqlstore.Query{}
	q.Add(`SELECT scope, state, count(*), coalesce(sum(`+pastRetention+`), 0) FROM claims WHERE namespace = ? GROUP BY scope, state`,
		time.Now().UnixMicro(), namespace)
	err := s.query(ctx, q, func(rows *sql.Rows) error {
		var group lock.ScopeState
		var state int64
		var n, expired int
		err := rows.Scan(&group.Scope, &state, &n, &expired)
		group.State = lock.State(state)
		counts.Add(group, n-expired, expired)
		return err
	})
	if err != nil {
		return lock.Counts{}, wrapError("count", err)
	}
	return counts, nil
}

// purgeStep limits the deletions in one transaction, because it blocks other writes.
const purgeStep = 32

var purge = `DELETE FROM claims WHERE rowid IN (SELECT rowid FROM claims WHERE namespace = ? AND ` + pastRetention + ` ORDER BY expires_at LIMIT ?)`

// Purge implements lock.Catalog.
func (s *Store) Purge(ctx context.Context, namespace string, limit int) (lock.PurgeResult, error) {
	limit = min(limit, purgeStep)
	var n int64
	err := s.transact(ctx, func(ctx context.Context, w *writer) error {
		result, err := w.conn.ExecContext(ctx, purge, namespace, time.Now().UnixMicro(), limit)
		if err != nil {
			return err
		}
		n, err = result.RowsAffected()
		return err
	})
	if err != nil {
		return lock.PurgeResult{}, wrapError("purge", err)
	}
	return lock.PurgeResult{Removed: int(n), More: int(n) == limit}, nil
}

// query runs q on a read-only connection and calls each for every row.
func (s *Store) query(ctx context.Context, q *sqlstore.Query, each func(*sql.Rows) error) error {
	done, err := s.calls.Begin()
	if err != nil {
		return err
	}
	defer done()
	from, err := s.reading(ctx)
	if err != nil {
		return err
	}
	return q.EachRow(ctx, from.db, each)
}

const acknowledged = ` FROM claims INDEXED BY claims_due WHERE due_at IS NOT NULL AND namespace = ?`

// Due implements lock.Catalog.
func (s *Store) Due(ctx context.Context, namespace, scope string, limit int) ([]lock.Record, error) {
	var due []lock.Record
	q, now := &sqlstore.Query{}, time.Now().UnixMicro()
	q.Add(`SELECT `+sqlstore.DueColumns+`, `+sqlstore.MomentColumns+`, ?`+acknowledged+` AND scope = ? AND `+sqlstore.KnownFormat+` AND due_at <= ? ORDER BY due_at LIMIT ?`,
		now, namespace, scope, now, limit)
	err := s.query(ctx, q, func(rows *sql.Rows) error {
		row, err := sqlstore.Scan(rows)
		due = append(due, row.Record)
		return err
	})
	if err != nil {
		return nil, wrapError("due", err)
	}
	return due, nil
}

// Backlogs implements lock.Catalog.
func (s *Store) Backlogs(ctx context.Context, namespace string) (lock.Backlogs, error) {
	backlogs, q := lock.Backlogs{}, &sqlstore.Query{}
	q.Add(sqlstore.BacklogQuery+`? - min(due_at)`+acknowledged+` GROUP BY scope`, time.Now().UnixMicro(), namespace)
	if err := s.query(ctx, q, func(rows *sql.Rows) error { return sqlstore.ScanBacklog(rows, backlogs) }); err != nil {
		return nil, wrapError("backlog", err)
	}
	return backlogs, nil
}
