package page

import (
	"fmt"
	"strings"
	"testing"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// Replicas share a PostgreSQL, and nginx hands each request for the page to another.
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
	b := newTab(t, newBrowser(t), balancer.URL)
	b.open("/refused")
	b.login("alice", token)
	b.comesToShow("3 unverified on stripe")
	b.comesToShow("1 unverified on connect These reached the app; enforcing would have refused them.")
	eventually(t, "its counts, which follow its refusals", func() bool { return strings.Contains(one.cli("report"), "Enforcing would have refused") })
	doomed.Kill(t)
	b.shows("Last from 127.0.0.1, answered 500") // which only the dead one has seen
	testExplain(b)
	testSwitch(b, one, two)

	b.follow("Status")
	b.comesToShow("It went silent without stopping")
	b.check()
	b.follow("Now")
	b.shows("went missing in the last hour")

	postgres.Stop(t)
	b.comesToShow("The store is away")
	b.follow("This replica's state")
	b.shows("The store can't be used", "answers you")
	b.follow("Waiting")
	b.check()
	postgres.Start(t)
	b.comesToShow("Nothing waits for you")

	balancer.Kill(t)
	b.comesToShow("oncegate does not answer")
}

func testExplain(b *tab) {
	b.tap("Explain a request")
	b.check()
	d := harness.NewEvent(7).Delivery() // of several lines
	b.fill("Raw HTTP", fmt.Sprintf("POST /stripe/webhook HTTP/1.1\nHost: shop\nStripe-Signature: %s\n\n%s", d.Header.Get("Stripe-Signature"), d.Body))
	b.follow("Explain it")
	b.shows("It would be accepted and claimed", "evt_000007")
}

func testSwitch(b *tab, replicas ...*gate) {
	allAnswer := func(status int) {
		for _, g := range replicas {
			eventually(b.t, fmt.Sprint(status, " to a forgery"), func() bool { return g.send(harness.WebhookPath, forged()).Status == status })
		}
	}
	b.follow("Routes")
	b.shows("Enforcing would have refused 1")
	b.tap("Switch stripe off")
	b.check()
	b.fill("Reason", "the secret is lost")
	b.follow("Switch off")
	b.check()
	allAnswer(401)
	b.fill("to confirm", "stripe")
	b.follow("Switch it off")
	b.shows("Switched off by ops for alice: the secret is lost")
	allAnswer(500) // the app's
	b.follow("Switch stripe on now")
	allAnswer(401)
}
