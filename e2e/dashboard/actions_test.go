package dashboard

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// A pair is two replicas that share a PostgreSQL store.
type pair struct {
	one, two *gate
	app      *harness.App
	// reply is the app's response. If it is nil, the app waits for release.
	reply   atomic.Pointer[harness.Reply]
	release chan struct{}
}

func newPair(t *testing.T, route ...string) *pair {
	p := &pair{release: make(chan struct{})}
	p.reply.Store(&harness.Reply{Body: []byte("ok")})
	p.app = harness.NewApp(t, testenv.Port(t), func(r *harness.Request) harness.Reply {
		if reply := p.reply.Load(); reply != nil {
			return *reply
		}
		select {
		case <-p.release:
		case <-r.Gone:
		}
		return harness.Reply{}
	})
	postgres := testenv.Postgres(t)
	store := "store: " + postgres.URL(postgres.Database(t))
	p.one, p.two = serve(t, p.app.URL, store, route...), serve(t, p.app.URL, store, route...)
	return p
}

func (p *pair) wantRequests(want int) {
	p.one.t.Helper()
	if got := len(p.app.Requests()); got != want {
		p.one.t.Errorf("the app has received %d requests, want %d", got, want)
	}
}

// balancer returns an address at which nginx alternates between the replicas' dashboards.
func (p *pair) balancer() string {
	return testenv.Nginx(p.one.t, func(listen, _ string) string {
		return fmt.Sprintf("upstream replicas { server %s; server %s; } server { listen %s; location / { proxy_pass http://replicas; proxy_set_header Host $http_host; } }",
			strings.TrimPrefix(p.one.Admin, "http://"), strings.TrimPrefix(p.two.Admin, "http://"), listen)
	}).URL
}

func (tb *tab) reload() { tb.navigate(func() { tb.eval(`() => location.reload()`) }) }

func (tb *tab) back() { tb.navigate(func() { tb.eval(`() => history.back()`) }) }

// awaitResult waits until a decision's page no longer shows its progress.
func (tb *tab) awaitResult() {
	tb.t.Helper()
	for deadline := time.Now().Add(waitLimit); tb.count("progress") > 0; tb.reload() {
		if time.Now().After(deadline) {
			tb.t.Fatalf("the decision is still running:\n%.2000s", tb.text())
		}
		time.Sleep(200 * time.Millisecond)
	}
}

func TestActionsBehindALoadBalancer(t *testing.T) {
	t.Parallel()
	const events = 50 // a full page
	p := newPair(t, "store_requests: full")
	p.reply.Store(&harness.Reply{Status: 500})
	for i := range events {
		p.one.deliver(order(4400+i), "failed")
	}
	tb := newTab(t, newBrowser(t), p.balancer())
	tb.open("/waiting")
	tb.login("alice", token)

	// A retry that stops after ten failures sends nothing more on a reload, or on the way back.
	tb.tap("Select all")
	tb.follow("Resolve 50 selected")
	tb.reload()
	tb.follow("It did not: retry")
	tb.confirm("the app is fixed")
	tb.shows("Retry: 10 of 50 failed, 40 skipped")
	tb.reload()
	tb.shows("Retry: 10 of 50 failed, 40 skipped")
	tb.back()
	tb.shows("Retry 40 events", "changed after you loaded the page")
	p.wantRequests(events + 10)

	// A slow retry shows its progress, and can be stopped.
	p.reply.Store(nil)
	tb.fill("Reason", "it is fixed now")
	tb.follow("Confirm:")
	p.release <- struct{}{}
	tb.waitFor("Retry: 1 of 40 events handled")
	tb.check()
	testenv.EventuallyWithin(t, waitLimit, "the second request", func() bool { return len(p.app.Requests()) == events+12 })
	tb.follow("Stop after")
	close(p.release)
	tb.awaitResult()
	tb.shows("Retry: 2 of 40 succeeded, 38 skipped")
	p.wantRequests(events + 12)

	result := tb.eval(`() => location.pathname + location.search`)
	p.one.Kill(t)
	p.two.Kill(t)
	p.one.Start(t)
	tb.base = p.one.Admin
	tb.open(result)
	tb.login("alice", token)
	tb.shows("This result is no longer available")
	tb.check()
	tb.follow("Open the audit log")
	tb.shows("it is fixed now")
}

