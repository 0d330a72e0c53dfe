package webhooks

import (
	"testing"

	"oncegate/e2e/harness"
)

// This is the control for the other tests: without oncegate, the shop records a payment for
// every duplicate.
func TestShopRepeatsEffectsWithoutOncegate(t *testing.T) {
	for name, database := range map[string]func(t *testing.T) harness.Database{
		"SQLite":     func(*testing.T) harness.Database { return harness.Database{} },
		"PostgreSQL": func(t *testing.T) harness.Database { return harness.OnPostgres(t, servers.Postgres(t)) },
		"MariaDB":    func(t *testing.T) harness.Database { return harness.OnMariaDB(t, servers.MariaDB(t)) },
	} {
		t.Run("shop on "+name, func(t *testing.T) { control(t, database(t)) })
	}
}

func control(t *testing.T, database harness.Database) {
	const events, copies = 5, 20
	shop := harness.NewShop(t, harness.ShopOptions{Database: database})
	sender := harness.NewSender()
	defer sender.Close()

	for _, resp := range sender.SendAll(t.Context(), shop.URL+harness.WebhookPath, harness.Deliveries(events, copies), 32) {
		if !resp.OK() {
			t.Fatalf("direct delivery to the shop failed: %v", resp)
		}
	}
	if got, want := shop.Payments(t), events*copies; got != want {
		t.Errorf("without oncegate %d events made %d payments, want %d", events, got, want)
	}
	if got, want := shop.Enrolments(t), events*copies; got != want {
		t.Errorf("without oncegate %d events made %d enrolments, want %d", events, got, want)
	}
}
