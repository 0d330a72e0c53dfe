package pgstore

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"oncegate/internal/sleep"
	"oncegate/lock"
	"oncegate/lock/store/internal/sqlstore"
)

// Migrations must be additive, so that the previous release still works with the new schema.
//
//go:embed migrations/*.sql
var migrations embed.FS

const schemaVersion = 1

// Migrate creates or updates the tables, even if Options.NoMigrate is set. It needs
// permission to create tables, and to create the schema if that is missing. The other
// methods need only SELECT, INSERT, UPDATE and DELETE.
func (s *Store) Migrate(ctx context.Context) error {
	done, err := s.calls.Begin()
	if err != nil {
		return err
	}
	defer done()
	return s.migrate(ctx, true)
}

// migrate brings the schema up to date. Several processes may call it at once: they conflict
// on a row in the migrations table, and the losers retry.
func (s *Store) migrate(ctx context.Context, allowed bool) error {
	for try := 0; ; try++ {
		err := s.calls.Twice(ctx, "migrate", s.once(ctx, func(c *pgx.Conn) error {
			err := sqlstore.Migrate(ctx, &tables{s, c}, migrations, schemaVersion, allowed)
			if !allowed && errors.Is(err, lock.ErrUnusable) && s.lacksCreate(ctx, c) {
				return fmt.Errorf("permission denied to create tables as this user, and %w", err)
			}
			return err
		}))
		if err == nil || !isConflict(err) || try == 100 {
			return err
		}
		if !sleep.For(ctx, time.Duration(try)*time.Millisecond) {
			return wrapError("migrate", ctx.Err())
		}
	}
}

// lacksCreate reports whether the user is known to lack the privilege to create the tables or their
// schema. Since PostgreSQL 15, a new user has no such privilege in the schema public.
func (s *Store) lacksCreate(ctx context.Context, c *pgx.Conn) bool {
	var granted bool
	err := c.QueryRow(ctx, `SELECT coalesce(
		(SELECT has_schema_privilege(oid, 'CREATE') FROM pg_namespace WHERE nspname = coalesce(nullif($1::text, ''), current_schema())),
		$1::text <> '' AND has_database_privilege(current_database(), 'CREATE'))`, s.options.Schema).Scan(&granted)
	return err == nil && !granted
}

// tables implements sqlstore.Database.
type tables struct {
	s *Store
	c *pgx.Conn
}

// Version implements sqlstore.Database.
func (t *tables) Version(ctx context.Context) (version int, err error) {
	err = t.c.QueryRow(ctx, "SELECT coalesce(max(version), 0) FROM "+t.s.sql.migrations).Scan(&version)
	if isMissingTable(err) {
		return 0, nil
	}
	if err != nil || version == 0 {
		return 0, err
	}
	exists, err := t.s.claimsTableExists(ctx, t.c)
	if !exists {
		version = 0 // the claims table was dropped
	}
	return version, err
}

// Apply implements sqlstore.Database.
func (t *tables) Apply(ctx context.Context, n int, script string) error {
	if n == sqlstore.FirstMigration {
		if err := t.s.createMigrationsTable(ctx, t.c); err != nil {
			return err
		}
	}
	// A multi-statement query runs as one transaction. If processes race, the INSERT
	// succeeds in only one of them.
	text := fmt.Sprintf("DELETE FROM %[1]s WHERE version >= %[2]d;\nINSERT INTO %[1]s (version) VALUES (%[2]d);\n%[3]s", t.s.sql.migrations, n,
		strings.ReplaceAll(script, ":claims", t.s.sql.claims))
	_, err := t.c.PgConn().Exec(ctx, text).ReadAll()
	return err
}

// createMigrationsTable creates the migrations table and its schema. It first checks whether
// the schema exists, because even CREATE SCHEMA IF NOT EXISTS requires the CREATE privilege.
func (s *Store) createMigrationsTable(ctx context.Context, c *pgx.Conn) error {
	if s.options.Schema != "" {
		var exists bool
		err := c.QueryRow(ctx, "SELECT EXISTS (SELECT FROM pg_namespace WHERE nspname = $1)", s.options.Schema).Scan(&exists)
		if err != nil {
			return err
		}
		if !exists {
			if _, err := c.Exec(ctx, "CREATE SCHEMA IF NOT EXISTS "+s.sql.schema); err != nil {
				return err
			}
		}
	}
	_, err := c.Exec(ctx, "CREATE TABLE IF NOT EXISTS "+s.sql.migrations+
		" (version integer PRIMARY KEY, applied_at timestamptz NOT NULL DEFAULT now())")
	return err
}

// claimsTableExists reports whether the claims table exists. If the server does not support
// the lookup, claimsTableExists returns true.
func (s *Store) claimsTableExists(ctx context.Context, c *pgx.Conn) (exists bool, err error) {
	err = c.QueryRow(ctx, "SELECT to_regclass($1) IS NOT NULL", s.sql.claims).Scan(&exists)
	if isUnsupported(err) {
		return true, nil
	}
	return exists, err
}
