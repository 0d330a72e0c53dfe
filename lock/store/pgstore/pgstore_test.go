//go:build integration

package pgstore_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"oncegate/internal/testenv"
	"oncegate/lock/store/pgstore"
	"oncegate/lock/store/storetest"
)

var servers = &pgstore.Servers

func TestStore(t *testing.T) {
	p := servers.Postgres(t)
	database := p.Database(t)
	suite(t, pgstore.Options{URL: p.URL(database), Schema: "Once's own"}, p, database)
}

// suite runs the conformance suite on one table, which is emptied for each case.
func suite(t *testing.T, o pgstore.Options, p *testenv.PostgresServer, database string) {
	if err := openWithCleanup(t, o).Migrate(t.Context()); err != nil {
		t.Fatal(err)
	}
	storetest.Run(t, func(t testing.TB) storetest.Place {
		p.Exec(t, database, fmt.Sprintf("DELETE FROM %q.oncegate_claims", o.Schema))
		return newFixture(o, p, database)
	})
}

// newFixture returns the conformance suite's fixture for the schema in o.
func newFixture(o pgstore.Options, p *testenv.PostgresServer, database string) storetest.Place {
	return storetest.Place{
		Open: func(t testing.TB) storetest.Store { return open(t, o) },
		Pass: func(t testing.TB, d time.Duration) {
			shift := fmt.Sprintf("- interval '1 microsecond' * %d", d.Microseconds())
			set := ""
			for _, column := range []string{
				"lease_until", "runs_until", "due_at", "expires_at", "first_seen", "last_seen", "written_at",
			} {
				set += fmt.Sprintf(", %s = %s %s", column, column, shift)
			}
			p.Exec(t, database, fmt.Sprintf(`UPDATE %q.oncegate_claims SET %s`, o.Schema, set[2:]))
		},
		Stored: func(t testing.TB) int { return stored(t, p.URL(database), fmt.Sprintf("%q.oncegate_claims", o.Schema)) },
		Upgrade: func(t testing.TB) {
			p.Exec(t, database, fmt.Sprintf(`UPDATE %q.oncegate_claims SET format = format + 1`, o.Schema))
		},
	}
}

func open(t testing.TB, o pgstore.Options) *pgstore.Store {
	t.Helper()
	s, err := pgstore.Open(o)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func stored(t testing.TB, url, table string) (n int) {
	t.Helper()
	c, err := pgx.Connect(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close(t.Context())
	if err := c.QueryRow(t.Context(), "SELECT count(*) FROM "+table).Scan(&n); err != nil {
		t.Fatal(err)
	}
	return n
}
