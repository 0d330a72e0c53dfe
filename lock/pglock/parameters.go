package pglock

import (
	"time"

	"oncegate/internal/pgarray"
	"oncegate/lock"
	"oncegate/lock/internal/columns"
)

// parameters lists the SQL parameters of a change, in the order in which arguments.add
// writes them.
var parameters = []pgarray.Column{
	{Name: "namespace", Type: pgarray.Text}, {Name: "scope", Type: pgarray.Text}, {Name: "digest", Type: pgarray.Blob},
	{Name: "version", Type: pgarray.Blob}, {Name: "role", Type: pgarray.Int}, {Name: "state", Type: pgarray.Int},
	{Name: "mark", Type: pgarray.Int}, {Name: "key_text", Type: pgarray.Text}, {Name: "reason", Type: pgarray.Text},
	{Name: "tags", Type: pgarray.Blob}, {Name: "record", Type: pgarray.Blob}, {Name: "response_body", Type: pgarray.Blob},
	{Name: "request", Type: pgarray.Blob}, {Name: "lease", Type: pgarray.Interval}, {Name: "runs", Type: pgarray.Interval},
	{Name: "due", Type: pgarray.Interval}, {Name: "retain", Type: pgarray.Interval}, {Name: "seen", Type: pgarray.Bool},
	{Name: "waiting", Type: pgarray.Bool},
}

// arguments contains the encoded parameter values for a batch.
type arguments struct {
	pgarray.Builder
	encoder columns.Encoder
}

func (a *arguments) add(c *lock.Change) {
	r := &c.Next
	columns.WriteKey(a, &r.Key)
	versions := append(make([]byte, 0, 2*len(lock.None)), r.Version[:]...)
	if c.Expect != lock.None {
		versions = append(versions, c.Expect[:]...)
	}
	a.Blob(versions)
	a.encoder.WriteContent(a, r)
	a.Interval(r.Lease)
	a.Interval(r.RunsUntil)
	a.optional(r.Due, r.Due != 0)
	a.optional(r.Retain, r.Expires())
	a.Bool(c.Seen || c.Expect == lock.None)
	a.Bool(r.State.Waiting())
}

func (a *arguments) optional(d time.Duration, valid bool) {
	if valid {
		a.Interval(d)
	} else {
		a.Null()
	}
}
