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

func (f *fixture) awaitCause(why lock.Cause, n int) []lock.Record {
	f.t.Helper()
	testenv.Eventually(f.t, fmt.Sprint(n, " claims have the cause ", why), func() bool { return len(f.claimsWithCause(why)) == n })
	return f.claimsWithCause(why)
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
			f := replicas[i%2]
			f.expect(f.wooOrder(status), 200, "accepted")
		}
		for _, f := range replicas {
			f.inbox.Start()
		}
		replicas[0].awaitCause(lock.CauseResponded, len(wooStatuses))
		if got := a.takeBodies(); !slices.Equal(got, wooBodies()) {
			t.Errorf("the app got %q", got)
		}
	})
}

func TestForgedNotificationDoesNotBlockTheInbox(t *testing.T) {
	t.Parallel()
	f := newFixture(t, newApp(t), newMem(), "mode: inbox\n"+wooCommerceWithMollie)
	f.inbox.Start()
	f.app.reply(http.StatusNotFound, "")
	f.expect(f.mollie(7, "tr_forged"), 200, "accepted")
	f.awaitCause(lock.CauseResponded, 1)
	f.app.reply(http.StatusOK, "")
	for range 3 {
		f.expect(f.mollie(7, "tr_1"), 200, "accepted")
	}
	f.awaitCause(lock.CauseResponded, 4)
}

func TestDrainingInboxRunsUnorderedNotificationsDirectly(t *testing.T) {
	t.Parallel()
	f := newFixture(t, newApp(t), newMem(), "mode: inbox\n"+wooCommerceWithMollie)
	f.expect(f.mollie(7, "tr_1"), 200, "accepted")
	f.drainInbox("mollie")
	f.expect(f.mollie(7, "tr_1"), 200, "fresh")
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
	f := newFixture(t, newApp(t), newMem(), retrying+presetRoute("retrying", ", mode: inbox"))
	f.expect(f.wooOrder("pending"), 200, "accepted")
	f.drainInbox("hook")
	f.expect(f.wooOrder("completed"), 503, "overload")
}

// drainInbox switches the drain on and waits until the one stored event has run.
func (f *fixture) drainInbox(scope string) {
	f.t.Helper()
	if err := dispatch.Drain.Set(f.t.Context(), fleet.Registry{Store: f.store, Namespace: "shop"}, scope, true, "operator", ""); err != nil {
		f.t.Fatal(err)
	}
	f.inbox.Start()
	f.awaitCause(lock.CauseResponded, 1)
}
