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

// The clauses that follow an upsert's rows. A row that expects a version has 0 for the moments
// that are to be kept, and an empty request if that is. Assignments see those before them, so the
// version, which is NULL and thereby an error unless it is admitted, comes first. Where a row that
// expects a version was inserted, the sum at the end overflows. Either error undoes the whole
// statement.
var (
	beforeVersions = ` ON DUPLICATE KEY UPDATE version = IF(IF(expires_at <= VALUES(written_at) AND ` + columns.Known("") + `,
		VALUES(first_seen) <> 0 AND version <> VALUES(version), concat(version, VALUES(version)) IN (`
	afterVersions = `x'')), VALUES(version), NULL), ` + assignments(columns.ButRequest+", lease_until, runs_until, due_at, expires_at, written_at") + `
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

var errAnswer = fmt.Errorf("the server's answer does not fit the statement: %w", lock.ErrUnfit)

// upsertAll makes all open changes in one statement, or none where one's expectation does not
// hold.
func (a *batchWrite) upsertAll(ctx context.Context) (refused []int, err error) {
	q := a.newStatement()
	for _, i := range a.open {
		q.row("INSERT", &a.batch[i], timestamps.Moments{}, 0)
	}
	q.Add(beforeVersions)
	for _, i := range a.open {
		if c := &a.batch[i]; c.Expect != lock.None && c.Expect != c.Next.Version {
			q.Text(string(c.Expect[:]) + string(c.Next.Version[:]))
		}
	}
	q.Add(afterVersions)
	if err := a.s.fits(q); err != nil {
		return nil, err
	}
	err = a.upsert(ctx, q)
	if n := numberOf(err); n == nullRefused || n == outOfRange {
		return a.open, nil
	}
	return nil, err
}

// upsert reads the rows, which come before the commit, to their end, which comes after it.
func (a *batchWrite) upsert(ctx context.Context, q *statement) error {
	rows, err := a.s.db.QueryContext(ctx, q.String())
	if err != nil {
		return err
	}
	defer rows.Close()
	var version, sum sql.RawBytes
	var at timestamps.Moments
	open := a.open
	for ; rows.Next(); open = open[1:] {
		if err := rows.Scan(&version, &at.First, &at.Last, &at.Written, &sum); err != nil {
			return err
		}
		if len(open) == 0 || at.First == 0 || !bytes.Equal(version, a.batch[open[0]].Next.Version[:]) {
			return errAnswer
		}
		a.results[open[0]].Standing = at.Applied(&a.batch[open[0]])
	}
	if err := rows.Err(); err != nil || len(open) == 0 {
		return err
	}
	return errAnswer
}
