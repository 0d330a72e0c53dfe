//go:build integration

package mysqlstore_test

import (
	"testing"

	"oncegate/lock/store/mysqlstore"
	"oncegate/lock/store/storetest"
)

// An app that shares the database may drop our tables, for example with Laravel's
// migrate:fresh.
func TestTableDropped(t *testing.T) {
	server := servers.MariaDB(t)
	for name, statement := range map[string]string{
		"claims table": "DROP TABLE oncegate_claims",
		"all tables":   "DROP TABLE oncegate_claims, oncegate_migrations",
	} {
		t.Run(name, func(t *testing.T) {
			database := server.Database(t)
			s := openWithCleanup(t, mysqlstore.Options{URL: server.URL(database)})
			storetest.Dropped(t, s, func() { exec(t, raw(t, server.DSN(database)), statement) })
		})
	}
}
