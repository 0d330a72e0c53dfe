package stores

import (
	"context"
	"path/filepath"
	"strings"

	"oncegate/config"
	"oncegate/lock/mysqllock"
	"oncegate/telemetry/deliverylog/sqllog"
)

// redisEvidence bounds the file of evidence that stands beside Redis, in bytes. A
// replica's state folder is often small, and full it has no room for the journal:
// a Kubernetes pod is evicted for it.
const redisEvidence = 512 << 20

// sqliteEvidence bounds the file beside SQLite's, in bytes, and freeForClaims is
// what either leaves free of its disk.
const (
	sqliteEvidence = 4 << 30
	freeForClaims  = 64 << 20
)

// OpenDeliveryLog returns where the configuration's evidence is kept; nil where none
// is. A database keeps it beside the claims, in a table of its own; SQLite in a
// file of its own, so that no claim waits for it. Redis, whose memory is too dear
// for it, leaves it to a file in the state folder: what that replica has seen.
func OpenDeliveryLog(c *config.Config) (*sqllog.Store, error) {
	if c.EvidenceRetention == 0 {
		return nil, nil
	}
	ring, err := Keyring(c)
	if err != nil {
		return nil, err
	}
	o := sqllog.Options{NoMigrate: c.Store.Migrate == "never", Ring: ring}
	switch {
	case c.Store.Kind == "postgres":
		return sqllog.Postgres(c.Store.URL, c.Store.Schema, o)
	case c.Store.Kind == "mysql":
		connector, err := mysqllock.Connector(mysqllock.Options{URL: c.Store.URL})
		if err != nil {
			return nil, err
		}
		return sqllog.MySQL(connector, o), nil
	}
	o.Most, o.Reserve = sqliteEvidence, freeForClaims
	if c.Store.Kind == "redis" {
		o.Most = redisEvidence
	}
	return sqllog.SQLite(evidencePath(c), o)
}

// OpenExistingDeliveryLog is OpenDeliveryLog for a command that only looks, and makes nothing. Nil too
// where nothing was ever kept in SQLite, whose file is made a second after the first start.
func OpenExistingDeliveryLog(ctx context.Context, c *config.Config) (*sqllog.Store, error) {
	looking := *c
	looking.Store.Migrate = "never"
	store, err := OpenDeliveryLog(&looking)
	if store == nil || err != nil {
		return nil, err
	}
	if store.Unmade(ctx) {
		return nil, store.Close()
	}
	return store, nil
}

// evidencePath is the file of evidence; empty where it lies in a database.
func evidencePath(c *config.Config) string {
	switch c.Store.Kind {
	case "sqlite":
		return strings.TrimSuffix(c.Store.Path, ".db") + "-evidence.db"
	case "redis":
		return filepath.Join(c.StateDir, "evidence.db")
	}
	return ""
}
