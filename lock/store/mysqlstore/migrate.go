package mysqlstore

import (
	"context"
	"database/sql"
	"embed"
	"errors"
	"fmt"

	"oncegate/lock/store/internal/sqlstore"
)

// Migrations must be additive, so that the previous release still works with the new schema.
// Each must be one atomic statement that does nothing if another replica has already run it.
//
//go:embed migrations/*.sql
var migrations embed.FS

const schemaVersion = 1

// Migrate creates or updates the tables, even if Options.NoMigrate is set. It needs the
// CREATE privilege. The other methods need only SELECT, INSERT, UPDATE and DELETE.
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
		return sqlstore.Migrate(ctx, tables{s.db}, migrations, schemaVersion, allowed)
	}))
}

// tables implements sqlstore.Database.
type tables struct{ db *sql.DB }

// Version implements sqlstore.Database.
func (t tables) Version(ctx context.Context) (version int, err error) {
	err = t.db.QueryRowContext(ctx, "SELECT coalesce(max(version), 0) FROM oncegate_migrations").Scan(&version)
	if isMissingTable(err) {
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
	case isMissingTable(err):
		version, err = 0, nil // the claims table was dropped
	}
	return version, err
}

// Apply implements sqlstore.Database.
func (t tables) Apply(ctx context.Context, n int, script string) error {
	for _, statement := range []string{
		`CREATE TABLE IF NOT EXISTS oncegate_migrations (
			version INT PRIMARY KEY, applied_at TIMESTAMP NOT NULL DEFAULT CURRENT_TIMESTAMP) ENGINE=InnoDB`,
		script,
		fmt.Sprintf("INSERT IGNORE INTO oncegate_migrations (version) VALUES (%d)", n),
	} {
		if _, err := t.db.ExecContext(ctx, statement); err != nil {
			return err
		}
	}
	return nil
}
