package stores

import (
	"context"
	"errors"
	"time"

	"oncegate/config"
	"oncegate/internal/untrusted"
	"oncegate/lock"
	"oncegate/telemetry/deliverylog/sqllog"
)

// ErrNoLog means that there is no delivery log to copy.
var ErrNoLog = errors.New("the SQLite store has no delivery log")

// ErrLogOff means that the configuration disables the delivery log.
var ErrLogOff = errors.New("delivery_log_retention is 0")

// CopyDeliveryLog copies the delivery log of the SQLite store at path to the configured one, as
// [sqllog.Store.CopyFrom] does. It then removes the data of the events that the configured store
// has forgotten. It does nothing if it returns [ErrNoLog] or [ErrLogOff].
func CopyDeliveryLog(ctx context.Context, c *config.Config, path string, forgotten []lock.Key, progress func(done, total int)) (err error) {
	target, err := OpenDeliveryLog(c)
	if err != nil {
		return err
	}
	if target == nil {
		return ErrLogOff
	}
	defer func() { err = errors.Join(err, target.Close()) }()
	source, err := sqllog.ReadOnlySQLite(LogPath(path))
	if err != nil {
		return err
	}
	defer source.Close()
	if source.Uninitialized(ctx) {
		return ErrNoLog
	}
	if c.Store.Driver().LogPerReplica && c.Store.Migrate != "never" {
		// Root may run the copy, but the service must be able to use the file.
		if err := untrusted.CreateForOwner(replicaLogPath(c)); err != nil {
			return err
		}
	}
	if err := target.CopyFrom(ctx, source, c.Namespace, progress); err != nil {
		return err
	}
	for _, key := range forgotten {
		if err := target.Forget(ctx, key); err != nil {
			return err
		}
	}
	return target.Scrub(ctx)
}

// DiscardDeliveryLog deletes every entry of the configured namespace from the delivery log.
func DiscardDeliveryLog(ctx context.Context, c *config.Config) (err error) {
	log, err := OpenExistingDeliveryLog(ctx, c)
	if log == nil {
		return err
	}
	defer func() { err = errors.Join(err, log.Close()) }()
	if c.Store.Migrate != "never" {
		if err := log.Migrate(ctx); err != nil {
			return err
		}
	}
	const batch = 1000
	future := time.Now().AddDate(1, 0, 0)
	for {
		if deleted, err := log.Purge(ctx, c.Namespace, future, batch); deleted == 0 || err != nil {
			return err
		}
	}
}
