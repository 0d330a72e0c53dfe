package pglock

import (
	"context"

	"github.com/jackc/pgx/v5"

	"oncegate/lock"
	"oncegate/lock/internal/columns"
)

// Due implements lock.Catalog. It skips rows that another replica has locked.
func (s *Store) Due(ctx context.Context, namespace, scope string, limit int) ([]lock.Record, error) {
	q := &columns.Query{Number: parameter}
	q.Add(s.sql.due+` WHERE namespace = ? AND scope = ? AND due_at <= now() ORDER BY due_at LIMIT ? FOR UPDATE SKIP LOCKED`,
		namespace, scope, int64(limit))
	return s.listAll(ctx, q)
}

// Backlogs implements lock.Catalog.
func (s *Store) Backlogs(ctx context.Context, namespace string) (backlogs lock.Backlogs, err error) {
	err = s.read(ctx, "backlog", func(c *pgx.Conn) error {
		rows, err := c.Query(ctx, columns.Backlog+`(extract(epoch FROM now() - min(due_at)) * 1000000)::int8 FROM `+s.sql.claims+
			` WHERE namespace = $1 AND `+hasDue+` GROUP BY scope`, pgx.QueryExecModeExec, namespace)
		if err != nil {
			return err
		}
		defer rows.Close()
		for backlogs = (lock.Backlogs{}); rows.Next(); {
			if err := columns.ScanBacklog(rows, backlogs); err != nil {
				return err
			}
		}
		return rows.Err()
	})
	return backlogs, err
}

// hasDue is equivalent to IS NOT NULL. Until a table has been analyzed, the planner assumes
// that IS NOT NULL matches nearly all rows and ignores the index. It assumes that a range
// matches few.
const hasDue = `due_at BETWEEN '-infinity' AND 'infinity'`
