package pglock

import (
	"context"
	"embed"
	"fmt"
	"strings"
	"time"

	"oncegate/lock/internal/schema"

	"github.com/jackc/pgx/v5"
)

// A migration only ever adds, so that the release before it goes on working on
// the new tables.
//
//go:embed migrations/*.sql
var migrations embed.FS

// newest is the number of the newest migration.
const newest = 1

// Migrate brings the tables up to date, whatever Options say. It needs the
// right to make tables, and the schema where that is missing; Store's other
// methods need no more than SELECT, INSERT, UPDATE and DELETE.
func (s *Store) Migrate(ctx context.Context) error {
	done, err := s.calls.Begin()
	if err != nil {
		return err
	}
	defer done()
	return s.migrate(ctx, true)
}

// migrate sees to it that the tables are there. Any number of processes may do
// so at once, without any lock but the rows of the table of migrations: who
// comes second to a step fails, and looks again.
func (s *Store) migrate(ctx context.Context, allowed bool) error {
	for try := 0; ; try++ {
		err := s.calls.Twice(ctx, "migrate", s.once(ctx, func(c *pgx.Conn) error {
			return schema.Migrate(ctx, &tables{s, c}, migrations, newest, allowed)
		}))
		if err == nil || !raced(err) || try == 100 {
			return err
		}
		select {
		case <-time.After(time.Duration(try) * time.Millisecond):
		case <-ctx.Done():
			return failed("migrate", ctx.Err())
		}
	}
}

// The tables are a schema.Database, by a connection.
type tables struct {
	s *Store
	c *pgx.Conn
}

// Version implements schema.Database.
func (t *tables) Version(ctx context.Context) (version int, err error) {
	err = t.c.QueryRow(ctx, "SELECT coalesce(max(version), 0) FROM "+t.s.sql.marks).Scan(&version)
	if gone(err) {
		return 0, nil
	}
	if err != nil || version == 0 {
		return 0, err
	}
	there, err := t.s.there(ctx, t.c)
	if !there {
		version = 0 // somebody has dropped it
	}
	return version, err
}

// Apply implements schema.Database.
func (t *tables) Apply(ctx context.Context, n int, script string) error {
	if n == schema.First {
		if err := t.s.makeMarks(ctx, t.c); err != nil {
			return err
		}
	}
	// Several statements without parameters are one transaction. Its
	// first one is refused to all but the first who come here.
	text := fmt.Sprintf("DELETE FROM %[1]s WHERE version >= %[2]d;\nINSERT INTO %[1]s (version) VALUES (%[2]d);\n%[3]s", t.s.sql.marks, n,
		strings.ReplaceAll(script, ":claims", t.s.sql.claims))
	_, err := t.c.PgConn().Exec(ctx, text).ReadAll()
	return err
}

// makeMarks makes the table of migrations, and the schema. It asks for nothing
// that is there, so that it needs no right to make it.
func (s *Store) makeMarks(ctx context.Context, c *pgx.Conn) error {
	if s.options.Schema != "" {
		var there bool
		err := c.QueryRow(ctx, "SELECT EXISTS (SELECT FROM pg_namespace WHERE nspname = $1)", s.options.Schema).Scan(&there)
		if err != nil {
			return err
		}
		if !there {
			if _, err := c.Exec(ctx, "CREATE SCHEMA IF NOT EXISTS "+s.sql.schema); err != nil {
				return err
			}
		}
	}
	_, err := c.Exec(ctx, "CREATE TABLE IF NOT EXISTS "+s.sql.marks+
		" (version integer PRIMARY KEY, made_at timestamptz NOT NULL DEFAULT now())")
	return err
}

// there reports whether the table of claims is. Who can't tell is taken to have it.
func (s *Store) there(ctx context.Context, c *pgx.Conn) (there bool, err error) {
	err = c.QueryRow(ctx, "SELECT to_regclass($1) IS NOT NULL", s.sql.claims).Scan(&there)
	if untold(err) {
		return true, nil
	}
	return there, err
}
