//go:build integration

package mysqlstore_test

import (
	"context"
	"database/sql"
	"errors"
	"testing"
	"time"

	"oncegate/lock/store/mysqlstore"
)

// QueryRow closes its result after the first row, and the rest may never arrive.
func TestClosingAResultRespectsTheContext(t *testing.T) {
	t.Parallel()
	server := servers.MariaDB(t)
	connector, err := mysqlstore.Connector(mysqlstore.Options{URL: server.URL(server.Database(t))})
	if err != nil {
		t.Fatal(err)
	}
	db := sql.OpenDB(connector)
	defer db.Close()
	if err := db.PingContext(t.Context()); err != nil {
		t.Fatal(err)
	}

	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	// The large row makes the server send the first row before it sleeps.
	const query = `SELECT 'first' UNION ALL SELECT repeat('x', 100000) UNION ALL SELECT sleep(20)`
	if err := db.QueryRowContext(ctx, query).Scan(new(string)); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("Scan = %v, want DeadlineExceeded", err)
	}
}
