package dashboard

import (
	"fmt"
	"sync/atomic"
	"testing"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

func TestProviderRetriesWhileTheStoreRefusesWrites(t *testing.T) {
	t.Parallel()
	var requests atomic.Int64
	app := harness.NewApp(t, testenv.Port(t), func(*harness.Request) harness.Reply {
		requests.Add(1)
		return harness.Reply{Status: 200}
	})
	store := troubledRedis(t, "read-only")
	g := &gate{t: t, Gate: binary.Serve(t, harness.Config{
		Upstream: app.URL,
		Top:      fmt.Sprintf("namespace: shop\nadmin_tokens: {ops: {token: %s}}\nstore: %s\n", token, store.url),
		Routes:   harness.StripeRoute + "  later: {path: /later, provider: stripe, mode: inbox, secrets: " + harness.Secret + "}\n",
	})}
	paths := []string{harness.WebhookPath, "/later"}
	tb := g.tab(newBrowser(t), "alice", "/")

	store.begin()
	for _, path := range paths {
		for range 2 { // the delivery and its retry
			g.deliverTo(path, order(1), "unavailable")
		}
	}
	tb.waitFor("Deliveries 4 Finished 0 Duplicates stopped 0 Unfinished 2 Rejected 4")
	tb.shows("4 rejected", "the store was unavailable when the event arrived")
	tb.omits("the app's log")

	store.end()
	tb.open("/inbox")
	tb.waitFor("1 event is not in the inbox, so the provider must send it again")
	tb.shows("Pending 0")
	if got := requests.Load(); got != 0 {
		t.Errorf("the app received %d requests, want none", got)
	}

	for _, path := range paths {
		testenv.EventuallyWithin(t, waitLimit, "the provider's retry to succeed", func() bool { return g.send(path, order(1)).OK() })
	}
	tb.open("/")
	tb.waitFor("Finished 2")
	tb.waitFor("Unfinished 0")
	if got := requests.Load(); got != 2 {
		t.Errorf("the app received %d requests, want one for each route", got)
	}
}