func TestRetryAndEraseSayWhatTheyDo(t *testing.T) {
	t.Parallel()
	p := newPair(t, "store_requests: full")
	p.one.deliver(order(4471), "fresh")
	p.one.waitForLog(1)
	tb := p.two.tab(newBrowser(t), "alice", "/events")
	tb.follow(eventLink)
	event := tb.eval(`() => location.pathname + location.search`)

	p.reply.Store(&harness.Reply{Header: []string{"Content-Type: text/html"}, Body: []byte("<br />\n<b>Fatal error</b>:  Uncaught Error in <b>/app/hook.php</b> on line <b>3</b><br />\n")})
	tb.follow("Run again")
	tb.confirm("the mail is missing")
	tb.shows("Retry: 1 of 1 failed", "PHP stopped with an error")
	tb.lacks("next delivery")
	p.reply.Store(&harness.Reply{Body: []byte("ok")})
	if out := p.one.cli("events", "retry", eventLink, "--reason", "fixed", "--yes"); !strings.Contains(out, "now done") {
		t.Errorf("the second retry printed %q", out)
	}
	testenv.EventuallyWithin(t, waitLimit, "the third attempt's log entry", func() bool {
		tb.open(event)
		return tb.count(".timeline .is-fresh") == 2 && tb.count(".timeline .is-failed") == 1
	})

	tb.follow("Erase stored bodies")
	tb.shows("Erase the stored bodies of 1 event")
	tb.lacks("retry")
	tb.confirm("the customer wants it")
	tb.open(event)
	tb.lacks("Erase stored bodies")
	tb.lacks("store_requests: full")

	tb.follow("Run again")
	tb.shows("Sends nothing", "resend the event from the provider")
	tb.confirm("the parcel is missing")
	tb.shows("Retry: nothing was sent", "resend the event from the provider")
	tb.open("/waiting")
	tb.follow(eventLink)
	tb.shows("already been done once", "Resend the event from the provider")
	tb.lacks("no effect")
	p.wantRequests(3)
	p.one.deliver(order(4471), "fresh")
}

func TestStaleControlsOnTwoReplicas(t *testing.T) {
	t.Parallel()
	p, browser := newPair(t, "mode: inbox"), newBrowser(t)
	alice, bob := p.one.tab(browser, "alice", "/inbox"), p.two.tab(browser, "bob", "/inbox")
	for tb, reason := range map[*tab]string{alice: "backup", bob: "deploy"} {
		tb.tap("Pause stripe")
		tb.fill("Reason for the pause", reason)
	}
	bob.follow("Pause it")
	alice.follow("Pause it")
	alice.shows("Nothing was changed", "ops for bob paused stripe", "Reason: deploy")
	alice.check()

	// Once the page says "paused", neither replica starts an event.
	bob.waitFor("stripe paused")
	p.one.deliver(order(1), "accepted")
	p.two.deliver(order(2), "accepted")

	alice.follow("Show the current state")
	alice.eval(`() => { window.fetch = () => new Promise(() => {}) }`) // her laptop is asleep
	p.wantRequests(0)
	bob.follow("Resume stripe")
	p.two.cli("inbox", "pause", "stripe", "--reason", "migration")
	alice.follow("Resume stripe")
	alice.reload()
	alice.shows("Nothing was changed", "Reason: migration")

	alice.follow("Show the current state")
	alice.shows("stripe paused")
	alice.eval(`() => { window.fetch = () => new Promise(() => {}) }`)
	bob.open("/inbox")
	bob.follow("Resume stripe")
	alice.follow("Resume stripe")
	alice.shows("Nothing was changed", "ops for bob resumed stripe")
}
