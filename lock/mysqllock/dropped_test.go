package mysqllock_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"oncegate/lock"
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

// The marks of the migrations outlive the table, and say nothing of the one that is made anew.
func TestTableIsHalfMadeAgain(t *testing.T) {
	server := servers.MariaDB(t)
	database := server.Database(t)
	owner := opened(t, mysqllock.Options{URL: server.URL(database)})
	if err := owner.Migrate(t.Context()); err != nil {
		t.Fatal(err)
	}
	exec(t, raw(t, server.DSN(database)), "DROP TABLE oncegate_claims",
		fmt.Sprintf("CREATE USER '%s'@'%%' IDENTIFIED BY 'one'", database),
		fmt.Sprintf("GRANT SELECT, INSERT, UPDATE, DELETE, CREATE ON %[1]s.* TO '%[1]s'@'%%'", database))
	s := opened(t, mysqllock.Options{URL: strings.Replace(server.URL(database), "once:once@", database+":one@", 1)})
	for try := range 2 {
		if _, err := s.Apply(t.Context(), []lock.Change{locktest.Begin("e")}); !errors.Is(err, lock.ErrUnfit) {
			t.Errorf("try %d without the right to make an index: %v", try, err)
		}
	}
	if err := owner.Migrate(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Due(t.Context(), "shop", "stripe", 10); err != nil {
		t.Error(err)
	}
}
