package recovery

import (
	"database/sql"
	"fmt"
	"strings"
	"testing"

	"oncegate/e2e/faults"
	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// A crashFixture is a shop that follows docs/guides/failures.md, oncegate in
// front of it, and a connection between them that can lose requests or responses.
type crashFixture struct {
	shop *harness.Shop
	wire *faults.Wire
	gate *harness.Gate
}

// hooks maps each handler that records its events to its URL path.
var hooks = map[string]string{"Laravel": "/hooks/paid", "a queued job": "/hooks/queued", "plain PDO": "/pdo.php"}

func newCrashWindow(t *testing.T, db harness.Database) *crashFixture {
	t.Helper()
	f := &crashFixture{shop: harness.NewShop(t, harness.ShopOptions{Database: db, Overlay: "testdata/crashwindow"})}
	f.wire = faults.NewWire(t, "127.0.0.1", f.shop.Addr, 1)
	routes := ""
	for name, path := range map[string]string{"paid": hooks["Laravel"], "queued": hooks["a queued job"], "pdo": hooks["plain PDO"]} {
		routes += fmt.Sprintf(`
  %s:
    path: %s
    provider: stripe
    secrets: %s
    on_unknown: retry
`, name, path, harness.Secret)
	}
	f.gate = binary.Serve(t, harness.Config{
		Upstream: "http://" + f.wire.Addr, Routes: routes, Top: "app_limit: 5s\n",
	})
	return f
}

func (f *crashFixture) deliver(t *testing.T, path string, e harness.Event) harness.Response {
	t.Helper()
	sender := harness.NewSender()
	defer sender.Close()
	return sender.Send(t.Context(), f.gate.URL+path, e.Delivery())
}

// effects counts the rows that the hook has written, after running any queued jobs.
func (f *crashFixture) effects(t *testing.T, hook string) int {
	t.Helper()
	if hook == "a queued job" {
		f.shop.Artisan(t, "queue:work", "--stop-when-empty")
		return f.shop.Enrolments(t)
	}
	return f.shop.Payments(t)
}

// TestCrashWindow loses one response and one request, so oncegate sends both events again. The
// app's table of events gives each exactly one effect.
func TestCrashWindow(t *testing.T) {
	for kind, newDatabase := range map[string]func(t *testing.T) harness.Database{
		"SQLite":     func(*testing.T) harness.Database { return harness.Database{} },
		"PostgreSQL": func(t *testing.T) harness.Database { return harness.OnPostgres(t, servers.Postgres(t)) },
		"MariaDB":    func(t *testing.T) harness.Database { return harness.OnMariaDB(t, servers.MariaDB(t)) },
	} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			f := newCrashWindow(t, newDatabase(t))
			n := 0
			for hook, path := range hooks {
				t.Run(hook, func(t *testing.T) {
					before, runs := f.effects(t, hook), f.shop.Entries(t)
					ran, neverRan := harness.NewEvent(n), harness.NewEvent(n+1)
					n += 2

					f.lose(t, faults.Mode{LoseResponse: 1}, path, ran)
					f.lose(t, faults.Mode{LoseRequest: 1}, path, neverRan)
					if hook == "a queued job" && kind == "SQLite" {
						deliverJobsTwice(t, f.shop)
					}
					for _, e := range []harness.Event{ran, neverRan} {
						testenv.Eventually(t, "the event to run again", func() bool { return f.deliver(t, path, e).OK() })
					}
					if got := f.shop.Entries(t) - runs; got != 3 {
						t.Errorf("the handler ran %d times, want 3", got)
					}
					if got := f.effects(t, hook) - before; got != 2 {
						t.Errorf("got %d effects, want 2", got)
					}
				})
			}
		})
	}
}

// lose delivers an event while the connection to the app has the given fault.
func (f *crashFixture) lose(t *testing.T, fault faults.Mode, path string, e harness.Event) {
	t.Helper()
	f.wire.Set(fault)
	defer f.wire.Set(faults.Mode{})
	if resp := f.deliver(t, path, e); resp.Status != 502 || resp.Result() != "unknown" {
		t.Fatalf("%+v: got %v, want 502 unknown", fault, resp)
	}
}

// deliverJobsTwice duplicates every row in the jobs table.
func deliverJobsTwice(t *testing.T, shop *harness.Shop) {
	t.Helper()
	db, err := sql.Open("sqlite", "file:"+strings.TrimPrefix(shop.DatabaseURL, "sqlite://")+"?_pragma=busy_timeout(10000)")
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	const columns = "queue, payload, attempts, reserved_at, available_at, created_at"
	if _, err := db.Exec("INSERT INTO jobs (" + columns + ") SELECT " + columns + " FROM jobs"); err != nil {
		t.Fatal(err)
	}
}
