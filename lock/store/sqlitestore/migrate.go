package sqlitestore

import (
	"context"
	"database/sql"
	"embed"
	"errors"
	"fmt"

	"oncegate/lock"
	"oncegate/lock/store/internal/sqlstore"
)

// Migrations must be additive, so that the previous release still works with the new schema.
//
//go:embed migrations/*.sql
var migrations embed.FS

const (
	schemaVersion = 1
	// applicationID is stored in SQLite's file header to identify an oncegate database. It
	// is "once" in ASCII.
	applicationID = 0x6f6e6365
)

// migrateTo brings the schema up to date in one transaction, so several processes can safely
// start at once.
func migrateTo(ctx context.Context, conn *sql.Conn, allowed bool) (err error) {
	version, err := file{conn}.Version(ctx)
	if err != nil {
		return wrapError("migrate", err)
	}
	if version >= schemaVersion || !allowed { // nothing is written
		if err := sqlstore.Migrate(ctx, file{conn}, migrations, schemaVersion, allowed); err != nil {
			return wrapError("migrate", err)
		}
		return nil
	}
	if _, err := conn.ExecContext(ctx, "BEGIN IMMEDIATE"); err != nil {
		return wrapError("migrate", err)
	}
	defer func() {
		if err != nil {
			_, rollback := conn.ExecContext(context.WithoutCancel(ctx), "ROLLBACK")
			err = errors.Join(err, rollback)
		}
	}()
	if err := sqlstore.Migrate(ctx, file{conn}, migrations, schemaVersion, true); err != nil {
		return wrapError("migrate", err)
	}
	if _, err := conn.ExecContext(ctx, "COMMIT"); err != nil {
		return wrapError("migrate", err)
	}
	return nil
}

// file implements sqlstore.Database.
type file struct{ conn *sql.Conn }

// Version implements sqlstore.Database. It fails if the file belongs to another program.
func (f file) Version(ctx context.Context) (version int, err error) {
	// Use one statement, so that we never see half of another process's migration.
	const header = `SELECT user_version, application_id, (SELECT count(*) FROM sqlite_schema),
		(SELECT count(*) FROM sqlite_schema WHERE name = 'claims')
	FROM pragma_user_version, pragma_application_id`
	var application, tables, claims int
	if err := f.conn.QueryRowContext(ctx, header).Scan(&version, &application, &tables, &claims); err != nil {
		return 0, err
	}
	if application == applicationID && claims == 0 {
		version = 0 // the claims table was dropped
	}
	empty := application == 0 && version == 0 && tables == 0
	if application != applicationID && !empty {
		return 0, fmt.Errorf("%w: the file is another program's database; use a separate file for oncegate", lock.ErrUnusable)
	}
	return version, nil
}

// Apply implements sqlstore.Database.
func (f file) Apply(ctx context.Context, n int, script string) error {
	mark := fmt.Sprintf("%s; PRAGMA application_id = %d; PRAGMA user_version = %d", script, applicationID, n)
	if _, err := f.conn.ExecContext(ctx, mark); err != nil {
		return fmt.Errorf("version %d: %w", n, err)
	}
	return nil
}
