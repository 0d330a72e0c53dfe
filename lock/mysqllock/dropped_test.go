package mysqllock_test

import (
	"testing"

	"oncegate/lock/locktest"
	"oncegate/lock/mysqllock"
)

// C12: an app's migrate:fresh in a shared database, and less than that.
func TestTableDropped(t *testing.T) {
	server := servers.MariaDB(t)
	for name, statement := range map[string]string{
		"the claims": "DROP TABLE oncegate_claims",
		"all":        "DROP TABLE oncegate_claims, oncegate_migrations",
	} {
		t.Run("C12 "+name, func(t *testing.T) {
			database := server.Database(t)
			s := opened(t, mysqllock.Options{URL: server.URL(database)})
			locktest.Dropped(t, s, func() { exec(t, raw(t, server.DSN(database)), statement) })
		})
	}
}
