package sqlstore

import (
	"context"
	"database/sql"
	"strings"
	"time"

	"oncegate/lock"
)

// A Query is the text of a statement and the values of its parameters.
type Query struct {
	text strings.Builder
	// Args are the values, in the order of the parameters.
	Args []any
}

// Add appends text, in which each "?" is a placeholder for one of args.
func (q *Query) Add(text string, args ...any) {
	q.text.WriteString(text)
	q.Args = append(q.Args, args...)
}

// Text returns the statement.
func (q *Query) Text() string { return q.text.String() }

// EachRow runs the query on db and calls each for every row.
func (q *Query) EachRow(ctx context.Context, db *sql.DB, each func(*sql.Rows) error) error {
	rows, err := db.QueryContext(ctx, q.Text(), q.Args...)
	if err != nil {
		return err
	}
	defer rows.Close()
	for rows.Next() {
		if err := each(rows); err != nil {
			return err
		}
	}
	return rows.Err()
}

// A Dialect provides the SQL fragments that differ between databases.
type Dialect struct {
	// Text, if not nil, converts a string to a parameter value.
	Text func(string) any
	// After returns the condition for rows that sort after a cursor.
	After func(lock.Cursor) (text string, args []any)
	// Contains returns the condition that column contains the value of one parameter.
	Contains func(column string) string
	// Ago returns an expression for the store's current time minus a duration.
	Ago func(time.Duration) (text string, args []any)
}

// Select appends an AND condition to q for the cursor and for each field of f except the
// namespace.
func (d *Dialect) Select(q *Query, f *lock.Filter, after lock.Cursor) {
	and := func(text string, args ...any) { q.Add(" AND "+text, args...) }
	since := func(compared string, ago time.Duration) {
		text, args := d.Ago(ago)
		and(compared+text, args...)
	}
	if after != (lock.Cursor{}) {
		text, args := d.After(after)
		and(text, args...)
	}
	if f.Scope != "" {
		and(`scope = ?`, d.text(f.Scope))
	}
	if f.LeaseExpired {
		since(`state = 1 AND lease_until <= `, 0)
	}
	if f.State == lock.StateNewer {
		and(`NOT ` + KnownFormat)
	} else if f.State != lock.StateNone {
		and(`state = ? AND `+KnownFormat, int64(f.State))
	}
	if f.TextContains != "" {
		and(`(`+d.Contains("key_text"), d.text(f.TextContains))
		d.orTags(q, f.TextTags)
		q.Add(`)`)
	}
	if len(f.AnyText) > 0 {
		and(`key_text IN (?`, d.text(f.AnyText[0]))
		for _, text := range f.AnyText[1:] {
			q.Add(`, ?`, d.text(text))
		}
		q.Add(`)`)
	}
	if len(f.AnyTag) > 0 {
		and(`(`+d.Contains("tags"), Tag(f.AnyTag[0]))
		d.orTags(q, f.AnyTag[1:])
		q.Add(`)`)
	}
	if f.SeenWithin > 0 {
		since(`last_seen >= `, f.SeenWithin)
	}
	if f.NotSeenFor > 0 {
		since(`last_seen <= `, f.NotSeenFor)
	}
	if f.Cause != "" {
		and(`cause = ?`, d.text(string(f.Cause)))
	}
}

// orTags appends an OR condition to q for each tag.
func (d *Dialect) orTags(q *Query, tags []string) {
	for _, tag := range tags {
		q.Add(` OR `+d.Contains("tags"), Tag(tag))
	}
}

// SelectsOpen reports whether f selects only unfinished claims: those that are running,
// pending in the inbox, or in a state for which [lock.State.Waiting] is true.
func SelectsOpen(f *lock.Filter) bool {
	return f.LeaseExpired || f.State == lock.StateRunning || f.State.Waiting() || f.State == lock.StateAccepted
}

// Order appends the ORDER BY and LIMIT clauses.
func (q *Query) Order(f *lock.Filter, limit int) {
	order := `scope, digest`
	if f.Newest {
		order = `written_at DESC, scope, digest`
	}
	q.Add(` ORDER BY `+order+` LIMIT ?`, int64(limit))
}

func (d *Dialect) text(s string) any {
	if d.Text == nil {
		return s
	}
	return d.Text(s)
}

// AfterRow implements Dialect.After for databases that can use an index for row value
// comparisons.
func AfterRow(c lock.Cursor) (text string, args []any) {
	return `(scope, digest) > (?, ?)`, []any{c.Scope, c.Digest[:]}
}
