package mysqlstore

import (
	"context"
	"database/sql"
	"time"

	"oncegate/lock"
	"oncegate/lock/store/internal/sqlstore"
)

// List implements lock.Catalog. The records omit Response.Body and the contents of Request.
func (s *Store) List(ctx context.Context, f lock.Filter, after lock.Cursor, limit int) ([]lock.Record, error) {
	var records []lock.Record
	q := listQuery(&f, after, limit)
	err := s.read(ctx, "list", func() error {
		records = nil
		return q.EachRow(ctx, s.db, func(rows *sql.Rows) error {
			row, err := sqlstore.Scan(rows)
			records = append(records, row.Record)
			return err
		})
	})
	if err != nil {
		return nil, err
	}
	return records, nil
}

var dialect = sqlstore.Dialect{
	Text: func(s string) any { return []byte(s) },
	After: func(c lock.Cursor) (string, []any) {
		return `(scope > ? OR (scope = ? AND digest > ?))`, []any{[]byte(c.Scope), []byte(c.Scope), c.Digest[:]}
	},
	Contains: func(column string) string { return `locate(?, ` + column + `) > 0` },
	Ago: func(d time.Duration) (string, []any) {
		if d == 0 {
			return now, nil
		}
		return now + ` - ?`, []any{d.Microseconds()}
	},
}

var selectListed = `SELECT ` + sqlstore.ListedColumns + `, ` + sqlstore.MomentColumns + `, ` + now

func listQuery(f *lock.Filter, after lock.Cursor, limit int) *sqlstore.Query {
	if f.State == lock.StateReleased && !f.Newest {
		return listReleasedQuery(f, after, limit)
	}
	q := &sqlstore.Query{}
	q.Add(selectListed + ` FROM oncegate_claims`)
	if sqlstore.SelectsOpen(f) {
		q.Add(` FORCE INDEX (claims_state)`)
	}
	q.Add(` WHERE namespace = ? AND `+unexpired, []byte(f.Namespace))
	if f.State != lock.StateReleased && sqlstore.SelectsOpen(f) {
		// Records in the selected states never expire, so this condition excludes nothing.
		// It lets the server read the rows in the order of the claims_state index.
		q.Add(` AND expires_at IS NULL`)
	}
	dialect.Select(q, f, after)
	q.Order(f, limit)
	return q
}

// listReleasedQuery lists released claims. They expire, so the claims_state index does not have them
// in the order of a listing. The query sorts only their keys, which the index contains. Otherwise
// every page would read every released claim with its stored request.
func listReleasedQuery(f *lock.Filter, after lock.Cursor, limit int) *sqlstore.Query {
	q := &sqlstore.Query{}
	q.Add(selectListed+` FROM (SELECT scope AS listed_scope, digest AS listed_digest
		FROM oncegate_claims FORCE INDEX (claims_state) WHERE namespace = ? AND state = ?) listed`, []byte(f.Namespace), int64(f.State))
	q.Add(` STRAIGHT_JOIN oncegate_claims ON scope = listed_scope AND digest = listed_digest`)
	q.Add(` WHERE namespace = ? AND `+unexpired, []byte(f.Namespace))
	dialect.Select(q, f, after)
	q.Add(` ORDER BY listed_scope, listed_digest LIMIT ?`, int64(limit))
	return q
}

// Count implements lock.Catalog. To avoid reading unexpired rows, it counts all records in
// the claims_state index and subtracts the expired ones.
func (s *Store) Count(ctx context.Context, namespace string) (lock.Counts, error) {
	all, expired := map[lock.ScopeState]int{}, map[lock.ScopeState]int{}
	err := s.read(ctx, "count", func() error {
		if err := s.countBy(ctx, all, `FORCE INDEX (claims_state) WHERE namespace = ?`, namespace); err != nil {
			return err
		}
		return s.countBy(ctx, expired, `FORCE INDEX (claims_state) WHERE namespace = ? AND `+pastRetention, namespace)
	})
	if err != nil {
		return lock.Counts{}, err
	}
	counts := lock.Counts{Claims: map[lock.ScopeState]int{}}
	for group, n := range all {
		counts.Add(group, n-expired[group], expired[group])
	}
	return counts, nil
}

