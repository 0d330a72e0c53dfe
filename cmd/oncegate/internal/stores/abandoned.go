package stores

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"

	"oncegate/config"
	"oncegate/config/configfile"
	"oncegate/lock"
	"oncegate/lock/store/continuity"
	"oncegate/lock/store/sqlitestore"
	"oncegate/telemetry/fleet"
)

// OpenSource opens an existing SQLite store for reading only.
func OpenSource(path string) (Backend, error) {
	if _, err := os.Stat(path); err != nil {
		return nil, err
	}
	return sqlitestore.Open(path, sqlitestore.Options{ReadOnly: true}), nil
}

// IsStore reports whether the file at path is the store that c names.
func IsStore(c *config.Config, path string) bool {
	configured, err := os.Stat(c.Store.Path)
	other, otherErr := os.Stat(path)
	return err == nil && otherErr == nil && os.SameFile(configured, other)
}

// UsedNamespace returns the namespace in which a SQLite store has claims, or "". It tries the
// configured one, and then the one that SQLite has if none is configured.
func UsedNamespace(ctx context.Context, c *config.Config, source Backend) (string, error) {
	for _, namespace := range slices.Compact([]string{c.Namespace, configfile.DefaultNamespace}) {
		if used, err := continuity.HasEvents(ctx, source, namespace); used || err != nil {
			return namespace, err
		}
	}
	return "", nil
}

// FindAbandoned returns nil unless state_dir contains the default SQLite store, that store has
// claims, and c names another store to which they were not copied. current is that other store.
// It is read only if the SQLite store has claims.
func FindAbandoned(ctx context.Context, c *config.Config, current continuity.Store) (*fleet.AbandonedStore, error) {
	path := configfile.DefaultStorePath(c.StateDir)
	old, err := OpenSource(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer old.Close()
	if IsStore(c, path) {
		return nil, nil
	}
	namespace, err := UsedNamespace(ctx, c, old)
	if namespace == "" || err != nil {
		return nil, err
	}
	// A new store is unusable until its tables are created.
	known, err := continuity.Succeeds(ctx, current, old, namespace)
	if known || err != nil && !errors.Is(err, lock.ErrUnusable) {
		return nil, err
	}
	first := "Stop oncegate"
	if namespace != c.Namespace {
		first += ", set `namespace: " + namespace + "`,"
	}
	return &fleet.AbandonedStore{
		Reason:   "The store has changed, and the events in " + path + " were not copied, so they can run again and the unfinished ones are hidden.",
		NextStep: fmt.Sprintf("%s and run `%s`. If you do not need those events, move that file away.", first, copyCommand(c)),
	}, nil
}

// copyCommand returns the command that copies the default SQLite store to the one that c names.
func copyCommand(c *config.Config) string {
	if c.Site != "" {
		return "oncegate store copy --site " + c.Site
	}
	return "oncegate store copy"
}
