package webhooks

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"oncegate/admin/health"
	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// TestUpgradeKeepsSignatureEvidence checks that each version reads and extends what the other has
// recorded about a route's signatures. Earlier versions ignore the evidence about other secrets.
func TestUpgradeKeepsSignatureEvidence(t *testing.T) {
	t.Parallel()
	old, stores := &binary, []string{"SQLite"}
	if *upgradeFrom != "" {
		old, stores = earlierBinary(t), []string{"SQLite", "PostgreSQL", "MariaDB", "Redis"}
	}
	for _, store := range stores {
		t.Run(store, func(t *testing.T) {
			t.Parallel()
			h := newHandover(t, store)
			h.repaired.Store(true)
			outdated := strings.ReplaceAll(harness.StripeRoute, harness.Secret, "whsec_thatTheProviderHasReplaced")
			restart := func(version *harness.Binary, routes string) {
				h.gate.Stop(t)
				h.config.Routes = routes
				h.serve(t, version)
			}
			reject := func(e harness.Event) {
				if got := harness.Deliver(t, h.gate, e); got.Result() != "unverified" {
					t.Fatalf("with an outdated secret, %s got %v, want a rejection", e.ID, got)
				}
			}
			first, second := harness.NewEvent(1), harness.NewEvent(2)

			h.config.Routes = harness.StripeRoute
			h.serve(t, old)
			harness.WantSuccess(t, harness.Deliver(t, h.gate, first), "fresh")
			h.awaitRoute(t, "before the upgrade", health.Protected, 0)

			restart(&binary, outdated)
			reject(second)
			h.awaitRoute(t, "upgraded with an outdated secret", health.Unconfirmed, 1)
			restart(&binary, harness.StripeRoute)
			h.awaitRoute(t, "upgraded with the current secret", health.Protected, 0)

			// The store now has evidence about both secrets.
			restart(old, harness.StripeRoute)
			h.awaitRoute(t, "after the downgrade", health.Protected, 0)
			h.wantReplay(t, first, first.Body)
			harness.WantSuccess(t, harness.Deliver(t, h.gate, second), "fresh")
			restart(old, outdated)
			reject(second)
			reject(second)

			// A version that knows the field has also kept the first rejection.
			restart(&binary, outdated)
			h.awaitRoute(t, "after the second upgrade", health.Unconfirmed, 2, 3)
			restart(&binary, harness.StripeRoute)
			h.wantReplay(t, first, first.Body)
			h.wantReplay(t, second, second.Body)
			h.awaitRoute(t, "at the end", health.Protected, 0)
		})
	}
}

// awaitRoute waits until `status` shows the only route in a state, with one of the given numbers of
// unverified requests.
func (h *handover) awaitRoute(t *testing.T, when string, state health.State, unverified ...int) {
	t.Helper()
	testenv.Eventually(t, fmt.Sprintf("%s, the route is %s with %v unverified requests", when, state, unverified), func() bool {
		out, exitErr := exec.CommandContext(t.Context(), h.program, "status", "--json", "--config", h.gate.File).Output()
		var report health.Report
		if err := json.Unmarshal(out, &report); err != nil || len(report.Routes) != 1 {
			t.Fatalf("status printed no report: %v, %v\n%s", exitErr, err, out)
		}
		got := 0
		for _, p := range report.AllProblems() {
			if p.Kind == health.KindUnverified {
				got += p.Count
			}
		}
		return report.Routes[0].State == state && slices.Contains(unverified, got)
	})
}