// countBy counts the rows that match clause, grouped by scope and state.
func (s *Store) countBy(ctx context.Context, counts map[lock.ScopeState]int, clause, namespace string) error {
	clear(counts)
	q := &sqlstore.Query{}
	q.Add(`SELECT state, scope, count(*) FROM oncegate_claims `+clause+` GROUP BY state, scope`, []byte(namespace))
	return q.EachRow(ctx, s.db, func(rows *sql.Rows) error {
		var group lock.ScopeState
		var state int64
		var n int
		err := rows.Scan(&state, &group.Scope, &n)
		group.State = lock.State(state)
		counts[group] += n
		return err
	})
}

// Due implements lock.Catalog.
func (s *Store) Due(ctx context.Context, namespace, scope string, limit int) (due []lock.Record, err error) {
	q := &sqlstore.Query{}
	q.Add(`SELECT `+sqlstore.DueColumns+`, `+sqlstore.MomentColumns+`, `+now+` FROM oncegate_claims FORCE INDEX (claims_due)
		WHERE namespace = ? AND scope = ? AND `+sqlstore.KnownFormat+` AND due_at <= `+now+
		` ORDER BY due_at LIMIT ?`, []byte(namespace), []byte(scope), int64(limit))
	err = s.read(ctx, "due", func() error {
		due = nil
		return q.EachRow(ctx, s.db, func(rows *sql.Rows) error {
			row, err := sqlstore.Scan(rows)
			due = append(due, row.Record)
			return err
		})
	})
	return due, err
}

// Backlogs implements lock.Catalog. The query lists all states of inbox events so that it
// can use the claims_state index.
func (s *Store) Backlogs(ctx context.Context, namespace string) (backlogs lock.Backlogs, err error) {
	q := &sqlstore.Query{}
	q.Add(sqlstore.BacklogQuery+now+` - min(due_at) FROM oncegate_claims FORCE INDEX (claims_state)
		WHERE namespace = ? AND state IN (1, 4, 6, 7) AND due_at IS NOT NULL GROUP BY scope`, []byte(namespace))
	err = s.read(ctx, "backlog", func() error {
		backlogs = lock.Backlogs{}
		return q.EachRow(ctx, s.db, func(rows *sql.Rows) error { return sqlstore.ScanBacklog(rows, backlogs) })
	})
	return backlogs, err
}

// Purge implements lock.Catalog. It finds expired records without locking and then deletes
// them by key. A single DELETE would scan and lock the whole table when many rows have
// expired, which would block new claims.
func (s *Store) Purge(ctx context.Context, namespace string, limit int) (p lock.PurgeResult, err error) {
	var keys []lock.Key
	err = s.write(ctx, "purge", func() (err error) {
		keys, err = s.expiredKeys(ctx, namespace, limit)
		return err
	})
	if err != nil || len(keys) == 0 {
		return p, err
	}
	err = s.write(ctx, "purge", func() (err error) {
		p.Removed, err = s.remove(ctx, keys)
		return err
	})
	p.More = len(keys) == limit
	return p, err
}

// expiredKeys returns the keys of up to limit expired records.
func (s *Store) expiredKeys(ctx context.Context, namespace string, limit int) (keys []lock.Key, err error) {
	q := &sqlstore.Query{}
	q.Add(`SELECT scope, digest FROM oncegate_claims FORCE INDEX (claims_state)
		WHERE namespace = ? AND `+pastRetention+` LIMIT ?`, []byte(namespace), limit)
	err = q.EachRow(ctx, s.db, func(rows *sql.Rows) error {
		k := lock.Key{Namespace: namespace}
		var digest []byte
		err := rows.Scan(&k.Scope, &digest)
		copy(k.Digest[:], digest)
		keys = append(keys, k)
		return err
	})
	return keys, err
}

// remove deletes the given records if they are still expired. It retries after a conflict
// with another writer.
func (s *Store) remove(ctx context.Context, keys []lock.Key) (int, error) {
	where, args := whereKeys(keys)
	var result sql.Result
	err := retryConflicts(func() (err error) {
		result, err = s.db.ExecContext(ctx, `DELETE c FROM oncegate_claims c FORCE INDEX (PRIMARY)
			WHERE `+where+` AND `+pastRetention, args...)
		return err
	})
	if err != nil {
		return 0, err
	}
	n, err := result.RowsAffected()
	return int(n), err
}
