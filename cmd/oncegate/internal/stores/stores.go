// Package stores opens the claim store and the delivery log that a configuration names.
// The server and the commands both use it. The kinds of store are listed in
// [config.StoreDrivers].
package stores

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"oncegate/config"
	"oncegate/internal/sqliteconn"
	"oncegate/lock"
	"oncegate/lock/store/encryption"
	"oncegate/telemetry/deliverylog/sqllog"
)

// A Backend is a claim store that can check its settings and migrate its schema.
type Backend interface {
	lock.Store
	lock.Catalog
	lock.Checker
	// Migrate creates or upgrades the store's tables.
	Migrate(ctx context.Context) error
}

// New returns the store for s without connecting. largest is the size, in bytes, of the
// largest event that will be stored.
func New(s config.Store, largest int64) (Backend, error) { return drivers[s.Kind].open(s, largest) }

// Open returns the configured store, wrapped with encryption if keys are configured.
func Open(c *config.Config) (Backend, error) {
	ring, err := Keyring(c)
	if err != nil {
		return nil, err
	}
	b, err := New(c.Store, c.MaxStoredBytes())
	if err != nil || ring == nil {
		return b, err
	}
	return encryption.Wrap(b, ring), nil
}

// Keyring returns the configured encryption keys, or nil if there are none.
func Keyring(c *config.Config) (*encryption.Keyring, error) {
	if len(c.EncryptionKeys) == 0 {
		return nil, nil
	}
	keys := make([]encryption.Key, len(c.EncryptionKeys))
	for i, k := range c.EncryptionKeys {
		keys[i] = encryption.Key{ID: k.ID, Secret: k.Key}
	}
	return encryption.NewKeyring(keys)
}

// checkSQLiteFile returns an error with advice if the database file is missing or
// inaccessible.
func checkSQLiteFile(path string) error {
	_, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%w; oncegate serve creates this file in state_dir when it first starts", err)
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("%w; run this as root or as oncegate's user, or query the running oncegate with --admin http://127.0.0.1:9181", err)
	}
	return err
}

// Backup writes a consistent copy of the SQLite store at path into the empty file to. Other processes
// may use the store meanwhile.
func Backup(ctx context.Context, path, to string) error {
	if err := checkSQLiteFile(path); err != nil {
		return err
	}
	to, err := filepath.Abs(to) // SQLite reads a name that starts with "file:" as a URI
	if err != nil {
		return err
	}
	db, err := sqliteconn.OpenReadOnly(path)
	if err != nil {
		return err
	}
	_, err = db.ExecContext(ctx, "VACUUM INTO ?", to)
	return errors.Join(err, db.Close())
}

// WithExisting opens the configured store, calls do, and closes the store. It never creates
// or migrates tables, because a different version of oncegate may be using them.
func WithExisting(ctx context.Context, c *config.Config, do func(context.Context, Backend) error) (err error) {
	if c.Store.IsFile() {
		if err := checkSQLiteFile(c.Store.Path); err != nil {
			return fmt.Errorf("%w: %w", lock.ErrUnavailable, err)
		}
	}
	noMigrate := *c
	noMigrate.Store.Migrate = "never"
	store, err := Open(&noMigrate)
	if err != nil {
		return err
	}
	defer func() {
		if closeErr := store.Close(); err == nil {
			err = closeErr
		}
	}()
	return do(ctx, store)
}

// OpenDeliveryLog opens the delivery log. It returns nil if the log is disabled.
func OpenDeliveryLog(c *config.Config) (*sqllog.Store, error) {
	if c.DeliveryLogRetention == 0 {
		return nil, nil
	}
	ring, err := Keyring(c)
	if err != nil {
		return nil, err
	}
	return drivers[c.Store.Kind].openLog(c, sqllog.Options{NoMigrate: c.Store.Migrate == "never", Keyring: ring})
}

// OpenExistingDeliveryLog is like OpenDeliveryLog, but never creates files or tables. It
// returns nil if a SQLite log has not been created yet.
func OpenExistingDeliveryLog(ctx context.Context, c *config.Config) (*sqllog.Store, error) {
	noMigrate := *c
	noMigrate.Store.Migrate = "never"
	store, err := OpenDeliveryLog(&noMigrate)
	if store == nil || err != nil {
		return nil, err
	}
	if store.Uninitialized(ctx) {
		return nil, store.Close()
	}
	return store, nil
}
