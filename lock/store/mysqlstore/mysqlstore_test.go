//go:build integration

package mysqlstore_test

import (
	"database/sql"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"

	"oncegate/internal/testenv"
	"oncegate/lock/store/mysqlstore"
	"oncegate/lock/store/storetest"
)

var servers testenv.Set

func TestMain(m *testing.M) { os.Exit(servers.Run(m)) }

// unusualSettings are server defaults that an administrator might set for other programs.
var unusualSettings = []string{
	"--sql-mode=ANSI_QUOTES,PIPES_AS_CONCAT,NO_BACKSLASH_ESCAPES,PAD_CHAR_TO_FULL_LENGTH", "--transaction-isolation=SERIALIZABLE",
	"--character-set-server=latin1", "--collation-server=latin1_german1_ci", "--default-time-zone=+13:00", "--autocommit=0",
	"--completion-type=CHAIN", "--init-connect=SET sql_select_limit = 1, autocommit = 0", "--lower-case-table-names=1",
	"--innodb-lock-wait-timeout=1", "--innodb-rollback-on-timeout",
}

// The conformance suite must pass regardless of connection parameters and server defaults.
func TestStore(t *testing.T) {
	for parameters, server := range map[string]*testenv.MariaDBServer{
		"": servers.MariaDB(t),
		"?clientFoundRows=true&charset=gbk&loc=Asia%2FTokyo&parseTime=true&sql_mode=ANSI": testenv.MariaDB(t, unusualSettings...),
	} {
		t.Run("parameters "+parameters, func(t *testing.T) {
			database := server.Database(t)
			if err := openWithCleanup(t, mysqlstore.Options{URL: server.URL(database)}).Migrate(t.Context()); err != nil {
				t.Fatal(err)
			}
			storetest.Run(t, func(t testing.TB) storetest.Place {
				exec(t, raw(t, server.DSN(database)), "DELETE FROM oncegate_claims")
				return storetest.Place{
					Open: func(t testing.TB) storetest.Store {
						return open(t, mysqlstore.Options{URL: server.URL(database) + parameters})
					},
					Pass:    func(t testing.TB, d time.Duration) { advanceTime(t, raw(t, server.DSN(database)), d) },
					Stored:  func(t testing.TB) int { return stored(t, raw(t, server.DSN(database))) },
					Upgrade: func(t testing.TB) { upgrade(t, raw(t, server.DSN(database))) },
				}
			})
		})
	}
}

func upgrade(t testing.TB, db *sql.DB) {
	t.Helper()
	exec(t, db, "UPDATE oncegate_claims SET format = format + 1")
}

func open(t testing.TB, o mysqlstore.Options) *mysqlstore.Store {
	t.Helper()
	s, err := mysqlstore.Open(o)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// raw connects directly to a database, so that a test can run its own SQL.
func raw(t testing.TB, dsn string) *sql.DB {
	t.Helper()
	config, err := mysql.ParseDSN(dsn)
	if err != nil {
		t.Fatal(err)
	}
	if config.Params == nil {
		config.Params = map[string]string{}
	}
	config.Params["autocommit"] = "1"
	db, err := sql.Open("mysql", config.FormatDSN())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	return db
}

func exec(t testing.TB, db *sql.DB, statements ...string) {
	t.Helper()
	for _, statement := range statements {
		if _, err := db.Exec(statement); err != nil {
			t.Fatal(err)
		}
	}
}

func stored(t testing.TB, db *sql.DB) (n int) {
	t.Helper()
	if err := db.QueryRow("SELECT count(*) FROM oncegate_claims").Scan(&n); err != nil {
		t.Fatal(err)
	}
	return n
}

// advanceTime simulates the passing of d by moving all stored timestamps back.
func advanceTime(t testing.TB, db *sql.DB, d time.Duration) {
	t.Helper()
	var set []string
	for _, column := range []string{
		"lease_until", "runs_until", "due_at", "expires_at", "first_seen", "last_seen", "written_at",
	} {
		set = append(set, fmt.Sprintf("%s = %s - %d", column, column, d.Microseconds()))
	}
	exec(t, db, "UPDATE oncegate_claims SET "+strings.Join(set, ", "))
}
