package pglock

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"oncegate/lock"
	"oncegate/lock/internal/columns"
)

// List implements lock.Catalog. The records omit ResponseBody and the contents of Request.
//
// Listing waiting claims uses an index. Listing running claims or expired leases is also
// fast, after one initial scan (see runningSet). Other filters may read the whole table.
func (s *Store) List(ctx context.Context, f lock.Filter, after lock.Cursor, limit int) ([]lock.Record, error) {
	if f.LeaseExpired || f.State == lock.StateRunning && !f.Recent {
		return s.listRunning(ctx, &f, after, limit)
	}
	return s.listAll(ctx, s.listQuery(&f, after, nil, limit))
}

func (s *Store) listAll(ctx context.Context, q *columns.Query) ([]lock.Record, error) {
	var records []lock.Record
	err := s.read(ctx, "list", func(c *pgx.Conn) (err error) {
		rows, err := queryUnprepared(ctx, c, q)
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

// queryUnprepared runs q without preparing it. The server could otherwise keep using a plan
// that it chose while the table was small.
func queryUnprepared(ctx context.Context, c *pgx.Conn, q *columns.Query) (pgx.Rows, error) {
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
	Reason: func(why string) (string, []any) { return `split_part(reason, ': ', 1) = ?`, []any{why} },
}

// parameter returns the placeholder for parameter n, with a cast where the server might
// infer the wrong type.
func parameter(n int, value any) string {
	switch value.(type) {
	case int64:
		return fmt.Sprintf("$%d::int8", n)
	case []byte:
		return fmt.Sprintf("$%d::bytea", n)
	}
	return fmt.Sprintf("$%d", n)
}

// listQuery builds the query for f. If the slice named only is not nil, the query is limited
// to the rows with those keys.
func (s *Store) listQuery(f *lock.Filter, after lock.Cursor, only []rowKey, limit int) *columns.Query {
	q := s.selectFrom(s.sql.list, f.Namespace, only)
	q.Add(` AND ` + unexpired)
	if f.State.Waiting() {
		q.Add(` AND waiting`)
	}
	if f.State == lock.StateAccepted {
		q.Add(` AND ` + hasDue)
	}
	if f.State == lock.StateRunning && f.Recent {
		q.Add(` AND opened_at >= now() - ` + recentWindow)
	}
	dialect.Select(q, f, after)
	q.Order(f, limit)
	return q
}

// selectFrom starts a query for the records in a namespace. If the slice named only is not
// nil, the query is limited to the rows with those keys. OFFSET 0 then forces one index
// lookup for each key, where the planner might otherwise scan the whole namespace.
func (s *Store) selectFrom(selection, namespace string, only []rowKey) *columns.Query {
	q := &columns.Query{Number: parameter}
	if only == nil {
		q.Add(selection+` FROM `+s.sql.claims+` WHERE namespace = ?`, namespace)
		return q
	}
	scopes, digests := columnsOf(only)
	q.Add(selection+` FROM unnest(?::text[], ?::bytea[]) given (s, d),
		LATERAL (SELECT * FROM `+s.sql.claims+` WHERE namespace = ? AND scope = s AND digest = d OFFSET 0) c WHERE true`, scopes, digests, namespace)
	return q
}
