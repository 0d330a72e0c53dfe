package dashboard

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"oncegate/internal/testenv"
)

// The replicas share a PostgreSQL store, and nginx alternates dashboard requests between
// them.
func TestReplicasBehindOneAddress(t *testing.T) {
	t.Parallel()
	postgres, app := testenv.Postgres(t), failingApp(t)
	store := "store: " + postgres.URL(postgres.Database(t))
	one, two, doomed := serve(t, app, store), serve(t, app, store), serve(t, app, store)
	balancer := testenv.Nginx(t, func(listen, _ string) string {
		return fmt.Sprintf("upstream replicas { server %s; server %s; } server { listen %s; location / { proxy_pass http://replicas; proxy_set_header Host $http_host; } }",
			strings.TrimPrefix(one.Admin, "http://"), strings.TrimPrefix(two.Admin, "http://"), listen)
	})
	for _, g := range []*gate{one, two, doomed} {
		g.deliver(forged(), "unverified")
	}
	doomed.deliverTo("/connect", forged(), "")
	tb := newTab(t, newBrowser(t), balancer.URL)
	tb.open("/rejected")
	tb.login("alice", token)
	tb.waitFor("3 unverified on stripe")
	tb.waitFor("1 unverified on connect in the last 24 hours These deliveries reached the app, but enforce mode would have rejected them.")
	testenv.EventuallyWithin(t, waitLimit, "the third replica to publish its counts", func() bool { return strings.Contains(string(one.report()), "would_reject") })
	doomed.Kill(t)
	host, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	tb.shows("Last on " + host + ", from 127.0.0.1, status 500") // only the killed replica saw this delivery
	tb.check()
	tb.follow("Routes")
	tb.shows("Enforcing would have rejected 1")
	tb.check()

	tb.follow("Overview", "Store and replicas")
	tb.waitFor("This replica crashed")
	tb.reload() // the new line has moved those below it, which counts as a layout shift
	tb.shows("This replica crashed")
	tb.check()
	tb.follow("Overview")
	tb.shows("went missing in the last hour")

	postgres.Stop(t)
	tb.waitFor("The store is unavailable")
	tb.follow("This replica's status")
	tb.shows("The store cannot be used", "this replica")
	tb.follow("Events")
	tb.check()
	tb.navigate(func() { postgres.Start(t) }) // the page reloads itself once the store is reachable
	tb.follow("Overview")
	tb.waitFor("Recent events")

	balancer.Kill(t)
	tb.waitFor("oncegate is not responding")
}
