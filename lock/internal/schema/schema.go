// Package schema brings the tables of a store up to date.
package schema

import (
	"context"
	"embed"
	"fmt"

	"oncegate/lock"
)

// A Database has a schema with a number.
type Database interface {
	// Version returns the number of the last migration that was made. 0: none was,
	// or somebody has dropped what it made.
	Version(ctx context.Context) (int, error)
	// Apply makes migration n, and marks it as made. Of several processes that come
	// to it at once one makes it.
	Apply(ctx context.Context, n int, script string) error
}

// First is the number of the initial migration, which creates the claims table.
const First = 1

// Migrate makes the migrations up to the newest, which lie in migrations/, in their
// order. A schema of a newer release is left as it is. Where allowed is false and one
// is missing the error says so, and is an ErrUnfit.
func Migrate(ctx context.Context, d Database, scripts embed.FS, newest int, allowed bool) error {
	version, err := d.Version(ctx)
	if err != nil || version >= newest {
		return err
	}
	if !allowed {
		return fmt.Errorf("the tables are at %d and must be at %d: run `oncegate migrate`: %w", version, newest, lock.ErrUnfit)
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
