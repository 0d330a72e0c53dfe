package pgstore

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"oncegate/lock"
	"oncegate/lock/store/internal/sqlstore"
)

var dialect = sqlstore.Dialect{
	After:    sqlstore.AfterRow,
	Contains: func(column string) string { return `position(? IN ` + column + `) > 0` },
	Ago:      func(d time.Duration) (string, []any) { return `now() - ?::interval`, []any{d} },
}

// List implements lock.Catalog. The records omit Response.Body and the contents of Request.
// Listing claims that are not done uses an index. Other filters may read the whole table.
func (s *Store) List(ctx context.Context, f lock.Filter, after lock.Cursor, limit int) ([]lock.Record, error) {
	q := &sqlstore.Query{}
	q.Add(`SELECT `+sqlstore.ListedColumns+`, `+moments+` FROM `+s.sql.claims+` c WHERE namespace = ? AND `+unexpired, f.Namespace)
	dialect.Select(q, &f, after)
	q.Order(&f, limit)
	return s.records(ctx, "list", q)
}

// Due implements lock.Catalog.
func (s *Store) Due(ctx context.Context, namespace, scope string, limit int) ([]lock.Record, error) {
	q := &sqlstore.Query{}
	q.Add(`SELECT `+sqlstore.DueColumns+`, `+moments+` FROM `+s.sql.claims+`
		WHERE namespace = ? AND scope = ? AND `+sqlstore.KnownFormat+` AND due_at <= now() ORDER BY due_at LIMIT ?`, namespace, scope, limit)
	return s.records(ctx, "due", q)
}

func (s *Store) records(ctx context.Context, op string, q *sqlstore.Query) ([]lock.Record, error) {
	var records []lock.Record
	err := s.read(ctx, op, func(c *pgx.Conn) error {
		rows, err := c.Query(ctx, s.sql.numbered(q.Text()), q.Args...)
		if err != nil {
			return err
		}
		records, err = pgx.CollectRows(rows, func(row pgx.CollectableRow) (lock.Record, error) {
			r, err := scan(row)
			return r.Record, err
		})
		return err
	})
	if err != nil {
		return nil, err
	}
	return records, nil
}

// numbered replaces the placeholders of a query with $1, $2 and so on. They all follow the
// table's name, whose schema may contain a question mark too.
func (s *statements) numbered(query string) string {
	selection, conditions, _ := strings.Cut(query, s.claims)
	for n := 1; strings.Contains(conditions, "?"); n++ {
		conditions = strings.Replace(conditions, "?", fmt.Sprintf("$%d", n), 1)
	}
	return selection + s.claims + conditions
}

// Backlogs implements lock.Catalog.
func (s *Store) Backlogs(ctx context.Context, namespace string) (backlogs lock.Backlogs, err error) {
	err = s.read(ctx, "backlog", func(c *pgx.Conn) error {
		rows, err := c.Query(ctx, sqlstore.BacklogQuery+micros("now() - min(due_at)")+` FROM `+s.sql.claims+`
			WHERE namespace = $1 AND due_at IS NOT NULL GROUP BY scope`, namespace)
		if err != nil {
			return err
		}
		defer rows.Close()
		backlogs = lock.Backlogs{}
		for rows.Next() {
			if err := sqlstore.ScanBacklog(rows, backlogs); err != nil {
				return err
			}
		}
		return rows.Err()
	})
	return backlogs, err
}

// Count implements lock.Catalog.
func (s *Store) Count(ctx context.Context, namespace string) (counts lock.Counts, err error) {
	err = s.read(ctx, "count", func(c *pgx.Conn) error {
		rows, err := c.Query(ctx, `SELECT scope, state, count(*), count(*) FILTER (WHERE `+pastRetention+`)
			FROM `+s.sql.claims+` c WHERE namespace = $1 GROUP BY scope, state`, namespace)
		if err != nil {
			return err
		}
		counts = lock.Counts{Claims: map[lock.ScopeState]int{}}
		var scope string
		var state int64
		var all, expired int
		_, err = pgx.ForEachRow(rows, []any{&scope, &state, &all, &expired}, func() error {
			counts.Add(lock.ScopeState{Scope: scope, State: lock.State(state)}, all-expired, expired)
			return nil
		})
		return err
	})
	if err != nil {
		return lock.Counts{}, err
	}
	return counts, nil
}

// Purge implements lock.Catalog. It skips rows that another transaction has locked.
func (s *Store) Purge(ctx context.Context, namespace string, limit int) (lock.PurgeResult, error) {
	var removed int
	err := s.write(ctx, "purge", func(c *pgx.Conn) error {
		tag, err := c.Exec(ctx, s.sql.purge, namespace, limit)
		removed = int(tag.RowsAffected())
		return err
	})
	if err != nil {
		return lock.PurgeResult{}, err
	}
	return lock.PurgeResult{Removed: removed, More: removed == limit}, nil
}
