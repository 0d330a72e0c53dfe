package dashboard

import (
	"bytes"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// An inboxFixture has an ordered inbox and a queue. While broken is set, its app returns 500
// for order 4406 and 422 for all others.
type inboxFixture struct {
	*gate
	b      *tab
	kafka  string // the broker's address
	broken atomic.Bool

	mu        sync.Mutex
	processed []byte // the bodies that the app processed
}

const hostileOrder = "<textarea>"

func newInboxFixture(t *testing.T) *inboxFixture {
	broker, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "paid"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(broker.Close)
	f := &inboxFixture{kafka: broker.ListenAddrs()[0]}
	app := harness.NewApp(t, testenv.Port(t), func(req *harness.Request) harness.Reply {
		if f.broken.Load() && bytes.Contains(req.Body, []byte("4406")) {
			return harness.Reply{Status: 500, Body: []byte("Mailer is down")}
		} else if f.broken.Load() {
			return harness.Reply{Status: 422, Body: []byte("No such price")}
		}
		f.mu.Lock()
		defer f.mu.Unlock()
		f.processed = append(f.processed, req.Body...)
		return harness.Reply{Status: 200}
	})
	f.gate = serve(t, app.URL, fmt.Sprintf("objects: {order: {}}\nqueues: {enrol: {kafka: {brokers: %q, topic: paid, group: shop}, path: /enrol}}", f.kafka),
		"mode: inbox", "order: arrival", "lock: {object: order, key: {json: /data/object/metadata/order}}", "on_unknown: retry", "give_up_after: {tries: 1}")
	f.b = f.tab(newBrowser(t), "alice", "/")
	return f
}

func (f *inboxFixture) effects(text string) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return bytes.Count(f.processed, []byte(text))
}

func TestInboxAndQueues(t *testing.T) {
	t.Parallel()
	f := newInboxFixture(t)
	f.deadLetters()
	f.pauseAndDrain()
	f.queue()
	f.b.follow("Audit log")
	f.b.shows("pause enrol ops for alice: deploy", "drain stripe", "discard evt_second")
}

func (f *inboxFixture) deadLetters() {
	tb := f.b
	f.broken.Store(true)
	for number := 4401; number <= 4406; number++ {
		f.deliver(order(number), "accepted")
	}
	tb.waitFor("6 events need attention")
	tb.waitFor("Unfinished 6")
	tb.shows("Finished 0", "Stored in the inbox 6")
	tb.shows("Deliveries 6", "6 events are dead")
	if text := f.cli("status", "--quiet"); !strings.Contains(text, "6 events are dead") {
		f.t.Error(text)
	}
	f.broken.Store(false)
	// An open circuit breaker is reported only if an event is waiting. This one waits behind
	// the dead letter for the same order.
	f.deliver(payment("evt_late", "4401"), "accepted")
	tb.open("/events?status=pending&q=evt_late")
	tb.follow("evt_late")
	tb.follow("It did not: retry")
	tb.confirm("its order is saved")
	tb.shows("now due in the inbox, waiting for a worker")
	tb.follow("Back to the overview")
	tb.follow("Routes", "Inbox")
	tb.waitFor("stripe failing")
	tb.check()
	tb.picture("inbox")
	tb.follow("Dead events")
	tb.waitFor("500 Mailer is down")
	tb.waitFor("422 No such price")
	tb.follow("Resolve all 6", "It did not: retry")
	tb.shows("1 dead: the app responded with an error, and an attempt may have taken effect", "These events ended in different ways")
	tb.follow("Overview", "Review events", "no attempt took effect", "Resolve all 5")
	tb.follow("It did not: retry")
	tb.confirm("the price exists now")
	tb.follow("Overview", "Review events", "Resolve all 1")
	tb.follow("It took effect")
	tb.confirm("looked it up")
	tb.follow("Back to the overview")
	tb.waitFor("Finished 6")
	tb.waitFor("stripe protected")
	if f.effects("evt_") != 6 || f.effects("4406") != 0 {
		f.t.Errorf("%d events took effect", f.effects("evt_"))
	}
	f.waitForLog(7)
}

func (f *inboxFixture) pause(screen, name string) {
	f.b.follow("Routes", screen)
	f.b.tap("Pause " + name)
	f.b.fill("Reason for the pause", "deploy")
	f.b.follow("Pause it")
	f.b.waitFor("is paused by ops for alice")
}

func (f *inboxFixture) pauseAndDrain() {
	tb := f.b
	f.pause("Inbox", "stripe")
	testenv.EventuallyWithin(f.t, waitLimit, "the pause", func() bool { return f.Metric(f.t, "oncegate_inbox_paused") == 1 })
	for _, id := range []string{"evt_first", "evt_second", "evt_third", "evt_third"} {
		f.deliver(payment(id, hostileOrder), "accepted")
	}
	tb.open("/events?status=pending")
	tb.follow("evt_second")
	tb.shows("Pending; stored in the inbox", "An earlier event for order:"+hostileOrder+" must finish first")
	tb.check()
	tb.picture("event-inbox")
	tb.follow("not needed: discard")
	tb.confirm("cancelled")
	tb.follow("Routes", "Inbox")
	tb.shows("Pending 2")
	tb.tap("Drain stripe")
	tb.fill("Reason for draining", "downgrade")
	tb.follow("Drain it")
	tb.waitFor("stripe drained")
	if f.effects(hostileOrder) != 2 || f.effects("evt_second") != 0 {
		f.t.Errorf("%d of the object's events took effect", f.effects(hostileOrder))
	}
	tb.follow("Resume stripe")
	tb.follow("Overview")
	tb.waitFor("Finished 8")
	tb.shows("Stored in the inbox 10")
	all, tries := f.Metric(f.t, "oncegate_deliveries_total"), f.Metric(f.t, "oncegate_deliveries_total", "by=inbox")
	tb.shows("Deliveries 11 Finished 8 Duplicates stopped 1")
	if all-tries != 11 || tries != 8+6 {
		f.t.Errorf("the metrics count %v deliveries, including %v inbox attempts", all, tries)
	}
}

func (f *inboxFixture) queue() {
	tb := f.b
	f.pause("Queues", "enrol")
	tb.waitFor("paused kafka")
	tb.check()
	tb.picture("queues")
	tb.follow("Resume enrol")
	tb.waitFor("consuming kafka")
	client, err := kgo.NewClient(kgo.SeedBrokers(f.kafka))
	if err != nil {
		f.t.Fatal(err)
	}
	defer client.Close()
	if err := client.ProduceSync(f.t.Context(), &kgo.Record{Topic: "paid", Value: []byte(`{"order":"1"}`)}).FirstErr(); err != nil {
		f.t.Fatal(err)
	}
	tb.waitFor("1 done")
}
