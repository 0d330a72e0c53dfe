package page

import (
	"bytes"
	"fmt"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/sqlitelock"
)

// An inboxRig is an inbox in order and a queue, before an app that turns everything down
// while it is broken, and throws at order 4406.
type inboxRig struct {
	*gate
	b      *tab
	redis  *testenv.RedisServer
	broken atomic.Bool

	mu   sync.Mutex
	took []byte // the bodies that the app answered 200
}

const hostileOrder = "<textarea>"

func newInboxRig(t *testing.T) *inboxRig {
	r := &inboxRig{redis: servers.Redis(t)}
	app := harness.NewApp(t, testenv.Port(t), func(req *harness.Request) harness.Reply {
		if r.broken.Load() && bytes.Contains(req.Body, []byte("4406")) {
			return harness.Reply{Status: 500, Body: []byte("Mailer is down")}
		} else if r.broken.Load() {
			return harness.Reply{Status: 422, Body: []byte("No such price")}
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		r.took = append(r.took, req.Body...)
		return harness.Reply{Status: 200}
	})
	r.gate = serve(t, app.URL, fmt.Sprintf("objects: {order: {}}\nqueues: {enrol: {redis: {url: %q, stream: paid, group: shop}, path: /enrol}}", r.redis.URL),
		"mode: inbox", "order: arrival", "turn: {of: order, key: {json: /data/object/metadata/order}}", "on_unknown: retry", "gives_up_after: {tries: 1}",
		"delay: [{when: {json: /id, in: [evt_late]}, for: 1h}]")
	r.b = r.tab(newBrowser(t), "alice", "/")
	return r
}

func (r *inboxRig) effects(text string) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return bytes.Count(r.took, []byte(text))
}

func TestInboxObjectsAndQueues(t *testing.T) {
	t.Parallel()
	r := newInboxRig(t)
	r.deadLetters()
	r.pauseAndDrain()
	r.queue()
	r.turn()
	r.b.follow("Decisions")
	r.b.shows("pause enrol ops for alice: deploy", "drain stripe", "try stripe", "free order:4500", "discard evt_second")
}

func (r *inboxRig) deadLetters() {
	b := r.b
	r.broken.Store(true)
	for number := 4401; number <= 4406; number++ {
		r.deliver(order(number), "accepted")
	}
	b.comesToShow("6 events wait for you: 294.00 EUR")
	b.comesToShow("Stored in the inbox 6 Done from the inbox 0 Failed inbox tries 6")
	b.shows("Deliveries 6", "6 are kept in the inbox")
	b.picture("now-inbox")
	if text := r.cli("attention"); !strings.Contains(text, "5 events, 245.00 EUR; dead; the app answered with an error, and no attempt took effect") {
		r.t.Error(text)
	}
	r.broken.Store(false)
	r.deliver(payment("evt_late", "4407"), "accepted") // a breaker shows while something waits
	b.follow("Inbox")
	b.comesToShow("stripe failing")
	b.check()
	b.picture("inbox")
	b.follow("Try stripe now")
	b.follow("Dead events")
	b.follow("Decide on all 6")
	b.shows("1 dead: the app answered with an error, and an attempt may have taken effect", "These ended in different ways")
	for _, decision := range [][2]string{{"no attempt took effect", "deliver it again"}, {"may have taken effect", "It took effect"}} {
		b.follow("Now")
		b.follow(decision[0])
		b.follow("Decide on all")
		b.tap(decision[1])
		b.confirm("looked it up")
	}
	b.open("/search?state=accepted&q=evt_late")
	b.follow("evt_late")
	b.follow("Try it now")
	b.confirm("its order is saved")
	b.shows("now due in the inbox, and not done yet")
	b.follow("What else waits")
	b.comesToShow("Done from the inbox 6")
	b.shows("Nothing waits for you")
	if r.effects("evt_") != 6 || r.effects("4406") != 0 {
		r.t.Errorf("%d events took effect", r.effects("evt_"))
	}
	r.evidenced(7)
}

func (r *inboxRig) pause(screen, name string) {
	r.b.follow(screen)
	r.b.tap("Pause " + name)
	r.b.fill("Reason for the pause", "deploy")
	r.b.follow("Pause it")
	r.b.shows(name + " is paused by ops for alice")
}

func (r *inboxRig) pauseAndDrain() {
	b := r.b
	r.pause("Inbox", "stripe")
	eventually(r.t, "the pause", func() bool { return r.Metric(r.t, "oncegate_inbox_paused") == 1 })
	for _, id := range []string{"evt_first", "evt_second", "evt_third", "evt_third"} {
		r.deliver(payment(id, hostileOrder), "accepted")
	}
	b.follow("Objects")
	b.shows("order:"+hostileOrder+": 3 events in order evt_first accepted", "evt_second accepted evt_third accepted")
	b.check()
	b.picture("objects")
	b.follow("evt_second")
	b.shows("Stored in the inbox, and not done", "An earlier event of order:"+hostileOrder+" goes first")
	b.picture("event-inbox")
	b.follow("discard it")
	b.confirm("cancelled")
	b.follow("Inbox")
	b.shows("Accepted 2")
	b.tap("Drain stripe")
	b.fill("Reason for draining", "downgrade")
	b.follow("Drain it")
	b.comesToShow("stripe drained")
	if r.effects(hostileOrder) != 2 || r.effects("evt_second") != 0 {
		r.t.Errorf("%d of the object's events took effect", r.effects(hostileOrder))
	}
	b.follow("Resume stripe")
	b.follow("Now")
	b.comesToShow("Stored in the inbox 10 Done from the inbox 8")
	all, tries := r.Metric(r.t, "oncegate_deliveries_total"), r.Metric(r.t, "oncegate_deliveries_total", "by=inbox")
	b.shows("Deliveries 11 Duplicates stopped 1")
	if all-tries != 11 || tries != 8+6 {
		r.t.Errorf("the metrics count %v, of which %v by the inbox", all, tries)
	}
}

func (r *inboxRig) queue() {
	b := r.b
	r.pause("Queues", "enrol")
	b.comesToShow("paused redis")
	b.check()
	b.picture("queues")
	b.follow("Resume enrol")
	b.comesToShow("consuming redis")
	if out, err := exec.Command("redis-cli", "-u", r.redis.URL, "XADD", "paid", "*", "order", "1").CombinedOutput(); err != nil {
		r.t.Fatalf("%v: %s", err, out)
	}
	b.comesToShow("1 done")
}

// turn frees one whose holder is gone, but not one that another has taken meanwhile.
func (r *inboxRig) turn() {
	store := sqlitelock.Open(r.StateDir+"/oncegate.db", sqlitelock.Options{})
	defer store.Close()
	turn := lock.Record{Key: lock.KeyOf("shop", lock.TurnScope+"order", "4500"), Text: "4500", Role: lock.RoleTurn, Retain: time.Hour}
	take := func(holder lock.Token) {
		before := turn.Version
		turn.Reason, turn.Token, turn.Version = "delivery: evt_one", holder, lock.NewVersion()
		if _, err := store.Apply(r.t.Context(), []lock.Change{{Expect: before, Next: turn}}); err != nil {
			r.t.Fatal(err)
		}
	}
	take(lock.NewToken())
	retry := lock.NewToken()
	for _, want := range []string{"Nothing was changed", "0 turns are taken"} {
		r.b.follow("Objects")
		r.b.tap("Free 4500")
		r.b.fill("Reason", "php-fpm was restarted")
		r.b.picture("turn")
		take(retry)
		r.b.follow("End the turn")
		r.b.shows(want)
	}
}
