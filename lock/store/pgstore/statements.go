package pgstore

import (
	"time"

	"github.com/jackc/pgx/v5"

	"oncegate/lock"
	"oncegate/lock/store/internal/sqlstore"
)

// statements contains the table names and SQL statements for one schema.
type statements struct {
	schema     string // quoted; may be empty
	claims     string // quoted
	migrations string // quoted

	insert, create, copy, update string // see forChange for their parameters
	read, confirm                string // the parameters are the key
	purge                        string // the parameters are the namespace and the limit
}

var (
	// SQL conditions on the retention period of the row c.
	pastRetention = `(c.expires_at <= now() AND c.` + sqlstore.KnownFormat + `)`
	unexpired     = `(c.expires_at IS NULL OR c.expires_at > now() OR NOT c.` + sqlstore.KnownFormat + `)`

	// moments selects a row's timestamps and the current time, as scan expects them.
	moments = sqlstore.TimeColumns + `, now()`
)

func statementsFor(schema string) statements {
	s := statements{claims: table(schema, "oncegate_claims"), migrations: table(schema, "oncegate_migrations")}
	if schema != "" {
		s.schema = pgx.Identifier{schema}.Sanitize()
	}
	const (
		byKey     = `namespace = $1 AND scope = $2 AND digest = $3`
		replaced  = `version, ` + sqlstore.ContentColumns + `, ` + sqlstore.TimeColumns
		content   = `$4, $5, $6, $7, $8, $9, $10, $11, $12, $13`
		deadlines = `now() + $14::interval, now() + $15::interval, now() + $16::interval, now() + $17::interval`
		// Assigning an equal request would make the server compress and store it again.
		newContent = `$4, $5, $6, $7, $8, $9, $10, $11, $12, CASE WHEN request = $13 THEN request ELSE $13 END`
		returning  = ` RETURNING first_seen, last_seen, written_at`
	)
	insert := func(ages, onConflict string) string {
		return `INSERT INTO ` + s.claims + ` AS c (` + sqlstore.KeyColumns + `, ` + replaced + `)
		VALUES ($1, $2, $3, ` + content + `, ` + deadlines + `, ` + ages + `) ON CONFLICT ` + onConflict + returning
	}
	replaceExpired := `(` + sqlstore.KeyColumns + `) DO UPDATE SET ` + sqlstore.EachColumn(replaced, "%[1]s = excluded.%[1]s") + `
		WHERE ` + pastRetention + ` AND c.version <> excluded.version`
	s.insert = insert(`now(), now(), now()`, `DO NOTHING`)
	s.create = insert(`now(), now(), now()`, replaceExpired)
	s.copy = insert(`now() - $18::interval, now() - $19::interval, now() - $20::interval`, replaceExpired)
	s.update = `UPDATE ` + s.claims + ` c
		SET (` + replaced + `) = (` + newContent + `, ` + deadlines + `, first_seen, CASE WHEN $19 THEN now() ELSE last_seen END, now())
		WHERE ` + byKey + ` AND version = $18 AND ` + sqlstore.KnownFormat + ` AND ` + unexpired + returning
	s.read = `SELECT ` + sqlstore.PlainColumns + `, ` + moments + ` FROM ` + s.claims + ` WHERE ` + byKey
	s.confirm = `UPDATE ` + s.claims + ` SET written_at = written_at WHERE ` + byKey
	s.purge = `DELETE FROM ` + s.claims + ` WHERE ctid = ANY (ARRAY(
		SELECT ctid FROM ` + s.claims + ` c WHERE namespace = $1 AND ` + pastRetention + `
		ORDER BY expires_at LIMIT $2 FOR UPDATE SKIP LOCKED))`
	return s
}

// forChange returns the statement that applies c, and its parameters.
//
// A statement that can replace an expired row locks any row that it finds, so each duplicate
// would cost a commit. The first try for a new claim therefore replaces nothing. Documents are
// different, because a released lock leaves an expired row for the next one to replace.
func (s *statements) forChange(c *lock.Change, first bool) (statement string, args []any) {
	r := &c.Next
	var due, retain *time.Duration
	if r.Schedule.Due != 0 {
		due = &r.Schedule.Due
	}
	if r.Expires() {
		retain = &r.Retain
	}
	args = append(sqlstore.Values(r), r.Lease, r.MayRunFor, due, retain) // $1 to $17
	if c.KeepAges {
		return s.copy, append(args, r.FirstSeen, r.LastSeen, r.Written)
	}
	if c.Expect == lock.None && first && r.Role != lock.RoleDocument {
		return s.insert, args
	}
	if c.Expect == lock.None {
		return s.create, args
	}
	return s.update, append(args, c.Expect[:], c.Seen)
}

// micros returns an SQL expression that converts a timestamp to Unix microseconds.
func micros(timestamp string) string {
	return `(extract(epoch FROM ` + timestamp + `) * 1000000)::int8`
}

func table(schema, name string) string {
	if schema == "" {
		return name
	}
	return pgx.Identifier{schema, name}.Sanitize()
}
