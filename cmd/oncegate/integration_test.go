//go:build integration

package main

import (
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

// These scripts need Redis, curl, bash or GNU sed.
func TestIntegrationScripts(t *testing.T) { runScripts(t, "testdata/integration") }
