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
	r := &inboxFixture{kafka: broker.ListenAddrs()[0]}
	app := harness.NewApp(t, testenv.Port(t), func(req *harness.Request) harness.Reply {
		if r.broken.Load() && bytes.Contains(req.Body, []byte("4406")) {
			return harness.Reply{Status: 500, Body: []byte("Mailer is down")}
		} else if r.broken.Load() {
			return harness.Reply{Status: 422, Body: []byte("No such price")}
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		r.processed = append(r.processed, req.Body...)
		return harness.Reply{Status: 200}
	})
	r.gate = serve(t, app.URL, fmt.Sprintf("objects: {order: {}}\nqueues: {enrol: {kafka: {brokers: %q, topic: paid, group: shop}, path: /enrol}}", r.kafka),
		"mode: inbox", "order: arrival", "lock: {object: order, key: {json: /data/object/metadata/order}}", "on_unknown: retry", "give_up_after: {tries: 1}")
	r.b = r.tab(newBrowser(t), "alice", "/")
	return r
}

func (r *inboxFixture) effects(text string) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return bytes.Count(r.processed, []byte(text))
}

func TestInboxAndQueues(t *testing.T) {
	t.Parallel()
	r := newInboxFixture(t)
	r.deadLetters()
	r.pauseAndDrain()
	r.queue()
	r.b.follow("Audit log")
	r.b.shows("pause enrol ops for alice: deploy", "drain stripe", "discard evt_second")
}

func (r *inboxFixture) deadLetters() {
	b := r.b
	r.broken.Store(true)
	for number := 4401; number <= 4406; number++ {
		r.deliver(order(number), "accepted")
	}
	b.waitFor("6 events need attention")
	b.waitFor("Unfinished 6")
	b.shows("Finished 0", "Stored in the inbox 6")
	b.shows("Deliveries 6", "6 events are dead")
	if text := r.cli("status", "--quiet"); !strings.Contains(text, "6 events are dead") {
		r.t.Error(text)
	}
	r.broken.Store(false)
	// An open circuit breaker is reported only if an event is waiting. This one waits behind
	// the dead letter for the same order.
	r.deliver(payment("evt_late", "4401"), "accepted")
	b.open("/events?status=pending&q=evt_late")
	b.follow("evt_late")
	b.follow("It did not: retry")
	b.confirm("its order is saved")
	b.shows("now due in the inbox, waiting for a worker")
	b.follow("Back to the overview")
	b.follow("Routes", "Inbox")
	b.waitFor("stripe failing")
	b.check()
	b.picture("inbox")
	b.follow("Dead events")
	b.waitFor("500 Mailer is down")
	b.waitFor("422 No such price")
	b.follow("Resolve all 6")
	b.shows("1 dead: the app responded with an error, and an attempt may have taken effect", "These events ended in different ways")
	b.follow("Overview", "Review events", "no attempt took effect", "Resolve all 5")
	b.tap("It did not: retry")
	b.confirm("the price exists now")
	b.follow("Overview", "Review events", "Resolve all 1")
	b.tap("It took effect")
	b.confirm("looked it up")
	b.follow("Back to the overview")
	b.waitFor("Finished 6")
	b.waitFor("stripe protected")
	if r.effects("evt_") != 6 || r.effects("4406") != 0 {
		r.t.Errorf("%d events took effect", r.effects("evt_"))
	}
	r.waitForLog(7)
}

func (r *inboxFixture) pause(screen, name string) {
	r.b.follow("Routes", screen)
	r.b.tap("Pause " + name)
	r.b.fill("Reason for the pause", "deploy")
	r.b.follow("Pause it")
	r.b.shows("is paused by ops for alice")
}

func (r *inboxFixture) pauseAndDrain() {
	b := r.b
	r.pause("Inbox", "stripe")
	testenv.EventuallyWithin(r.t, waitLimit, "the pause", func() bool { return r.Metric(r.t, "oncegate_inbox_paused") == 1 })
	for _, id := range []string{"evt_first", "evt_second", "evt_third", "evt_third"} {
		r.deliver(payment(id, hostileOrder), "accepted")
	}
	b.open("/events?status=pending")
	b.follow("evt_second")
	b.shows("Pending; stored in the inbox", "An earlier event for order:"+hostileOrder+" must finish first")
	b.check()
	b.picture("event-inbox")
	b.follow("not needed: discard")
	b.confirm("cancelled")
	b.follow("Routes", "Inbox")
	b.shows("Pending 2")
	b.tap("Drain stripe")
	b.fill("Reason for draining", "downgrade")
	b.follow("Drain it")
	b.waitFor("stripe drained")
	if r.effects(hostileOrder) != 2 || r.effects("evt_second") != 0 {
		r.t.Errorf("%d of the object's events took effect", r.effects(hostileOrder))
	}
	b.follow("Resume stripe")
	b.follow("Overview")
	b.waitFor("Finished 8")
	b.shows("Stored in the inbox 10")
	all, tries := r.Metric(r.t, "oncegate_deliveries_total"), r.Metric(r.t, "oncegate_deliveries_total", "by=inbox")
	b.shows("Deliveries 11 Finished 8 Duplicates stopped 1")
	if all-tries != 11 || tries != 8+6 {
		r.t.Errorf("the metrics count %v deliveries, including %v inbox attempts", all, tries)
	}
}

func (r *inboxFixture) queue() {
	b := r.b
	r.pause("Queues", "enrol")
	b.waitFor("paused kafka")
	b.check()
	b.picture("queues")
	b.follow("Resume enrol")
	b.waitFor("consuming kafka")
	client, err := kgo.NewClient(kgo.SeedBrokers(r.kafka))
	if err != nil {
		r.t.Fatal(err)
	}
	defer client.Close()
	if err := client.ProduceSync(r.t.Context(), &kgo.Record{Topic: "paid", Value: []byte(`{"order":"1"}`)}).FirstErr(); err != nil {
		r.t.Fatal(err)
	}
	b.waitFor("1 done")
}
