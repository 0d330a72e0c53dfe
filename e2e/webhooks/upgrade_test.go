package webhooks

import (
	"flag"
	"fmt"
	"os/exec"
	"sync"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

var upgradeFrom = flag.String("upgrade.from", "", "tag or commit to upgrade from, tested on every store (default: the working tree, on SQLite only)")

// earlier is the program that -upgrade.from names. The tests share it, because a build takes minutes.
var (
	earlier   harness.Binary
	earlierMu sync.Mutex
)

// earlierBinary returns oncegate as of the tag or commit in -upgrade.from.
func earlierBinary(t *testing.T) *harness.Binary {
	t.Helper()
	earlierMu.Lock()
	defer earlierMu.Unlock()
	if earlier.Tree != "" {
		return &earlier
	}
	revision := *upgradeFrom
	if out, err := exec.Command("git", "cat-file", "-e", revision+"^{commit}").CombinedOutput(); err != nil {
		t.Fatalf("cannot find %s in git history; use a full clone, or run `git fetch --unshallow` (%v: %s)", revision, err, out)
	}
	tree := t.TempDir()
	const unpack = `set -o pipefail; git -C ../.. archive "$0" | tar -x -C "$1"`
	if out, err := exec.Command("bash", "-c", unpack, revision, tree).CombinedOutput(); err != nil {
		t.Fatalf("cannot unpack %s: %v\n%s", revision, err, out)
	}
	earlier.Tree = tree
	earlier.Path(t) // build before the tree is deleted
	return &earlier
}

// everyStore returns the URLs of the stores, by name. Redis is shared with other tests.
func everyStore(t *testing.T) map[string]string {
	p, m := servers.Postgres(t), servers.MariaDB(t)
	return map[string]string{"SQLite": "sqlite", "PostgreSQL": p.URL(p.Database(t)), "MariaDB": m.URL(m.Database(t)), "Redis": servers.Redis(t).URL}
}

// TestUpgradeAndBack upgrades and then downgrades under load. Each version must replay the
// responses that the other stored, and deliver the events that the other left in the inbox.
func TestUpgradeAndBack(t *testing.T) {
	old, stores := &binary, map[string]string{"SQLite": "sqlite"}
	if *upgradeFrom != "" {
		old, stores = earlierBinary(t), everyStore(t)
	}
	for name, store := range stores {
		t.Run(name, func(t *testing.T) {
			shop := harness.NewShop(t, harness.ShopOptions{Work: 100 * time.Millisecond})
			c := harness.Config{Upstream: shop.URL, Routes: harness.StripeRoute, StateDir: testenv.DataDir(t), Top: fmt.Sprintf("namespace: shop\nstore: {url: %q}\n", store)}
			sender, responses := harness.NewSender(), make(firstResponses)
			defer sender.Close()
			leaving := old.Serve(t, c)
			for step, release := range []*harness.Binary{&binary, old} {
				coming, events := release.Serve(t, c), 20*(step+1)
				urls := []string{leaving.URL + harness.WebhookPath, coming.URL + harness.WebhookPath}
				work := harness.Deliveries(events, 3)
				var got []harness.Response
				var traffic sync.WaitGroup
				traffic.Go(func() { got = sender.SendUntilOK(t.Context(), urls, work, 6) })
				testenv.Eventually(t, "half of the new events have come", func() bool { return shop.Payments(t) >= events-10 })
				leaving.Stop(t)
				traffic.Wait()
				responses.check(t, work, got)
				responses.check(t, work, sender.SendUntilOK(t.Context(), urls[1:], work, 6))
				shopRanEachOnce(t, shop, events)
				leaving = coming
			}
		})
		t.Run(name+" inbox", func(t *testing.T) { handOverInbox(t, store, old, &binary, old) })
	}
}

// handOverInbox lets each release store events in an inbox with a lock, and checks that the next
// release delivers them in order.
func handOverInbox(t *testing.T, store string, releases ...*harness.Binary) {
	const subscriptions = 10
	s := newSubscriptionApp(t, 0)
	appUp := harness.Config{
		Upstream: s.urls[0],
		StateDir: testenv.DataDir(t),
		Top:      fmt.Sprintf("namespace: inbox\nstore: {url: %q}\n", store),
		Routes:   harness.StripeRouteWith("mode: inbox", "lock: auto", "store_requests: full", "schedule: [1s]"),
	}
	appDown := appUp
	appDown.Upstream = fmt.Sprint("http://127.0.0.1:", testenv.Port(t))
	for step, next := range releases[1:] {
		first := step * subscriptions
		leaving := releases[step].Serve(t, appDown)
		s.urls = []string{leaving.URL}
		for n := range subscriptions {
			s.send(first+n, "created")
			s.send(first+n, "updated")
		}
		leaving.Stop(t)

		coming := next.Serve(t, appUp)
		for n := range subscriptions {
			s.wantHandled(first+n, "created", "updated")
		}
		coming.Stop(t)
	}
}
