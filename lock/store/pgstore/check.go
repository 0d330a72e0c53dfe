package pgstore

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"oncegate/lock"
)

// requiredSettings lists the server settings that the store depends on, with their unsafe
// values.
var requiredSettings = []struct {
	setting, weakness string
	weak              []string
	advice            string
}{
	{"fsync", "fsync", []string{"off"}, "a power failure can lose commits; set fsync = on"},
	{"synchronous_commit", "synchronous_commit", []string{"off"}, "a crash can lose recent commits; set synchronous_commit = on, at least for oncegate's user"},
	{"default_transaction_isolation", "isolation", []string{"repeatable read", "serializable"}, "concurrent writes will fail; set default_transaction_isolation = 'read committed' for oncegate's user"},
	{"transaction_read_only", "read_only", []string{"on"}, "the server is read-only; connect to the primary (target_session_attrs=read-write)"},
}

// tableChecks lists queries that return true if the claims table is unsafe.
var tableChecks = []struct{ statement, weakness, detail string }{
	{"SELECT relpersistence <> 'p' FROM pg_class WHERE oid = $1::text::regclass", "unlogged",
		"the table is unlogged, so a crash empties it; run ALTER TABLE %s SET LOGGED"},
	{"SELECT row_security_active($1::text)", "row_security",
		"row security can hide existing claims from oncegate; run ALTER TABLE %s DISABLE ROW LEVEL SECURITY"},
	{"SELECT EXISTS (SELECT FROM pg_subscription_rel WHERE srrelid = $1::text::regclass)", "subscription",
		"table %s is filled by a logical replication subscription, so the publisher will " +
			"not see claims written here; connect to the publisher"},
}

// Check implements lock.Checker. It looks for unsafe server and table settings, and reports
// them under the names fsync, synchronous_commit, isolation, read_only,
// unlogged, row_security, subscription and exposed.
func (s *Store) Check(ctx context.Context) ([]lock.Weakness, error) {
	settings := map[string]string{}
	var found, table, exposed []lock.Weakness
	err := s.read(ctx, "check", func(c *pgx.Conn) error {
		rows, err := c.Query(ctx, `SELECT name, setting FROM pg_settings WHERE name IN
			('fsync', 'synchronous_commit', 'default_transaction_isolation', 'transaction_read_only')`)
		if err != nil {
			return err
		}
		var name, setting string
		if _, err := pgx.ForEachRow(rows, []any{&name, &setting}, func() error {
			settings[name] = setting
			return nil
		}); err != nil {
			return err
		}
		if table, err = s.checkTable(ctx, c); err != nil {
			return err
		}
		exposed, err = s.checkExposure(ctx, c)
		return err
	})
	if err != nil {
		return nil, err
	}
	for _, n := range requiredSettings {
		setting, known := settings[n.setting]
		switch {
		case !known:
			found = append(found, lock.Weakness{Name: n.weakness, Unknown: true, Detail: "the server does not report " + n.setting})
		case slices.Contains(n.weak, setting):
			found = append(found, lock.Weakness{Name: n.weakness, Detail: fmt.Sprintf("%s is %s: %s", n.setting, setting, n.advice)})
		}
	}
	return slices.Concat(found, table, exposed), nil
}

// checkTable runs the queries in tableChecks and returns the problems that they find. If a
// PostgreSQL-compatible server does not support a query, its result is reported as unknown.
// Any failure of the first query is an error, because it may mean that the table is missing.
func (s *Store) checkTable(ctx context.Context, c *pgx.Conn) (found []lock.Weakness, err error) {
	for i, a := range tableChecks {
		var weak bool
		err := c.QueryRow(ctx, a.statement, s.sql.claims).Scan(&weak)
		switch {
		case i > 0 && isUnsupported(err):
			found = append(found, lock.Weakness{Name: a.weakness, Unknown: true, Detail: "the server does not support the check for " + a.weakness})
		case err != nil:
			return nil, err
		case weak:
			found = append(found, lock.Weakness{Name: a.weakness, Detail: fmt.Sprintf(a.detail, s.sql.claims)})
		}
	}
	return found, nil
}

// Now returns the server's time, for diagnosing clock skew. The claim protocol does not use
// it.
func (s *Store) Now(ctx context.Context) (time.Time, error) {
	var now int64
	err := s.read(ctx, "get server time", func(c *pgx.Conn) error {
		return c.QueryRow(ctx, `SELECT `+micros("clock_timestamp()")).Scan(&now)
	})
	if err != nil {
		return time.Time{}, err
	}
	return time.UnixMicro(now), nil
}
