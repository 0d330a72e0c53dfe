//go:build integration

package stores

import (
	"testing"

	"oncegate/config"
	"oncegate/internal/testenv"
	"oncegate/lock/store/storetest"
)

// The delivery log creates its tables after the store has passed its check.
func TestDeliveryLogIsNotExposedByDefaultPrivileges(t *testing.T) {
	server := testenv.Postgres(t)
	c := &config.Config{Store: config.Store{Kind: "postgres", URL: server.URL("postgres")}, DeliveryLogRetention: 1}
	store, err := Open(c)
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	if err := store.Migrate(t.Context()); err != nil {
		t.Fatal(err)
	}
	server.Exec(t, "postgres", "CREATE ROLE anon; CREATE ROLE authenticated; ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO anon, authenticated")
	log, err := OpenDeliveryLog(c)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	if err := log.Migrate(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got := storetest.Weaknesses(t, store); got != "" {
		t.Errorf("Check reported %q for new tables, want nothing", got)
	}

	for _, table := range []string{"oncegate_delivery_log", "oncegate_delivery_log_tags"} {
		server.Exec(t, "postgres", "REVOKE ALL ON ALL TABLES IN SCHEMA public FROM anon; GRANT SELECT ON "+table+" TO anon")
		if got := storetest.Weaknesses(t, store); got != "exposed" {
			t.Errorf("Check reported %q after a grant on %s, want exposed", got, table)
		}
	}
}
