//go:build integration

package mysqlstore_test

import (
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"testing"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/store/mysqlstore"
	"oncegate/lock/store/storetest"
)

func openWithCleanup(t *testing.T, o mysqlstore.Options) *mysqlstore.Store {
	t.Helper()
	s := open(t, o)
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return s
}

// Apply must succeed when it deadlocks with another transaction (error 1213).
func TestDeadlock(t *testing.T) {
	server := servers.MariaDB(t)
	database := server.Database(t)
	s := openWithCleanup(t, mysqlstore.Options{URL: server.URL(database)})
	one, two := storetest.Begin("one"), storetest.Begin("two")
	storetest.MustApply(t, s, one, two)
	// The store locks rows in digest order. To cause a deadlock, the test's transaction
	// locks them in the opposite order.
	low, high := one, two
	if string(one.Next.Digest[:]) > string(two.Next.Digest[:]) {
		low, high = two, one
	}
	tx, err := raw(t, server.DSN(database)).Begin()
	if err != nil {
		t.Fatal(err)
	}
	hold := func(c lock.Change) error {
		_, err := tx.Exec("UPDATE oncegate_claims SET last_seen = 7 WHERE digest = ?", c.Next.Digest[:])
		return err
	}
	if err := hold(high); err != nil {
		t.Fatal(err)
	}
	batch := []lock.Change{storetest.Settle(one), storetest.Settle(two)}
	reported := applyAsync(t, s, batch)
	lockWait(t, raw(t, server.DSN(database)))
	held := hold(low) // completes the deadlock; the server aborts one transaction
	if held == nil {
		held = tx.Rollback()
	}
	if err := <-reported; err != nil {
		t.Fatalf("%v; the other session: %v", err, held)
	}
}

// Galera aborts a transaction each time another node writes one of its rows, so a busy key can
// cause many aborts in a row. The store must not report them as an outage.
func TestRepeatedConflictsAreNotAnOutage(t *testing.T) {
	server := servers.MariaDB(t)
	database := server.Database(t)
	admin := raw(t, server.DSN(database))
	s := openWithCleanup(t, mysqlstore.Options{URL: server.URL(database)})
	claim := storetest.Begin("e")
	storetest.MustApply(t, s, claim)

	// The triggers count in a session variable, because a rollback does not reset it.
	const abortFiftyTimes = `CREATE TRIGGER abort_%[1]s BEFORE %[1]s ON oncegate_claims FOR EACH ROW BEGIN
		SET @%[1]s_tries = COALESCE(@%[1]s_tries, 0) + 1;
		IF @%[1]s_tries <= 50 THEN
			SIGNAL SQLSTATE '40001' SET MYSQL_ERRNO = 1213;
		END IF;
	END`

	exec(t, admin, fmt.Sprintf(abortFiftyTimes, "UPDATE"))
	done := storetest.Settle(claim)
	storetest.MustApply(t, s, done)
	exec(t, admin, "DROP TRIGGER abort_UPDATE")

	advanceTime(t, admin, 2*done.Next.Retain)
	exec(t, admin, fmt.Sprintf(abortFiftyTimes, "DELETE"))
	purged, err := s.Purge(t.Context(), claim.Next.Namespace, 10)
	if err != nil || purged.Removed != 1 {
		t.Errorf("Purge = %+v, %v; want one record removed", purged, err)
	}
}

// Creating a claim blocks while another transaction has inserted the same key but not
// committed. Apply must then return the other transaction's record if that commits, or the
// new claim if it rolls back.
func TestConflict(t *testing.T) {
	server := servers.MariaDB(t)
	database := server.Database(t)
	s := openWithCleanup(t, mysqlstore.Options{URL: server.URL(database)})
	storetest.MustApply(t, s, storetest.Begin("model"))
	waiting := raw(t, server.DSN(database))
	for _, end := range []string{"COMMIT", "ROLLBACK"} {
		t.Run(end, func(t *testing.T) {
			c := storetest.Begin(end)
			tx, err := raw(t, server.DSN(database)).Begin()
			if err != nil {
				t.Fatal(err)
			}
			if _, err := tx.Exec(`INSERT INTO oncegate_claims
				SELECT namespace, scope, ?, first_seen, last_seen, written_at, lease_until, runs_until, expires_at, due_at,
					role, state, format, 'another version.', cause,
					key_text, tags, record, response_body, request
				FROM oncegate_claims LIMIT 1`, c.Next.Digest[:]); err != nil {
				t.Fatal(err)
			}
			reported := make(chan lock.Result)
			go func() {
				results, err := s.Apply(t.Context(), []lock.Change{c})
				if err != nil {
					results = []lock.Result{{Err: err}}
				}
				reported <- results[0]
			}()
			lockWait(t, waiting)
			finish := tx.Commit
			if end == "ROLLBACK" {
				finish = tx.Rollback
			}
			if err := finish(); err != nil {
				t.Fatal(err)
			}
			r := <-reported
			if r.Err != nil {
				t.Fatalf("Apply: %v", r.Err)
			}
			if !r.Current.Exists() {
				t.Fatal("Apply returned no record")
			}
			if got, want := r.Applied(c), end == "ROLLBACK"; got != want {
				t.Fatalf("Applied = %t, want %t", got, want)
			}
		})
	}
}

