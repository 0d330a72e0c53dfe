// Package columns says how the SQL stores lay a record out in a row, and how a filter
// selects among rows, in the words of each Dialect.
//
// A field has a column of its own where statements compare or search it, or where it is
// large, so that listings need not read it. All others lie in the column record, in
// package lock's encoding. Each store writes its own SQL; what they share is the order
// of the columns.
package columns

import (
	"fmt"
	"time"

	"oncegate/lock"
	"oncegate/lock/internal/timestamps"
)

// The names of the columns. The version, by which a change is judged, stands between Key
// and Content.
const (
	Key     = `namespace, scope, digest`
	Content = ButRequest + `, request`
	Plain   = Key + `, version, ` + Content
	Times   = `lease_until, runs_until, due_at, expires_at, first_seen, last_seen, written_at`

	// ButRequest is Content without its last column.
	ButRequest = small + `, answer_body`

	// Listed takes the place of Plain in a listing. Of a request it says whether there is
	// one.
	Listed = Key + `, version, ` + small + `, NULL, CASE WHEN request IS NOT NULL THEN substr(version, 1, 1) END`

	small = `role, state, mark, key_text, reason, tags, record`
)

// Known is a condition that those rows meet whose record is none of a newer
// release's, as [lock.Record.Newer] has it: they alone are ever past their
// retention. The prefix says, with a dot, which table's they are; it may be empty.
func Known(prefix string) string {
	return fmt.Sprintf("(%[1]srole BETWEEN 0 AND %[2]d AND %[1]sstate BETWEEN 0 AND %[3]d AND %[1]smark BETWEEN 0 AND %[4]d"+
		" AND (%[1]sstate <> 0 OR %[1]srole <> 0))", prefix, lock.LastRole, lock.LastState, lock.KnownMarks)
}

// A Writer takes the values of a row, one after the other, and copies them.
type Writer interface {
	Text(string)
	Int(int64)
	// Blob writes NULL for one that is empty: some databases take one for the other.
	Blob([]byte)
}

// WriteKey writes the columns of Key.
func WriteKey(w Writer, k *lock.Key) {
	w.Text(k.Namespace)
	w.Text(k.Scope)
	w.Blob(k.Digest[:])
}

// An Encoder writes records, in memory that it uses again. The zero value is ready.
type Encoder struct{ blob []byte }

// WriteContent writes the columns of Content.
func (e *Encoder) WriteContent(w Writer, r *lock.Record) {
	e.WriteButRequest(w, r)
	w.Blob(r.Request)
}

// WriteButRequest writes the columns of ButRequest.
func (e *Encoder) WriteButRequest(w Writer, r *lock.Record) {
	w.Int(int64(r.Role))
	w.Int(int64(r.State))
	w.Int(int64(r.Mark))
	w.Text(r.Text)
	w.Text(r.Reason)
	e.blob = AppendTags(e.blob[:0], r.Tags)
	w.Blob(e.blob)

	rest := *r
	rest.Key, rest.Version, rest.Role, rest.State, rest.Mark = lock.Key{}, lock.None, 0, 0, 0
	rest.Text, rest.Reason, rest.Tags, rest.AnswerBody, rest.Request = "", "", nil, nil, nil
	rest.Lease, rest.RunsUntil, rest.Due, rest.Retain = 0, 0, 0, 0
	e.blob = rest.Encode(e.blob[:0])
	w.Blob(e.blob)

	w.Blob(r.AnswerBody)
}

// A Row is a record as it lies in a table. The zero Row is none.
type Row struct {
	Record lock.Record
	// Over says that it is past its retention.
	Over bool
}

// Moments is Times as Scan wants them, of a table that keeps microseconds.
const Moments = `lease_until, runs_until, coalesce(due_at, 0), coalesce(expires_at, 0), first_seen, last_seen, written_at`

// Scan reads the columns of Plain or Listed, of Moments, and the store's time. An
// ErrUnfit says that the row was not written by oncegate.
func Scan(from interface{ Scan(...any) error }) (Row, error) {
	var v struct {
		r                           lock.Record
		digest, version, tags, rest []byte
		role, state, mark, now      int64
		at                          timestamps.Moments
	}
	r, at := &v.r, &v.at
	err := from.Scan(&r.Namespace, &r.Scope, &v.digest, &v.version, &v.role, &v.state, &v.mark, &r.Text, &r.Reason, &v.tags, &v.rest,
		&r.AnswerBody, &r.Request, &at.Lease, &at.Runs, &at.Due, &at.Expires, &at.First, &at.Last, &at.Written, &v.now)
	if err != nil {
		return Row{}, err
	}
	if len(v.digest) != len(r.Digest) || len(v.version) != len(r.Version) {
		return Row{}, fmt.Errorf("a row has a digest of %d bytes and a version of %d: %w", len(v.digest), len(v.version), lock.ErrUnfit)
	}
	r.Digest, r.Version = lock.Digest(v.digest), lock.Version(v.version)
	r.Role, r.State, r.Mark = lock.RoleOf(v.role), lock.StateOf(v.state), lock.MarkOf(v.mark)
	over := at.Over(v.now) && !r.Newer() // by the columns alone, as statements judge it
	if r.Tags, err = ParseTags(v.tags); err != nil {
		return Row{}, err
	}
	if err := r.Decode(v.rest); err != nil {
		return Row{}, err
	}
	at.Publish(r, v.now)
	r.Clock = time.Duration(v.now) * time.Microsecond
	return Row{*r, over}, nil
}

// Read is what a read finds.
func (w *Row) Read() lock.Record {
	if w.Over {
		return lock.Record{}
	}
	return w.Record
}

// Against returns what a change finds that was not applied just now, and whether its
// expectation holds, so that it could be.
func (w *Row) Against(c *lock.Change) (standing lock.Record, holds bool) {
	if w.Record.Version == c.Next.Version {
		return w.Record, false
	}
	standing = w.Read()
	return standing, standing.Version == c.Expect
}
