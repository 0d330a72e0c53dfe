// Package columns defines the row layout that the SQL stores share, and translates a
// lock.Filter to SQL.
//
// A field has its own column if queries filter on it, or if it is large and listings should
// skip it. All other fields are stored in the record column with lock.Record.Encode. Each
// store writes its own SQL, but uses the same column order.
package columns

import (
	"fmt"
	"time"

	"oncegate/lock"
	"oncegate/lock/internal/timestamps"
)

// Column lists for SQL statements.
const (
	Key     = `namespace, scope, digest`
	Content = WithoutRequest + `, request`
	Plain   = Key + `, version, ` + Content
	Times   = `lease_until, runs_until, due_at, expires_at, first_seen, last_seen, written_at`

	// WithoutRequest is Content without the request column.
	WithoutRequest = small + `, response_body`

	// Listed is the column list for listing records. It is like Plain, but selects NULL for
	// the response body. In place of a stored request, it selects one arbitrary byte to show
	// that a request exists.
	Listed = Key + `, version, ` + small + `, NULL, CASE WHEN request IS NOT NULL THEN substr(version, 1, 1) END`

	small = `role, state, mark, key_text, reason, tags, record`
)

// Known returns an SQL condition for the rows whose role, state and mark this release
// understands. Other rows were written by a newer release (see [lock.Record.Newer]) and must
// not be treated as expired. prefix is empty or a table name followed by a dot.
func Known(prefix string) string {
	return fmt.Sprintf("(%[1]srole BETWEEN 0 AND %[2]d AND %[1]sstate BETWEEN 0 AND %[3]d AND %[1]smark BETWEEN 0 AND %[4]d"+
		" AND (%[1]sstate <> 0 OR %[1]srole <> 0))", prefix, lock.LastRole, lock.LastState, lock.KnownMarks)
}

// A Writer receives the column values of a row in order. It must copy them.
type Writer interface {
	Text(string)
	Int(int64)
	// Blob writes an empty value as NULL, because some databases do not distinguish the two.
	Blob([]byte)
}

// WriteKey writes the columns of Key.
func WriteKey(w Writer, k *lock.Key) {
	w.Text(k.Namespace)
	w.Text(k.Scope)
	w.Blob(k.Digest[:])
}

// An Encoder writes records using a reusable buffer. The zero value is ready to use.
type Encoder struct{ blob []byte }

// WriteContent writes the columns of Content.
func (e *Encoder) WriteContent(w Writer, r *lock.Record) {
	e.WriteWithoutRequest(w, r)
	w.Blob(r.Request)
}

// WriteWithoutRequest writes the columns of WithoutRequest.
func (e *Encoder) WriteWithoutRequest(w Writer, r *lock.Record) {
	w.Int(int64(r.Role))
	w.Int(int64(r.State))
	w.Int(int64(r.Mark))
	w.Text(r.Text)
	w.Text(r.Reason)
	e.blob = AppendTags(e.blob[:0], r.Tags)
	w.Blob(e.blob)

	rest := *r
	rest.Key, rest.Version, rest.Role, rest.State, rest.Mark = lock.Key{}, lock.None, 0, 0, 0
	rest.Text, rest.Reason, rest.Tags, rest.ResponseBody, rest.Request = "", "", nil, nil, nil
	rest.Lease, rest.RunsUntil, rest.Due, rest.Retain = 0, 0, 0, 0
	e.blob = rest.Encode(e.blob[:0])
	w.Blob(e.blob)

	w.Blob(r.ResponseBody)
}

// A Row is a record read from a table. The zero value means that there is no row.
type Row struct {
	Record lock.Record
	// Expired is true if the record is past its retention.
	Expired bool
}

// Moments lists the timestamp columns as [Scan] expects them, with NULL replaced by 0. It is
// for tables that store times as Unix microseconds.
const Moments = `lease_until, runs_until, coalesce(due_at, 0), coalesce(expires_at, 0), first_seen, last_seen, written_at`

// Scan reads one record from a query result. The query must select the columns in [Plain],
// [Listed] or [Due], then those in [Moments], then the store's current time in Unix
// microseconds. Scan returns lock.ErrUnusable if the row is malformed.
func Scan(from interface{ Scan(...any) error }) (Row, error) {
	var v struct {
		r                           lock.Record
		digest, version, tags, rest []byte
		role, state, mark, now      int64
		at                          timestamps.Moments
	}
	r, at := &v.r, &v.at
	err := from.Scan(&r.Namespace, &r.Scope, &v.digest, &v.version, &v.role, &v.state, &v.mark, &r.Text, &r.Reason, &v.tags, &v.rest,
		&r.ResponseBody, &r.Request, &at.Lease, &at.Runs, &at.Due, &at.Expires, &at.First, &at.Last, &at.Written, &v.now)
	if err != nil {
		return Row{}, err
	}
	if len(v.digest) != len(r.Digest) || len(v.version) != len(r.Version) {
		return Row{}, fmt.Errorf("a stored row is corrupt: its digest has %d bytes and its version has %d: %w", len(v.digest), len(v.version), lock.ErrUnusable)
	}
	r.Digest, r.Version = lock.Digest(v.digest), lock.Version(v.version)
	r.Role, r.State, r.Mark = lock.RoleOf(v.role), lock.StateOf(v.state), lock.MarkOf(v.mark)
	expired := at.Expired(v.now) && !r.Newer() // before decoding, to agree with the SQL conditions
	if r.Tags, err = ParseTags(v.tags); err != nil {
		return Row{}, err
	}
	if err := r.Decode(v.rest); err != nil {
		return Row{}, err
	}
	at.Publish(r, v.now)
	r.Clock = time.Duration(v.now) * time.Microsecond
	return Row{*r, expired}, nil
}

// Read returns the row's record, or the zero Record if it has expired.
func (w *Row) Read() lock.Record {
	if w.Expired {
		return lock.Record{}
	}
	return w.Record
}

// Against decides whether to retry a change c that the database has just rejected, given the
// row that is stored now. matches is true if the row has the version that c expects, so that
// a retry can succeed. current is the stored record. An expired row counts as absent, unless
// an earlier try of c wrote it.
func (w *Row) Against(c *lock.Change) (current lock.Record, matches bool) {
	if w.Record.Version == c.Next.Version {
		return w.Record, false
	}
	current = w.Read()
	return current, current.Version == c.Expect
}
