package mysqllock

import (
	"bytes"
	"context"
	"database/sql"
	"fmt"
	"strings"

	"oncegate/lock"
	"oncegate/lock/internal/columns"
	"oncegate/lock/internal/timestamps"
)

// These clauses turn an INSERT into a compare-and-set. The allowed pairs of old and new
// versions go between them. In a row that expects a version, a zero timestamp or an empty
// request means "keep the current value".
//
// Two deliberate errors abort the whole statement. If the version does not match, it is set
// to NULL. (This assignment comes first, because later ones see the new values.) If a row
// that expects a version is inserted instead of updated, the sum in RETURNING overflows.
var (
	beforeVersions = ` ON DUPLICATE KEY UPDATE version = IF(IF(expires_at <= VALUES(written_at) AND ` + columns.Known("") + `,
		VALUES(first_seen) <> 0 AND version <> VALUES(version), concat(version, VALUES(version)) IN (`
	afterVersions = `x'')), VALUES(version), NULL), ` + assignments(columns.WithoutRequest+", lease_until, runs_until, due_at, expires_at, written_at") + `
		request = IF(length(VALUES(request)) = 0, request, VALUES(request)),
		first_seen = IF(VALUES(first_seen), written_at, first_seen), last_seen = IF(VALUES(last_seen), written_at, last_seen)
		RETURNING version, first_seen, last_seen, written_at, ~0 + (first_seen = 0)`
)

func assignments(names string) (text string) {
	for name := range strings.SplitSeq(names, ", ") {
		text += name + " = VALUES(" + name + "), "
	}
	return text
}

var errBadReply = fmt.Errorf("unexpected reply from the server: %w", lock.ErrUnusable)

// upsertAll applies all pending changes in one statement. If any expected version does not
// match, it applies none.
func (a *batchWrite) upsertAll(ctx context.Context) (rejected []int, err error) {
	q := a.newStatement()
	for _, i := range a.pending {
		q.row("INSERT", &a.batch[i], timestamps.Moments{}, 0)
	}
	q.Add(beforeVersions)
	for _, i := range a.pending {
		if c := &a.batch[i]; c.Expect != lock.None && c.Expect != c.Next.Version {
			q.Text(string(c.Expect[:]) + string(c.Next.Version[:]))
		}
	}
	q.Add(afterVersions)
	if err := a.s.checkSize(q); err != nil {
		return nil, err
	}
	err = a.upsert(ctx, q)
	if n := errorNumber(err); n == nullRejected || n == outOfRange {
		return a.pending, nil
	}
	return nil, err
}

// upsert runs q and records the results. The server sends the rows before it commits, so
// only the end of the result set confirms the commit.
func (a *batchWrite) upsert(ctx context.Context, q *statement) error {
	rows, err := a.s.db.QueryContext(ctx, q.String())
	if err != nil {
		return err
	}
	defer rows.Close()
	var version, sum sql.RawBytes
	var at timestamps.Moments
	open := a.pending
	for ; rows.Next(); open = open[1:] {
		if err := rows.Scan(&version, &at.First, &at.Last, &at.Written, &sum); err != nil {
			return err
		}
		if len(open) == 0 || at.First == 0 || !bytes.Equal(version, a.batch[open[0]].Next.Version[:]) {
			return errBadReply
		}
		a.results[open[0]].Current = at.Applied(&a.batch[open[0]])
	}
	if err := rows.Err(); err != nil || len(open) == 0 {
		return err
	}
	return errBadReply
}
