package stores

import (
	"path/filepath"
	"strings"

	"oncegate/config"
	"oncegate/lock/store/mysqlstore"
	"oncegate/lock/store/pgstore"
	"oncegate/lock/store/redisstore"
	"oncegate/lock/store/sqlitestore"
	"oncegate/telemetry/deliverylog/sqllog"
)

// A driver opens one kind of store and its delivery log, without connecting.
type driver struct {
	open    func(s config.Store, largest int64) (Backend, error)
	openLog func(c *config.Config, o sqllog.Options) (*sqllog.Store, error)
}

// drivers has an entry for each kind in [config.StoreDrivers].
var drivers = map[string]driver{
	"sqlite": {
		open: func(s config.Store, _ int64) (Backend, error) {
			return sqlitestore.Open(s.Path, sqlitestore.Options{Readers: s.Pool, NoMigrate: s.Migrate == "never", CreateFolder: true}), nil
		},
		// The log is a separate file, so that writing a claim never waits for a log write.
		openLog: func(c *config.Config, o sqllog.Options) (*sqllog.Store, error) {
			return openLogFile(LogPath(c.Store.Path), 4<<30, o)
		},
	},
	"postgres": {
		open: func(s config.Store, _ int64) (Backend, error) {
			return pgstore.Open(pgstore.Options{URL: s.URL, Schema: s.Schema, Pool: s.Pool, NoMigrate: s.Migrate == "never"})
		},
		openLog: func(c *config.Config, o sqllog.Options) (*sqllog.Store, error) {
			return sqllog.Postgres(c.Store.URL, c.Store.Schema, o)
		},
	},
	"mysql": {
		open: func(s config.Store, largest int64) (Backend, error) {
			return mysqlstore.Open(mysqlstore.Options{URL: s.URL, Pool: s.Pool, NoMigrate: s.Migrate == "never", MaxRecordSize: largest})
		},
		openLog: func(c *config.Config, o sqllog.Options) (*sqllog.Store, error) {
			connector, err := mysqlstore.Connector(mysqlstore.Options{URL: c.Store.URL})
			if err != nil {
				return nil, err
			}
			return sqllog.MySQL(connector, o), nil
		},
	},
	"redis": {
		open: func(s config.Store, largest int64) (Backend, error) {
			return redisstore.Open(redisstore.Options{URL: s.URL, Pool: s.Pool, Replicas: s.Replicas, MaxRecordSize: largest})
		},
		// In Redis the log would use too much memory, so it is a file in the state folder. That
		// folder is often small. Filling it would leave no space for the journal, and
		// Kubernetes would evict the pod.
		openLog: func(c *config.Config, o sqllog.Options) (*sqllog.Store, error) {
			return openLogFile(replicaLogPath(c), 512<<20, o)
		},
	},
}

// LogPath returns the file that contains the delivery log of the SQLite store at path.
func LogPath(path string) string { return strings.TrimSuffix(path, ".db") + "-deliveries.db" }

func replicaLogPath(c *config.Config) string { return filepath.Join(c.StateDir, "deliveries.db") }

// openLogFile returns a delivery log in a SQLite file of at most maxSize bytes.
func openLogFile(path string, maxSize int64, o sqllog.Options) (*sqllog.Store, error) {
	o.MaxSize = maxSize
	o.MinFreeDisk = 64 << 20
	return sqllog.SQLite(path, o)
}
