package proxy_test

import (
	"fmt"
	"net/http"
	"slices"
	"testing"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/queue/dispatch"
	"oncegate/telemetry/fleet"
)

func (r *fixture) awaitCause(why lock.Cause, n int) []lock.Record {
	r.t.Helper()
	testenv.Eventually(r.t, fmt.Sprint(n, " claims have the cause ", why), func() bool { return len(r.claimsWithCause(why)) == n })
	return r.claimsWithCause(why)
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
	one.awaitCause(lock.CauseResponded, 13)
	one.wantHits(13)
}

func TestInboxRunsSignedNotificationsInOrder(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, open func(*testing.T) store) {
		a, s := newApp(t), open(t)
		settings := presetRoute("woocommerce", ", mode: inbox")
		replicas := []*fixture{newFixture(t, a, s, settings), newFixture(t, a, s, settings)}
		for i, status := range wooStatuses {
			r := replicas[i%2]
			r.expect(r.wooOrder(status), 200, "accepted")
		}
		for _, r := range replicas {
			r.inbox.Start()
		}
		replicas[0].awaitCause(lock.CauseResponded, len(wooStatuses))
		if got := a.takeBodies(); !slices.Equal(got, wooBodies()) {
			t.Errorf("the app got %q", got)
		}
	})
}

func TestForgedNotificationDoesNotBlockTheInbox(t *testing.T) {
	t.Parallel()
	r := newFixture(t, newApp(t), newMem(), "mode: inbox\n"+wooCommerceWithMollie)
	r.inbox.Start()
	r.app.reply(http.StatusNotFound, "")
	r.expect(r.mollie(7, "tr_forged"), 200, "accepted")
	r.awaitCause(lock.CauseResponded, 1)
	r.app.reply(http.StatusOK, "")
	for range 3 {
		r.expect(r.mollie(7, "tr_1"), 200, "accepted")
	}
	r.awaitCause(lock.CauseResponded, 4)
}

func TestDrainingInboxRunsUnorderedNotificationsDirectly(t *testing.T) {
	t.Parallel()
	r := newFixture(t, newApp(t), newMem(), "mode: inbox\n"+wooCommerceWithMollie)
	r.expect(r.mollie(7, "tr_1"), 200, "accepted")
	r.drainInbox("mollie")
	r.expect(r.mollie(7, "tr_1"), 200, "fresh")
}

func TestDrainingInboxRejectsOrderedNotifications(t *testing.T) {
	t.Parallel()
	const retrying = `presets:
  retrying:
    verify: {hmac: sha256, header: X-WC-Webhook-Signature, format: "{base64}"}
    run: latest
    lock: {key: {json: /id}}
    retries: {for: 1h}
`
	r := newFixture(t, newApp(t), newMem(), retrying+presetRoute("retrying", ", mode: inbox"))
	r.expect(r.wooOrder("pending"), 200, "accepted")
	r.drainInbox("hook")
	r.expect(r.wooOrder("completed"), 503, "overload")
}

// drainInbox switches the drain on and waits until the one stored event has run.
func (r *fixture) drainInbox(scope string) {
	r.t.Helper()
	if err := dispatch.Drain.Set(r.t.Context(), fleet.Registry{Store: r.store, Namespace: "shop"}, scope, true, "operator", ""); err != nil {
		r.t.Fatal(err)
	}
	r.inbox.Start()
	r.awaitCause(lock.CauseResponded, 1)
}
