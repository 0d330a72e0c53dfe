package mysqllock

import (
	"context"
	"database/sql"
	"fmt"

	"oncegate/internal/mysqltext"
	"oncegate/lock"
	"oncegate/lock/internal/columns"
	"oncegate/lock/internal/timestamps"
)

// A statement is SQL with its values written out, and a columns.Writer.
type statement struct {
	mysqltext.Builder
	encoder columns.Encoder
	omitted int // bytes of text that requests which are kept would have taken
}

// byKey is the table, of which only the rows under some keys are looked at: by
// the primary key, and not by another index that has the namespace in front,
// whatever the servers think of how many rows that may be.
const byKey = `oncegate_claims FORCE INDEX (PRIMARY)`

// whereKeys returns a condition that the rows under these keys meet, one at least. It is no
// list of rows, for which the servers don't all use the primary key.
func whereKeys(keys []lock.Key) string {
	var q mysqltext.Builder
	q.Grow(128 + 72*len(keys))
	for i := range keys {
		k := &keys[i]
		if i == 0 || k.Namespace != keys[i-1].Namespace || k.Scope != keys[i-1].Scope {
			if i > 0 {
				q.EndList(") OR ")
			}
			q.Add("namespace = ")
			q.Text(k.Namespace)
			q.EndList(" AND scope = ")
			q.Text(k.Scope)
			q.EndList(" AND digest IN (")
		}
		q.Blob(k.Digest[:])
	}
	q.EndList(")")
	return q.String()
}

// row adds, to an INSERT or a REPLACE, the row that c makes over one with the old moments.
// At is the server's time as it has said it in this transaction; 0: it has not.
func (q *statement) row(verb string, c *lock.Change, old timestamps.Moments, at int64) timestamps.Moments {
	if q.Len() == 0 {
		q.Add(verb + " INTO oncegate_claims (" + columns.Plain + ", written_at, lease_until, runs_until, due_at, expires_at, first_seen, last_seen) VALUES (")
	} else {
		q.Add(",(")
	}
	r, m := &c.Next, timestamps.Of(c, old, at)
	columns.WriteKey(q, &r.Key)
	q.Blob(r.Version[:])
	kept := at == 0 && c.Expect != lock.None // see upsertAll
	q.encoder.WriteButRequest(q, r)
	if kept && c.SameRequest {
		q.Text("")
		q.omitted += 2 * len(r.Request)
	} else {
		q.Blob(r.Request)
	}
	base := ""
	if at == 0 {
		base = "written_at+" // a value may name a column that was set before it
		q.Add(now + ",")
	} else {
		q.Int(at)
	}
	for _, t := range [...]struct {
		moment     int64
		null, kept bool
	}{
		{moment: m.Lease}, {moment: m.Runs}, {moment: m.Due, null: r.Due == 0}, {moment: m.Expires, null: !r.Expires()},
		{moment: m.First, kept: kept}, {moment: m.Last, kept: kept && !c.Seen},
	} {
		switch {
		case t.null:
			q.Null()
		case t.kept:
			q.Int(0)
		default:
			q.Add(base)
			q.Int(t.moment)
		}
	}
	q.EndList(")")
	return m
}

type execer interface {
	ExecContext(context.Context, string, ...any) (sql.Result, error)
}

// exec sends a statement, unless it is empty.
func (s *Store) exec(ctx context.Context, by execer, q *statement) error {
	if err := s.fits(q); err != nil || q.Len() == 0 {
		return err
	}
	_, err := by.ExecContext(ctx, q.String())
	return err
}

// fits is an ErrTooLarge where a statement is more than a packet: the server would end the
// connection, which looks like an outage. What is omitted counts, or an attempt could begin whose
// renewals and settle don't fit.
func (s *Store) fits(q *statement) error {
	if size, packet := int64(q.Len()+q.omitted+64), s.learned.packet.Load(); packet > 0 && size > packet {
		return fmt.Errorf("%d bytes, and max_allowed_packet is %d: %w", size, packet, lock.ErrTooLarge)
	}
	return nil
}
