package dashboard

import (
	"sync/atomic"
	"testing"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

func TestDecisionAboutOneEventOfABatch(t *testing.T) {
	t.Parallel()
	var status atomic.Int64
	app := harness.NewApp(t, testenv.Port(t), func(*harness.Request) harness.Reply { return harness.Reply{Status: int(status.Load())} })
	g := serve(t, app.URL, "", "each: /events", "key: {json: /id}")
	wantRequests := func(want int) {
		t.Helper()
		if got := len(app.Requests()); got != want {
			t.Errorf("the app has received %d requests, want %d", got, want)
		}
	}
	batch := harness.Event{Body: []byte(`{"events":[{"id":"evt_paid"},{"id":"evt_first"},{"id":"evt_second"},{"id":"evt_third"}]}`)}
	status.Store(200)
	g.deliver(harness.Event{Body: []byte(`{"events":[{"id":"evt_paid"}]}`)}.Delivery(), "fresh")
	status.Store(500)
	g.deliver(batch.Delivery(), "failed")
	status.Store(200)

	tb := g.tab(newBrowser(t), "alice", "/waiting")
	tb.follow("evt_first")
	tb.shows("Same batch", "3 other events", "evt_second held", "evt_paid done")
	tb.check()

	tb.follow("It did not: retry")
	tb.shows("Retry 3 events", "3 events may already have taken effect", "also runs 2 other events", "evt_second held", "evt_third held", "sends whole batches", "evt_paid done")
	tb.check()
	tb.picture("preview-batch")
	if tb.count("input:checked") > 0 {
		t.Error("a confirmation is checked before the operator has read it")
	}
	tb.fill("Reason", "none of them was saved")
	tb.tap("Confirm:") // the browser asks for the checkbox
	wantRequests(2)

	tb.tap("Run the whole batch")
	tb.follow("Confirm: retry 3 events")
	tb.awaitResult()
	tb.shows("Retry: 3 of 3 succeeded", "evt_first now done", "evt_third now done")
	wantRequests(3)
	tb.open("/audit")
	tb.shows("evt_first", "evt_second", "evt_third")
	tb.lacks("evt_paid")
	g.deliver(batch.Delivery(), "replay")
}