// kill ends a user's connections.
func kill(t *testing.T, admin *sql.DB, user string) {
	t.Helper()
	ids := connections(t, admin, user)
	if ids == nil {
		t.Fatalf("%s has no connection to kill", user)
	}
	for _, id := range ids {
		if _, err := admin.Exec("KILL " + id); err != nil {
			t.Log("the connection had already closed: ", err)
		}
	}
}

// connections returns the IDs of a user's connections. It does not read information_schema.processlist,
// because MySQL 9 cannot list a statement that contains binary values there.
func connections(t *testing.T, admin *sql.DB, user string) (ids []string) {
	t.Helper()
	rows, err := admin.Query("SHOW PROCESSLIST")
	if err != nil {
		t.Fatal(err)
	}
	defer rows.Close()
	columns, err := rows.Columns()
	if err != nil {
		t.Fatal(err)
	}
	var id, owner string
	fields := []any{&id, &owner}
	for range columns[len(fields):] { // MariaDB has more columns than MySQL
		fields = append(fields, new(any))
	}
	for rows.Next() {
		if err := rows.Scan(fields...); err != nil {
			t.Fatal(err)
		}
		if owner == user {
			ids = append(ids, id)
		}
	}
	if err := rows.Err(); err != nil {
		t.Fatal(err)
	}
	return ids
}

// lockWait returns once a transaction is waiting for a lock. It does not read innodb_trx, because
// MySQL cannot list a statement that contains binary values there.
func lockWait(t *testing.T, db *sql.DB) {
	t.Helper()
	testenv.Eventually(t, "a transaction waits for a lock", func() bool {
		var engine, name, status string
		if err := db.QueryRow("SHOW ENGINE INNODB STATUS").Scan(&engine, &name, &status); err != nil {
			t.Fatal(err)
		}
		return strings.Contains(status, "TRX HAS BEEN WAITING")
	})
}

// The store must recover from outages, including one at startup.
func TestOutage(t *testing.T) {
	server := testenv.MariaDB(t)
	database := server.Database(t)
	t.Cleanup(func() { // a later cleanup needs the server to drop the database
		if server.Pid() == 0 {
			server.Start(t)
		}
	})
	server.Stop(t)
	storetest.Outage(t, openWithCleanup(t, mysqlstore.Options{URL: server.URL(database)}), server)
}

// The store must replace connections that were killed or whose server became read-only.
func TestFailover(t *testing.T) {
	server := testenv.MariaDB(t)
	database := server.Database(t)
	admin := raw(t, server.DSN(database))
	user := database
	exec(t, admin, "CREATE USER "+user+" IDENTIFIED BY 'one'", "GRANT SELECT, INSERT, UPDATE, DELETE, CREATE, INDEX ON "+database+".* TO "+user)
	s := openWithCleanup(t, mysqlstore.Options{URL: strings.Replace(server.URL(database), "once:once@", user+":one@", 1)})
	storetest.MustApply(t, s, storetest.Begin("a"))

	t.Run("a server that has become read-only", func(t *testing.T) {
		exec(t, admin, "SET GLOBAL read_only = ON")
		if _, err := s.Apply(t.Context(), []lock.Change{storetest.Begin("b")}); !errors.Is(err, lock.ErrUnavailable) {
			t.Errorf("a read-only server: %v", err)
		}
		exec(t, admin, "SET GLOBAL read_only = OFF")
		storetest.MustApply(t, s, storetest.Begin("b"))
	})
	t.Run("connections killed by the server", func(t *testing.T) {
		kill(t, admin, user)
		storetest.MustApply(t, s, storetest.Begin("c"))
		if _, err := s.Read(t.Context(), []lock.Key{{}}); err != nil {
			t.Error(err)
		}
	})
}

