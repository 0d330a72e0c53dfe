package webhooks

import (
	"database/sql"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// databaseUsers has a setup function for each server. It returns URLs for an administrator
// and a restricted user, and a function that grants that user access to the tables.
var databaseUsers = map[string]func(*testing.T) (admin, restricted string, grant func()){
	"PostgreSQL": func(t *testing.T) (string, string, func()) {
		p := servers.Postgres(t)
		database := p.Database(t)
		p.Exec(t, database, "CREATE ROLE "+database+" LOGIN PASSWORD 'less'; CREATE SCHEMA once")
		t.Cleanup(func() { p.Exec(t, database, "DROP OWNED BY "+database+"; DROP ROLE "+database) })
		return p.URL(database), withUser(t, p.URL(database), database), func() {
			p.Exec(t, database, "GRANT USAGE ON SCHEMA once TO "+database+
				"; GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA once TO "+database)
		}
	},
	"MariaDB": func(t *testing.T) (string, string, func()) {
		m := servers.MariaDB(t)
		database := m.Database(t)
		return m.URL(database), withUser(t, m.URL(database), database), func() {
			db, err := sql.Open("mysql", m.DSN(database))
			if err != nil {
				t.Fatal(err)
			}
			defer db.Close()
			if _, err := db.Exec(fmt.Sprintf("GRANT SELECT, INSERT, UPDATE, DELETE ON %[1]s.* TO '%[1]s'@'%%' IDENTIFIED BY 'less'", database)); err != nil {
				t.Fatal(err)
			}
		}
	},
}

// After an administrator has run `oncegate store migrate`, oncegate must work with a
// database user that can only read and write rows.
func TestRestrictedDatabaseUser(t *testing.T) {
	for name, users := range databaseUsers {
		t.Run(name, func(t *testing.T) {
			admin, restricted, grant := users(t)
			schema := ""
			if name == "PostgreSQL" {
				schema = ", schema: once"
			}
			store := func(url string) string {
				return fmt.Sprintf("namespace: shop\nstore: {url: %q, migrate: never%s}\n", url, schema)
			}
			command := func(url, verb string, args ...string) string {
				file := filepath.Join(testenv.Dir(t), "oncegate.yaml")
				text := "version: 1\nstate_dir: " + filepath.Dir(file) + "\nupstream: http://127.0.0.1:1\n" + store(url) + "routes:" + harness.StripeRoute
				if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
				args = append(strings.Fields(verb), append(args, "--config", file)...)
				out, err := exec.Command(binary.Path(t), args...).CombinedOutput()
				if err != nil {
					t.Fatalf("oncegate %s: %v\n%s", verb, err, out)
				}
				return string(out)
			}
			command(admin, "store migrate")
			grant()

			app := harness.NewApp(t, testenv.Port(t), func(*harness.Request) harness.Reply { return harness.Reply{Body: []byte("done")} })
			gate := binary.Serve(t, harness.Config{Upstream: app.URL, Routes: harness.StripeRoute, Top: store(restricted)})
			sender := harness.NewSender()
			defer sender.Close()
			responses := make(firstResponses)
			work := harness.Deliveries(5, 4)
			responses.check(t, work, sender.SendAll(t.Context(), gate.URL+harness.WebhookPath, work, 8))
			if got := gate.Metric(t, "oncegate_deliveries_total", "route=stripe", "result=fresh"); got != 5 {
				t.Errorf("%v deliveries were fresh, want 5", got)
			}
			gate.Stop(t)
			if lost := gate.Log(`"level":"ERROR"`); len(lost) > 0 {
				t.Errorf("oncegate logged errors: %q", lost)
			}
			if shown := command(restricted, "events show", work[0].ID); !strings.Contains(shown, "fresh") {
				t.Errorf("events show does not include the delivery log:\n%s", shown)
			}
			if out := command(restricted, "events erase", work[0].ID, "--forget", "--reason", "asked to"); !strings.Contains(out, "now forgotten") {
				t.Errorf("unexpected output from events erase: %q", out)
			}
		})
	}
}

// withUser returns the URL with the given user and the password "less".
func withUser(t *testing.T, text, user string) string {
	t.Helper()
	u, err := url.Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	u.User = url.UserPassword(user, "less")
	return u.String()
}
