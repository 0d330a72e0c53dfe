package mysqllock

import (
	"context"
	"database/sql"
	"embed"
	"errors"
	"fmt"

	"oncegate/lock/internal/schema"
)

// A migration only ever adds, so that the release before it goes on working on
// the new tables. It is one statement, which the server makes whole or not at
// all, and which does nothing where another replica came first.
//
//go:embed migrations/*.sql
var migrations embed.FS

// newest is the number of the newest migration.
const newest = 1

// Migrate brings the tables up to date, whatever Options say. It needs the
// CREATE privilege; Store's other methods need no more than SELECT, INSERT,
// UPDATE and DELETE.
func (s *Store) Migrate(ctx context.Context) error {
	done, err := s.calls.Begin()
	if err != nil {
		return err
	}
	defer done()
	return s.migrate(ctx, true)
}

func (s *Store) migrate(ctx context.Context, allowed bool) error {
	return s.calls.Twice(ctx, "migrate", s.once(func() error {
		return schema.Migrate(ctx, tables{s.db}, migrations, newest, allowed)
	}))
}

// The tables are a schema.Database.
type tables struct{ db *sql.DB }

// Version implements schema.Database.
func (t tables) Version(ctx context.Context) (version int, err error) {
	err = t.db.QueryRowContext(ctx, "SELECT coalesce(max(version), 0) FROM oncegate_migrations").Scan(&version)
	if gone(err) {
		return 0, nil
	}
	if err != nil || version == 0 {
		return 0, err
	}
	var one int
	err = t.db.QueryRowContext(ctx, "SELECT 1 FROM oncegate_claims LIMIT 1").Scan(&one)
	switch {
	case errors.Is(err, sql.ErrNoRows):
		err = nil
	case gone(err):
		version, err = 0, nil // somebody has dropped it
	}
	return version, err
}

// Apply implements schema.Database.
func (t tables) Apply(ctx context.Context, n int, script string) error {
	for _, statement := range []string{
		`CREATE TABLE IF NOT EXISTS oncegate_migrations (
			version INT PRIMARY KEY, made_at TIMESTAMP NOT NULL DEFAULT CURRENT_TIMESTAMP) ENGINE=InnoDB`,
		script,
		fmt.Sprintf("INSERT IGNORE INTO oncegate_migrations (version) VALUES (%d)", n),
	} {
		if _, err := t.db.ExecContext(ctx, statement); err != nil {
			return err
		}
	}
	return nil
}
