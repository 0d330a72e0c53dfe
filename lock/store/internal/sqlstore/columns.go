// Package sqlstore contains what the SQL stores share: the row layout, the translation of a
// lock.Filter to SQL, and schema migration.
//
// A field has its own column if queries filter on it, or if it is large and listings should
// skip it. All other fields are stored in the record column with lock.Record.Encode. Each
// store writes its own SQL, but uses the same column order.
package sqlstore

import (
	"database/sql"
	"fmt"
	"strconv"
	"strings"
	"time"

	"oncegate/lock"
	"oncegate/lock/store/storekit"
)

// Column lists for SQL statements.
const (
	KeyColumns     = `namespace, scope, digest`
	ContentColumns = small + `, response_body, request`
	PlainColumns   = KeyColumns + `, version, ` + ContentColumns
	TimeColumns    = `lease_until, runs_until, due_at, expires_at, first_seen, last_seen, written_at`

	// ListedColumns is the column list for listing records. It is like PlainColumns, but
	// selects NULL for the response body. In place of a stored request, it selects one
	// arbitrary byte to show that a request exists.
	ListedColumns = KeyColumns + `, version, ` + small + `, NULL, CASE WHEN request IS NOT NULL THEN substr(version, 1, 1) END`

	small = `format, role, state, key_text, cause, tags, record`
)

// KnownFormat is the SQL condition for the rows in this release's format. Other rows must
// never be changed or treated as expired; see [lock.Record.Newer].
var KnownFormat = "format = " + strconv.Itoa(lock.Format)

// Values returns the values of r for the columns in [PlainColumns].
func Values(r *lock.Record) []any {
	// Encode only the fields that have no column.
	rest := *r
	rest.Key = lock.Key{}
	rest.Version = lock.None
	rest.Role = 0
	rest.State = 0
	rest.Text = ""
	rest.Cause = ""
	rest.Tags = nil
	rest.Response.Body = nil
	rest.Request = nil
	rest.Lease = 0
	rest.MayRunFor = 0
	rest.Schedule.Due = 0
	rest.Retain = 0
	return []any{
		r.Namespace, r.Scope, r.Digest[:], r.Version[:],
		int64(lock.Format), int64(r.Role), int64(r.State), r.Text, string(r.Cause),
		blob(AppendTags(nil, r.Tags)), blob(rest.Encode(nil)), blob(r.Response.Body), blob(r.Request),
	}
}

// blob returns NULL for an empty value, because some databases do not distinguish the two.
func blob(value []byte) any {
	if len(value) == 0 {
		return nil
	}
	return value
}

// TimeValues returns the values for the columns in [TimeColumns], for tables that store
// times as Unix microseconds.
func TimeValues(at storekit.Moments) []any {
	due := sql.NullInt64{Int64: at.Due, Valid: at.Due != 0}
	expires := sql.NullInt64{Int64: at.Expires, Valid: at.Expires != 0}
	return []any{at.Lease, at.Runs, due, expires, at.First, at.Last, at.Written}
}

// EachColumn formats every name in a column list. For example, the format "%[1]s =
// excluded.%[1]s" produces the assignments of an upsert.
func EachColumn(list, format string) string {
	names := strings.Split(list, ", ")
	for i, name := range names {
		names[i] = fmt.Sprintf(format, name)
	}
	return strings.Join(names, ", ")
}

// Placeholders returns a parenthesized list of n placeholders.
func Placeholders(n int) string { return "(?" + strings.Repeat(", ?", n-1) + ")" }

// A Row is a record read from a table. The zero value means that there is no row.
type Row struct {
	Record lock.Record
	// At contains the stored timestamps.
	At storekit.Moments
	// Expired is true if the record is past its retention.
	Expired bool
}

// MomentColumns lists the timestamp columns as [Scan] expects them, with NULL replaced by 0.
// It is for tables that store times as Unix microseconds.
const MomentColumns = `lease_until, runs_until, coalesce(due_at, 0), coalesce(expires_at, 0), first_seen, last_seen, written_at`

