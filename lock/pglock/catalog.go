package pglock

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"oncegate/lock"
	"oncegate/lock/internal/columns"
)

// List implements lock.Catalog. Its records lack AnswerBody, and what is in Request. A
// listing of what is running or waiting, or of leases that are over, is quick
// however large the table, but for the walk of an openSet; any other may go through all of it.
func (s *Store) List(ctx context.Context, f lock.Filter, after lock.Cursor, limit int) ([]lock.Record, error) {
	if f.LeaseOver || f.State == lock.StateRunning && !f.Recent {
		return s.listOpen(ctx, &f, after, limit)
	}
	return s.listAll(ctx, s.listQuery(&f, after, nil, limit))
}

func (s *Store) listAll(ctx context.Context, q *columns.Query) ([]lock.Record, error) {
	var records []lock.Record
	err := s.read(ctx, "list", func(c *pgx.Conn) (err error) {
		rows, err := plannedAnew(ctx, c, q)
		if err != nil {
			return err
		}
		records, err = pgx.CollectRows(rows, func(row pgx.CollectableRow) (lock.Record, error) {
			r, err := columns.Scan(row)
			return r.Record, err
		})
		return err
	})
	if err != nil {
		return nil, err
	}
	return records, nil
}

// plannedAnew runs a query without preparing it: a plan that was made for a small table would be kept.
func plannedAnew(ctx context.Context, c *pgx.Conn, q *columns.Query) (pgx.Rows, error) {
	return c.Query(ctx, q.Text(), append([]any{pgx.QueryExecModeExec}, q.Args...)...)
}

var dialect = columns.Dialect{
	After: columns.AfterRow,
	Contains: func(column string) string {
		if column == "tags" {
			return `position(? IN tags) > 0`
		}
		return `strpos(` + column + `, ?) > 0`
	},
	Ago: func(d time.Duration) (string, []any) {
		if d == 0 {
			return `now()`, nil
		}
		return `now() - ? * interval '1 microsecond'`, []any{d.Microseconds()}
	},
	Why: func(why string) (string, []any) { return `split_part(reason, ': ', 1) = ?`, []any{why} },
}

// parameter is the n-th, of a type that the server need not guess.
func parameter(n int, value any) string {
	switch value.(type) {
	case int64:
		return fmt.Sprintf("$%d::int8", n)
	case []byte:
		return fmt.Sprintf("$%d::bytea", n)
	}
	return fmt.Sprintf("$%d", n)
}

// listQuery lists what f selects, of these places only where there are some.
func (s *Store) listQuery(f *lock.Filter, after lock.Cursor, of []place, limit int) *columns.Query {
	q := s.selectOf(s.sql.list, f.Namespace, of)
	q.Add(` AND ` + within)
	if f.State.Waiting() {
		q.Add(` AND waiting`)
	}
	if f.State == lock.StateAccepted {
		q.Add(` AND ` + hasDue)
	}
	if f.State == lock.StateRunning && f.Recent {
		q.Add(` AND opened_at >= now() - ` + recently)
	}
	dialect.Select(q, f, after)
	q.Order(f, limit)
	return q
}

// selectOf begins a query of a namespace's records, of these places only where there are some.
// OFFSET 0 has them looked up one by one; see unindexedNamespace.
func (s *Store) selectOf(selection, namespace string, of []place) *columns.Query {
	q := &columns.Query{Number: parameter}
	if of == nil {
		q.Add(selection+` FROM `+s.sql.claims+` WHERE namespace = ?`, namespace)
		return q
	}
	scopes, digests := columnsOf(of)
	q.Add(selection+` FROM unnest(?::text[], ?::bytea[]) given (s, d),
		LATERAL (SELECT * FROM `+s.sql.claims+` WHERE namespace = ? AND scope = s AND digest = d OFFSET 0) c WHERE true`, scopes, digests, namespace)
	return q
}
