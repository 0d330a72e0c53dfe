package sqlitelock

import (
	"context"
	"database/sql"
	"embed"
	"errors"
	"fmt"

	"oncegate/lock"
	"oncegate/lock/internal/schema"
)

// A migration only ever adds, so that the release before it goes on working on
// the new schema.
//
//go:embed migrations/*.sql
var migrations embed.FS

const (
	// newest is the number of the newest migration.
	newest = 1
	// applicationID marks a file as ours.
	applicationID = 0x6f6e6365
)

// migrateTo brings the schema up to date, in one transaction: of several
// processes that start at once one does it and the others find it done.
func migrateTo(ctx context.Context, conn *sql.Conn, allowed bool) (err error) {
	version, err := file{conn}.Version(ctx)
	if err != nil {
		return failed("migrate", err)
	}
	if version >= newest || !allowed { // nothing is written
		if err := schema.Migrate(ctx, file{conn}, migrations, newest, allowed); err != nil {
			return failed("migrate", err)
		}
		return nil
	}
	if _, err := conn.ExecContext(ctx, "BEGIN IMMEDIATE"); err != nil {
		return failed("migrate", err)
	}
	defer func() {
		if err != nil {
			_, rollback := conn.ExecContext(context.WithoutCancel(ctx), "ROLLBACK")
			err = errors.Join(err, rollback)
		}
	}()
	if err := schema.Migrate(ctx, file{conn}, migrations, newest, true); err != nil {
		return failed("migrate", err)
	}
	if _, err := conn.ExecContext(ctx, "COMMIT"); err != nil {
		return failed("migrate", err)
	}
	return nil
}

// The file is a schema.Database, by a connection.
type file struct{ conn *sql.Conn }

// Version implements schema.Database. A file that is not ours is an error.
func (f file) Version(ctx context.Context) (version int, err error) {
	// In one statement, so that what another process is making is seen as a whole
	// or not at all.
	const header = `SELECT user_version, application_id, (SELECT count(*) FROM sqlite_schema),
		(SELECT count(*) FROM sqlite_schema WHERE name = 'claims')
	FROM pragma_user_version, pragma_application_id`
	var application, tables, claims int
	if err := f.conn.QueryRowContext(ctx, header).Scan(&version, &application, &tables, &claims); err != nil {
		return 0, err
	}
	if application == applicationID && claims == 0 {
		version = 0 // somebody has dropped it
	}
	if application != applicationID && (application != 0 || version != 0 || tables != 0) {
		return 0, fmt.Errorf("%w: the file is another program's database: give oncegate a file of its own", lock.ErrUnfit)
	}
	return version, nil
}

// Apply implements schema.Database.
func (f file) Apply(ctx context.Context, n int, script string) error {
	mark := fmt.Sprintf("%s; PRAGMA application_id = %d; PRAGMA user_version = %d", script, applicationID, n)
	if _, err := f.conn.ExecContext(ctx, mark); err != nil {
		return fmt.Errorf("to %d: %w", n, err)
	}
	return nil
}
