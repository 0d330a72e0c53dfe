//go:build integration

package main

import (
	"net/http"
	"strings"
	"testing"

	"oncegate/internal/testenv"
)

func init() {
	testStores["PostgreSQL"] = func(t *testing.T) string {
		server := servers.Postgres(t)
		return server.URL(server.Database(t))
	}
	testStores["MariaDB"] = func(t *testing.T) string {
		server := servers.MariaDB(t)
		return server.URL(server.Database(t))
	}
	testStores["Redis"] = func(t *testing.T) string { return testenv.Redis(t).URL }
}

func TestUnsafeStoreDoesNotStopPages(t *testing.T) {
	t.Parallel()
	server := testenv.Postgres(t, "fsync=off")
	app := newPodApp(t, http.StatusOK)
	f := keepServing(t, app.URL, "namespace: shop\nstore: "+server.URL(server.Database(t)), "")
	f.wantStatuses(t, map[string]int{"GET /page": 200, "POST /stripe/webhook": 503})
	const advice = "ONCEGATE_STORE_ACCEPT_RISKS=fsync"
	f.waitForLog(t, advice)
	f.awaitStatus(t, "(?s)stripe +failing.*"+advice)

	f.stop(t)
	f.env = []string{advice}
	f.start(t)
	f.wantStatuses(t, map[string]int{"POST /stripe/webhook": 200})
}

// These scripts need Redis, curl, bash or GNU sed.
func TestIntegrationScripts(t *testing.T) { runScripts(t, "testdata/integration") }

func TestDoctorReportsMissingPostgresPrivileges(t *testing.T) {
	t.Parallel()
	server := servers.Postgres(t)
	for name, c := range map[string]struct {
		grant, schema string
		denied        bool
	}{
		"may not create tables":     {"REVOKE CREATE ON SCHEMA public FROM PUBLIC", "", true},
		"may not use the schema":    {"REVOKE ALL ON SCHEMA public FROM PUBLIC", "", true},
		"may not create the schema": {"", ", schema: once", true},
		"may not read the tables":   {"CREATE TABLE oncegate_migrations (version integer)", "", true},
		"may create tables":         {"GRANT CREATE ON SCHEMA public TO PUBLIC", "", false},
	} {
		t.Run(name, func(t *testing.T) {
			database := server.Database(t)
			server.Exec(t, database, "CREATE ROLE "+database+" LOGIN PASSWORD 'limited'; "+c.grant)
			store := strings.Replace(server.URL(database), server.User+":"+server.Password, database+":limited", 1)
			f := newFixture(t)
			writeFile(t, f.file, f.configText("http://127.0.0.1:1", "namespace: shop\nstore: {url: '"+store+"'"+c.schema+"}"))
			_, out, errs := runInProcess(t, nil, "doctor", "--config", f.file, "--json")
			if !strings.Contains(out, "cannot be queried") || strings.Contains(out, "permission denied") != c.denied {
				t.Errorf("want a store error that names a denied permission: %t; got:\n%s%s", c.denied, out, errs)
			}
		})
	}
}
