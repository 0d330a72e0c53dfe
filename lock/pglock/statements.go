package pglock

import (
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"oncegate/internal/pgarray"
	"oncegate/lock/internal/columns"
)

// statements are the texts of what is sent, with the names of the tables.
type statements struct {
	schema string // quoted; empty where none was given
	claims string // quoted
	marks  string // quoted: the table of migrations

	begin, change, changeAll   string // of parameters
	confirm, remove, read, due string
	list                       string // without its FROM
}

// within is what rows are that are not past their retention, and over what they are
// that are.
var (
	over   = `(expires_at <= now() AND ` + columns.Known("") + `)`
	within = `(expires_at IS NULL OR expires_at > now() OR NOT ` + columns.Known("") + `)`
)

// unindexedNamespace is the namespace, for a statement that is to go by another index. The planner
// takes one that has grown since the table was last analysed for a few rows, and would read its
// whole part of the primary key.
const unindexedNamespace = `namespace || ''`

func statementsFor(schema string) statements {
	s := statements{claims: table(schema, "oncegate_claims"), marks: table(schema, "oncegate_migrations")}
	if schema != "" {
		s.schema = pgx.Identifier{schema}.Sanitize()
	}
	row, arrays := insert(s.claims, pgarray.SelectRow(parameters)), insert(s.claims, pgarray.SelectArrays(parameters))
	s.begin = row + `DO NOTHING`
	s.change, s.changeAll = row+orUpdate(), arrays+orUpdate()

	// Parameters: the key, and of the first two the version that stands.
	const byKey = ` WHERE namespace = $1 AND scope = $2 AND digest = $3`
	s.confirm = `UPDATE ` + s.claims + ` SET written_at = written_at` + byKey + ` AND version = $4`
	s.remove = `DELETE FROM ` + s.claims + byKey + ` AND version = $4 AND ` + over
	times := each(columns.Times+", now()", "coalesce("+micros("%s")+", 0)")
	s.read = `SELECT ` + columns.Plain + `, ` + times + ` FROM ` + s.claims + byKey
	s.due = `SELECT ` + columns.Due + `, ` + times + ` FROM ` + s.claims
	s.list = `SELECT ` + columns.Listed + `, ` + times
	return s
}

// insert is how every change starts, a settle too: ON CONFLICT finds its row by the primary
// key, and the planner has no say. An UPDATE that was prepared while the table was small
// would read all of it until it is next analysed.
func insert(claims, given string) string {
	return `INSERT INTO ` + claims + ` AS c (` + columns.Plain + `, ` + columns.Times + `, opened_at, waiting)
	SELECT ` + columns.Plain + `, now() + lease, now() + runs, now() + due, now() + retain,
		now(), CASE WHEN seen THEN now() ELSE 'epoch' END, now(), now(), waiting
	FROM (` + given + `) given
	ON CONFLICT (` + columns.Key + `) `
}

// orUpdate ends an insert whose changes may expect a version. This clause sees nothing but
// the proposed row, so that version comes behind the new one, in the same column. Where
// such a row meets no record and is inserted, the cast at the end fails and undoes the
// transaction: see noRecord. A change that expects none replaces a row past its retention,
// which is what an object's last turn has left.
func orUpdate() string {
	return `DO UPDATE SET ` + each(columns.Content+", lease_until, runs_until, due_at, expires_at, written_at, waiting", "%[1]s = excluded.%[1]s") + `,
		version = substr(excluded.version, 1, 16),
		first_seen = CASE WHEN length(excluded.version) = 16 THEN now() ELSE c.first_seen END,
		last_seen = coalesce(nullif(excluded.last_seen, 'epoch'), c.last_seen),
		opened_at = CASE WHEN excluded.state = 1 AND (c.state <> 1 OR c.opened_at < now() - ` + reopenAfter + `) THEN now() ELSE c.opened_at END
	WHERE CASE WHEN c.expires_at <= now() AND ` + columns.Known("c.") + `
		THEN length(excluded.version) = 16 AND c.version <> excluded.version
		ELSE c.version = substr(excluded.version, 17) END
	RETURNING ` + columns.Key + `, first_seen, last_seen, written_at,
		(CASE WHEN length(version) > 16 THEN 'oncegate: the record to be changed is gone' END)::int4`
}

// micros is a moment in Unix microseconds. As text, which is how a statement answers that was not
// prepared, a moment would be in the server's DateStyle.
func micros(moment string) string { return `(extract(epoch FROM ` + moment + `) * 1000000)::int8` }

// each formats each name of a list.
func each(list, format string) string {
	names := strings.Split(list, ", ")
	for i, name := range names {
		names[i] = fmt.Sprintf(format, name)
	}
	return strings.Join(names, ", ")
}

func table(schema, name string) string {
	if schema == "" {
		return name
	}
	return pgx.Identifier{schema, name}.Sanitize()
}
