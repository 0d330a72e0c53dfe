package sqlstore

import (
	"context"
	"embed"
	"fmt"

	"oncegate/lock"
)

// A Database has a versioned schema.
type Database interface {
	// Version returns the number of the last applied migration, or 0 if the tables do not
	// exist.
	Version(ctx context.Context) (int, error)
	// Apply runs migration n and records it. If several processes call it concurrently, only
	// one runs the script.
	Apply(ctx context.Context, n int, script string) error
}

// FirstMigration is the number of the initial migration, which creates the claims table.
const FirstMigration = 1

// Migrate applies the missing scripts migrations/N.sql in order, up to newest. It does not
// change a newer schema. If a migration is needed and allowed is false, the error wraps
// lock.ErrUnusable.
func Migrate(ctx context.Context, d Database, scripts embed.FS, newest int, allowed bool) error {
	version, err := d.Version(ctx)
	if err != nil || version >= newest {
		return err
	}
	if !allowed {
		return fmt.Errorf("the schema is at version %d but must be at %d; run `oncegate store migrate`: %w", version, newest, lock.ErrUnusable)
	}
	for n := version + 1; n <= newest; n++ {
		script, err := scripts.ReadFile(fmt.Sprintf("migrations/%d.sql", n))
		if err != nil {
			return err
		}
		if err := d.Apply(ctx, n, string(script)); err != nil {
			return err
		}
	}
	return nil
}
