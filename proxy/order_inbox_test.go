package proxy_test

import (
	"fmt"
	"strings"
	"testing"

	"oncegate/lock"
	"oncegate/queue/inbox"
	"oncegate/telemetry/fleet"
)

func (r *fixture) awaitReason(why string, n int) []lock.Record {
	r.t.Helper()
	eventually(r.t, func() bool { return len(r.claimsWithReason(why)) == n })
	return r.claimsWithReason(why)
}

func TestInboxTakesObjectLocks(t *testing.T) {
	t.Parallel()
	a, s := newApp(t), newMem()
	one, other := newFixture(t, a, s, "mode: inbox\n"+stripeCheckout), newFixture(t, a, s, "mode: inbox\n"+stripeCheckout)
	arrived, release := a.hold(t)
	one.inbox.Start()
	other.inbox.Start()
	for i := range 12 { // more than there are workers
		one.expect(one.checkout(fmt.Sprint("evt_", i), "completed", "cs_slow"), 200, "accepted")
	}
	<-arrived
	one.expect(one.checkout("evt_other", "completed", "cs_other"), 200, "accepted")
	if next := (<-arrived).Header.Get("Oncegate-Event"); next != "stripe:evt_other" {
		t.Errorf("%s ran concurrently with another event for its object", next)
	}
	release()
	one.awaitReason(lock.ReasonResponded, 13)
	one.wantHits(13)
}

func TestInboxDetectsOlderEvents(t *testing.T) {
	for older, state := range map[string]lock.State{"hold": lock.StateDead, "discard": lock.StateDone} {
		t.Run(older, func(t *testing.T) {
			t.Parallel()
			r := newFixture(t, newApp(t), newMem(), "mode: inbox\n"+shopifyOrders(older)+"    order: arrival\n    unblock_after: 1ms\n")
			for _, at := range []string{"10:00:05Z", "10:00:04Z", "10:00:06Z"} {
				r.expect(r.shopifyOrder("orders/updated", at), 200, "accepted")
			}
			r.inbox.Start()
			r.awaitReason(lock.ReasonResponded, 2)
			if got := r.awaitReason(lock.ReasonOlder, 1)[0]; got.State != state || !strings.HasSuffix(got.Text, "04Z") {
				t.Errorf("%s is %s", got.Text, got.State)
			}
			r.wantHits(2)
		})
	}
}

func TestInboxRunsLatest(t *testing.T) {
	onStores(t, func(t *testing.T, open func(*testing.T) store) {
		r := newFixture(t, newApp(t), open(t), presetRoute("woocommerce", ", mode: inbox, concurrency: 1"))
		for _, status := range []string{"pending", "on-hold", "processing", "completed"} {
			r.expect(r.wooOrder("order.updated", status), 200, "accepted")
		}
		r.inbox.Start()
		r.awaitReason(lock.ReasonMerged, 3)
		r.awaitReason(lock.ReasonResponded, 1)
		r.wantHits(1)
		if !strings.Contains(r.app.last(t).body, "completed") {
			t.Errorf("the app got %s", r.app.last(t).body)
		}
	})
}

func TestDrainingInboxRejectsDelayedEvents(t *testing.T) {
	t.Parallel()
	r := newFixture(t, newApp(t), newMem(), presetRoute("woocommerce", ", mode: inbox, retry_window: 1h, delay: {when: {json: /status, equals: late}, for: 1h}"))
	r.expect(r.wooOrder("order.updated", "before"), 200, "accepted")
	if err := inbox.Drain.Set(t.Context(), fleet.Registry{Store: r.store, Namespace: "shop"}, "hook", true, "operator", ""); err != nil {
		t.Fatal(err)
	}
	r.inbox.Start()
	r.awaitReason(lock.ReasonResponded, 1)
	r.expect(r.wooOrder("order.updated", "late"), 503, "overload")
	r.expect(r.wooOrder("order.updated", "now"), 200, "fresh")
	r.awaitNotifications(2)
}