func TestStoreIsUnavailableWhilePasswordIsRejected(t *testing.T) {
	server := testenv.MariaDB(t)
	database := server.Database(t)
	admin := raw(t, server.DSN(database))
	exec(t, admin, "CREATE USER 'shop'@'%' IDENTIFIED BY 'p@ss/1'", "GRANT ALL ON "+database+".* TO 'shop'@'%'")
	s := openWithCleanup(t, mysqlstore.Options{
		URL: strings.Replace(server.URL(database), "once:once@", "shop:p%40ss%2F1@", 1),
	})
	storetest.MustApply(t, s, storetest.Begin("a"))
	exec(t, admin, "ALTER USER 'shop'@'%' IDENTIFIED BY 'zwei'")
	kill(t, admin, "shop")
	_, err := s.Apply(t.Context(), []lock.Change{storetest.Begin("b")})
	if !errors.Is(err, lock.ErrUnavailable) {
		t.Fatalf("Apply with the old password = %v, want ErrUnavailable", err)
	}
	if strings.Contains(err.Error(), "p@ss") || strings.Contains(err.Error(), "p%40ss") {
		t.Fatalf("the error contains the password: %v", err)
	}
	exec(t, admin, "ALTER USER 'shop'@'%' IDENTIFIED BY 'p@ss/1'")
	storetest.MustApply(t, s, storetest.Begin("b"))
}

func TestCheck(t *testing.T) {
	server := testenv.MariaDB(t)
	database := server.Database(t)
	s := openWithCleanup(t, mysqlstore.Options{URL: server.URL(database)})
	names := func() string {
		t.Helper()
		found, err := s.Check(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		var all []string
		for _, w := range found {
			all = append(all, w.Name)
		}
		return strings.Join(all, " ")
	}
	if got := names(); got != "" {
		t.Errorf("Check reported %s for a correctly configured server", got)
	}
	admin := raw(t, server.DSN(database))
	exec(t, admin, "SET GLOBAL innodb_flush_log_at_trx_commit = 2")
	exec(t, admin, "SET GLOBAL read_only = ON")
	exec(t, admin, "ALTER TABLE oncegate_claims ENGINE=MyISAM")
	if got := names(); got != "flush read_only engine" {
		t.Errorf("Check reported %q, want flush, read_only and engine", got)
	}
}

func TestLostReplies(t *testing.T) {
	server := servers.MariaDB(t)
	proxy := storetest.NewProxy(t, server.Addr)
	url := strings.Replace(server.URL(server.Database(t)), server.Addr, proxy.Addr, 1)
	storetest.LostReplies(t, openWithCleanup(t, mysqlstore.Options{URL: url}), proxy)
}

func TestReadsDoNotStarveWrites(t *testing.T) {
	server := servers.MariaDB(t)
	for _, pool := range []int{2, 8} {
		proxy := storetest.NewProxy(t, server.Addr)
		url := strings.Replace(server.URL(server.Database(t)), server.Addr, proxy.Addr, 1)
		storetest.ReadsDoNotStarveWrites(t, openWithCleanup(t, mysqlstore.Options{URL: url, Pool: pool}), proxy, pool-max(1, pool/4))
	}
}

// applyAsync applies a batch in the background. The channel receives nil if every change was
// applied.
func applyAsync(t *testing.T, s lock.Store, batch []lock.Change) <-chan error {
	reported := make(chan error, 1)
	go func() {
		results, err := s.Apply(t.Context(), batch)
		for i := range results {
			if !results[i].Applied(batch[i]) {
				err = errors.Join(err, results[i].Err, errors.New("not applied"))
			}
		}
		reported <- err
	}()
	return reported
}

func TestCallsShareAConnectionIfTheServerIsFull(t *testing.T) {
	server := servers.MariaDB(t)
	database := server.Database(t)
	user := database
	exec(t, raw(t, server.DSN(database)), "CREATE USER "+user+" IDENTIFIED BY 'one' WITH MAX_USER_CONNECTIONS 1", "GRANT ALL ON "+database+".* TO "+user)
	o := mysqlstore.Options{URL: strings.Replace(server.URL(database), "once:once@", user+":one@", 1)}
	storetest.FullServer(t, openWithCleanup(t, o), openWithCleanup(t, o))
}
