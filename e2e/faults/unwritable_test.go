package faults_test

import (
	"database/sql"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"oncegate/e2e/faults"
	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// An unwritableStore starts a store and returns functions that disable and restore writes.
type unwritableStore func(*testing.T) (url string, disableWrites, restore func() error)

// While the store rejects writes, the inbox must return 503. It must then recover without a
// restart and without losing acknowledged events.
func TestInboxOnUnwritableStore(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]unwritableStore{
		"SQLite on a full disk": fullSQLite,
		"read-only PostgreSQL":  readOnlyPostgres,
		"read-only MariaDB":     readOnlyMariaDB,
		"read-only Redis":       readOnlyRedis,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testUnwritable(t, start)
		})
	}
}

func testUnwritable(t *testing.T, start unwritableStore) {
	url, disableWrites, restore := start(t)
	app := harness.NewApp(t, testenv.Port(t), func(*harness.Request) harness.Reply { return harness.Reply{} })
	gate := binary.Serve(t, harness.Config{
		Upstream: app.URL, Routes: harness.StripeRoute + "    mode: inbox\n    schedule: 1s\n    on_unknown: retry\n",
		Top: fmt.Sprintf("namespace: shop\nstore: {url: %q}\nlease: 3s\napp_limit: 0s\n", url),
	})
	sender, acknowledged := harness.NewSender(), 0
	defer sender.Close()
	send := func() harness.Response { // sends the first unacknowledged event
		resp := sender.Send(t.Context(), gate.URL+harness.WebhookPath, harness.NewEvent(acknowledged).Delivery())
		if resp.OK() {
			acknowledged++
		} else if resp.Status != http.StatusServiceUnavailable || resp.Header.Get("Retry-After") == "" {
			t.Fatalf("%v, want 2xx, or 503 with Retry-After", resp)
		}
		return resp
	}
	testenv.Eventually(t, "an event is acknowledged", func() bool { return send().OK() })

	if err := disableWrites(); err != nil {
		t.Fatal(err)
	}
	// Writes may still succeed for a while, because the SQLite file has free pages or the
	// server's read-only setting has not taken effect yet.
	testenv.Eventually(t, "an event is rejected", func() bool { return send().Result() == "unavailable" })
	if resp := sender.Send(t.Context(), gate.URL+"/other", harness.Delivery{}); !resp.OK() {
		t.Errorf("pass-through request failed: %v", resp)
	}

	if err := restore(); err != nil {
		t.Fatal(err)
	}
	testenv.Eventually(t, "the rejected event is acknowledged", func() bool { return send().OK() })
	for i := range acknowledged {
		id := harness.NewEvent(i).ID
		testenv.Eventually(t, "the app has received "+id, func() bool { return app.Hits(`"`+id+`"`) > 0 })
	}
}

func fullSQLite(t *testing.T) (url string, disableWrites, restore func() error) {
	dir, fill := faults.NewDisk(t)
	if fill == nil {
		t.SkipNow() // NewDisk logged the reason
	}
	var free func() error
	return "sqlite:" + dir + "/claims.db", func() (err error) { free, err = fill(); return err }, func() error { return free() }
}

func readOnlyPostgres(t *testing.T) (url string, disableWrites, restore func() error) {
	server := testenv.Postgres(t)
	set := func(value string) func() error {
		return func() error {
			server.Exec(t, "postgres", "ALTER SYSTEM SET default_transaction_read_only = "+value)
			server.Exec(t, "postgres", "SELECT pg_reload_conf()")
			return nil
		}
	}
	return server.URL("postgres"), set("on"), set("off")
}

func readOnlyMariaDB(t *testing.T) (url string, disableWrites, restore func() error) {
	server := testenv.MariaDB(t)
	database := server.Database(t)
	admin, err := sql.Open("mysql", server.DSN(""))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { admin.Close() })
	exec := func(statement string) func() error {
		return func() error { _, err := admin.Exec(statement); return err }
	}
	// Use an ordinary user, because read_only does not apply to administrators.
	if err := exec("GRANT ALL ON " + database + ".* TO shop IDENTIFIED BY 'shop'")(); err != nil {
		t.Fatal(err)
	}
	return strings.Replace(server.URL(database), "once:once@", "shop:shop@", 1), exec("SET GLOBAL read_only = ON"), exec("SET GLOBAL read_only = OFF")
}

func readOnlyRedis(t *testing.T) (url string, disableWrites, restore func() error) {
	server := testenv.Redis(t)
	admin := redis.NewClient(&redis.Options{Addr: server.Addr, ReadTimeout: -1})
	t.Cleanup(func() { admin.Close() })
	replicaOf := func(host, port string) func() error {
		return func() error { return admin.Do(t.Context(), "replicaof", host, port).Err() }
	}
	return server.URL, replicaOf("127.0.0.1", "1"), replicaOf("no", "one")
}
