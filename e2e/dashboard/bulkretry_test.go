package dashboard

import (
	"strings"
	"sync/atomic"
	"testing"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

func TestRetryOutlivesItsTabAndARestart(t *testing.T) {
	t.Parallel()
	const events = 16
	var requests atomic.Int64
	proceed := make(chan struct{})
	app := harness.NewApp(t, testenv.Port(t), func(*harness.Request) harness.Reply {
		switch retried := requests.Add(1) - events; retried {
		case 1, 2:
			return harness.Reply{Status: 200}
		case 3, 13: // one request of each retry waits for the test
			select {
			case <-proceed:
			case <-t.Context().Done():
			}
		}
		return harness.Reply{Status: 500}
	})
	g := serve(t, app.URL, "")
	for i := range events {
		g.deliver(order(i), "failed")
	}

	browser := newBrowser(t)
	alice := g.tab(browser, "alice", "/waiting")
	alice.follow("Resolve all 16", "It did not: retry")
	alice.fill("Reason", "the database is back")
	alice.follow("Confirm: retry 16 events")
	alice.page.MustClose()

	bob := g.tab(browser, "bob", "/")
	bob.waitFor("Retry: 2 of 16 events handled")
	bob.check()
	bob.picture("overview-retry")
	bob.follow("Retry: 2 of 16 events handled")
	bob.shows("Stop after the current event")
	bob.open("/audit")
	bob.shows("16 events on stripe", "still running, or its end was not recorded")
	proceed <- struct{}{}
	bob.waitFor("4 skipped")
	bob.follow("View the unfinished events", "Resolve all 14", "It did not: retry")
	bob.fill("Reason", "once more")
	bob.follow("Confirm: retry 14 events")
	bob.shows("Stop after the current event")

	g.Kill(t)
	g.Start(t)
	bob.waitFor("This result is no longer available")
	bob.omits("Stop after the current event")
	bob.follow("Open the audit log")
	bob.shows(
		"alice: the database is back 2 of 16 succeeded, 10 failed, 4 skipped. It stopped because 10 retries in a row did not succeed; check the app",
		"14 events on stripe ops for bob: once more The retry is still running, or its end was not recorded. View the unfinished events",
		"failed with status 500",
	)
	bob.check()
	bob.picture("audit")
}

func TestEndOfARetryIsLoggedAfterAnOutage(t *testing.T) {
	t.Parallel()
	const events = 3
	var requests atomic.Int64
	proceed := make(chan struct{})
	app := harness.NewApp(t, testenv.Port(t), func(*harness.Request) harness.Reply {
		switch retried := requests.Add(1) - events; {
		case retried <= 0:
			return harness.Reply{Status: 500}
		case retried == events:
			select {
			case <-proceed:
			case <-t.Context().Done():
			}
		}
		return harness.Reply{Status: 200}
	})
	store := stoppedPostgres(t)
	g := binary.Serve(t, harness.Config{
		Upstream: app.URL, Routes: harness.StripeRoute,
		Top: "namespace: shop\non_unknown: hold\nstore: " + store.url + "\nadmin_tokens: {ops: {token: " + token + "}}",
	})
	operator := &gate{t: t, Gate: g}
	for i := range events {
		operator.deliver(order(i), "failed")
	}
	result := make(chan string)
	go func() {
		result <- operator.cli("events", "retry", "--status=held", "--until=1ms", "--reason=fixed", "--yes")
	}()
	testenv.EventuallyWithin(t, waitLimit, "the last request", func() bool { return requests.Load() == 2*events })
	store.fail()
	close(proceed)
	if got := <-result; !strings.Contains(got, "3 of 3 succeeded") {
		t.Errorf("the retry printed %q, want 3 successes", got)
	}
	store.restore()
	testenv.EventuallyWithin(t, waitLimit, "the end in the audit log", func() bool {
		return strings.Contains(operator.cli("events", "audit", "--csv"), ",finished")
	})
}