// Scan reads one record from a query result. The query must select the columns in
// [PlainColumns], [ListedColumns] or [DueColumns], then those in [MomentColumns], then the
// store's current time in Unix microseconds. Scan returns lock.ErrUnusable if the row is
// malformed.
func Scan(from interface{ Scan(...any) error }) (Row, error) {
	var (
		r                           lock.Record
		at                          storekit.Moments
		digest, version, tags, rest []byte
		format, role, state, now    int64
		cause                       string
	)
	err := from.Scan(&r.Namespace, &r.Scope, &digest, &version, &format, &role, &state, &r.Text, &cause, &tags, &rest,
		&r.Response.Body, &r.Request, &at.Lease, &at.Runs, &at.Due, &at.Expires, &at.First, &at.Last, &at.Written, &now)
	if err != nil {
		return Row{}, err
	}
	if len(digest) != len(r.Digest) || len(version) != len(r.Version) {
		return Row{}, fmt.Errorf("a stored row is corrupt: its digest has %d bytes and its version has %d: %w", len(digest), len(version), lock.ErrUnusable)
	}
	r.Digest = lock.Digest(digest)
	r.Version = lock.Version(version)
	r.Clock = time.Duration(now) * time.Microsecond
	at.Publish(&r, now)
	if format != lock.Format {
		return Row{Record: r.AsNewer(), At: at}, nil
	}

	r.Role = lock.Role(role)
	r.State = lock.State(state)
	r.Cause = lock.Cause(cause)
	if r.Tags, err = ParseTags(tags); err != nil {
		return Row{}, err
	}
	if err := r.Decode(rest); err != nil {
		return Row{}, err
	}
	return Row{Record: r, At: at, Expired: at.Expired(now)}, nil
}

// Read returns the row's record, or the zero Record if it has expired.
func (r *Row) Read() lock.Record {
	if r.Expired {
		return lock.Record{}
	}
	return r.Record
}

// Against compares the stored row with a change. current is the stored record, and matches is
// true if c may replace it. An expired row counts as absent, unless an earlier try of c wrote
// it.
func (r *Row) Against(c *lock.Change) (current lock.Record, matches bool) {
	if r.Record.Version == c.Next.Version || r.Record.Newer() {
		return r.Record, false
	}
	current = r.Read()
	return current, current.Version == c.Expect
}

// BacklogQuery is the start of the query that counts each scope's inbox events; ScanBacklog
// reads its rows. The driver appends the rest, beginning with a column for how many
// microseconds the earliest event is overdue. The accepted (6), unknown (4) and dead (7)
// states are counted with CASE, so that the query can group by scope alone and use an index.
const BacklogQuery = `SELECT scope, count(*), count(CASE state WHEN 6 THEN 1 END), count(CASE state WHEN 4 THEN 1 END),
	count(CASE state WHEN 7 THEN 1 END), coalesce(sum(length(request)), 0), `

// ScanBacklog scans one row of a BacklogQuery into to.
func ScanBacklog(from interface{ Scan(...any) error }, to lock.Backlogs) error {
	var scope string
	var b lock.Backlog
	var overdue int64
	if err := from.Scan(&scope, &b.Events, &b.Accepted, &b.Unknown, &b.Dead, &b.Bytes, &overdue); err != nil {
		return err
	}
	b.Overdue = time.Duration(max(overdue, 0)) * time.Microsecond
	to[scope] = b
	return nil
}

// DueColumns is the column list for the query of Catalog.Due. It is like [PlainColumns], but
// selects NULL for a stored request that is larger than lock.MaxDueRequest.
var DueColumns = KeyColumns + `, version, ` + small + `, response_body, CASE WHEN length(request) <= ` + strconv.Itoa(lock.MaxDueRequest) + ` THEN request END`
