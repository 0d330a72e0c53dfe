package sqlitestore

import (
	"context"
	"errors"
	"path/filepath"

	"oncegate/internal/sqliteconn"
)

// Backup writes a consistent copy of the store at path to a new file that only its owner can access.
// Other processes may use the store meanwhile. After an error, the new file may be incomplete.
func Backup(ctx context.Context, path, to string) error {
	to, err := filepath.Abs(to) // SQLite reads a name that starts with "file:" as a URI
	if err != nil {
		return err
	}
	db, err := connectReadOnly(ctx, path)
	if err != nil {
		return err
	}
	if err = sqliteconn.CreateFile(to); err == nil {
		_, err = db.ExecContext(ctx, "VACUUM INTO ?", to)
	}
	return errors.Join(err, db.Close())
}
