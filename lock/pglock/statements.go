package pglock

import (
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"oncegate/internal/pgarray"
	"oncegate/lock/internal/columns"
)

// statements contains the table names and SQL statements for one schema.
type statements struct {
	schema     string // quoted; may be empty
	claims     string // quoted
	migrations string // quoted

	begin, change, changeAll   string // see parameters for their arguments
	confirm, remove, read, due string
	list                       string // without its FROM
}

// SQL conditions on a row's retention period.
var (
	pastRetention = `(expires_at <= now() AND ` + columns.Known("") + `)`
	unexpired     = `(expires_at IS NULL OR expires_at > now() OR NOT ` + columns.Known("") + `)`
)

// unindexedNamespace is an expression for the namespace that prevents use of the primary
// key. If a namespace has grown since the last ANALYZE, the planner underestimates it and
// would scan all its rows instead of using a better index.
const unindexedNamespace = `namespace || ''`

func statementsFor(schema string) statements {
	s := statements{claims: table(schema, "oncegate_claims"), migrations: table(schema, "oncegate_migrations")}
	if schema != "" {
		s.schema = pgx.Identifier{schema}.Sanitize()
	}
	row, arrays := insert(s.claims, pgarray.SelectRow(parameters)), insert(s.claims, pgarray.SelectArrays(parameters))
	s.begin = row + `DO NOTHING`
	s.change, s.changeAll = row+orUpdate(), arrays+orUpdate()

	// The parameters are the key and, for confirm and remove, the current version.
	const byKey = ` WHERE namespace = $1 AND scope = $2 AND digest = $3`
	s.confirm = `UPDATE ` + s.claims + ` SET written_at = written_at` + byKey + ` AND version = $4`
	s.remove = `DELETE FROM ` + s.claims + byKey + ` AND version = $4 AND ` + pastRetention
	times := each(columns.Times+", now()", "coalesce("+micros("%s")+", 0)")
	s.read = `SELECT ` + columns.Plain + `, ` + times + ` FROM ` + s.claims + byKey
	s.due = `SELECT ` + columns.Due + `, ` + times + ` FROM ` + s.claims
	s.list = `SELECT ` + columns.Listed + `, ` + times
	return s
}

// insert returns the start of a write statement. Updates also use INSERT, because ON
// CONFLICT always finds the row by its primary key. An UPDATE that was prepared while the
// table was small would scan the whole table until the next ANALYZE.
func insert(claims, given string) string {
	return `INSERT INTO ` + claims + ` AS c (` + columns.Plain + `, ` + columns.Times + `, opened_at, waiting)
	SELECT ` + columns.Plain + `, now() + lease, now() + runs, now() + due, now() + retain,
		now(), CASE WHEN seen THEN now() ELSE 'epoch' END, now(), now(), waiting
	FROM (` + given + `) given
	ON CONFLICT (` + columns.Key + `) `
}

// orUpdate returns the ON CONFLICT action that implements compare-and-set. The action can
// see only the existing and proposed rows, so the expected version is appended to the new
// one in the version column.
//
// If a change expects a version but is inserted as a new row, the final cast fails and
// aborts the transaction (see isMissingRecord). A change that expects no record replaces an
// expired row, such as a released object lock.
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

// micros returns an SQL expression that converts a timestamp to Unix microseconds.
// Unprepared statements return timestamps as text, whose format depends on the server's
// DateStyle.
func micros(timestamp string) string {
	return `(extract(epoch FROM ` + timestamp + `) * 1000000)::int8`
}

// each applies format to each name in a comma-separated list.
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
