package proxy_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"testing"

	"oncegate/internal/testenv"
	"oncegate/lock"
)

const wooCommerceWithMollie = longTimeouts + `
objects:
  order: {wait: 1m}
pages:
  received: {path_matches: '^/checkout/order-received/\d+', lock: {object: order, key: {path: '^/checkout/order-received/(\d+)'}}}
routes:
  mollie: {path_prefix: /wc-api/mollie_wc_gateway_, provider: mollie-classic, lock: {object: order, key: {query: order_id}}, run: latest}
`

func (f *fixture) mollie(order int, payment string) *http.Request {
	return f.post(fmt.Sprint("/wc-api/mollie_wc_gateway_ideal?order_id=", order), "id="+payment, "Content-Type", "application/x-www-form-urlencoded")
}

// awaitLine waits until the store lists n waiting notifications.
func (f *fixture) awaitLine(n int) {
	f.t.Helper()
	testenv.Eventually(f.t, fmt.Sprint(n, " notifications are waiting"), func() bool {
		records, _ := f.store.List(f.t.Context(), lock.Filter{Namespace: "shop"}, lock.Cursor{}, 100)
		sum := 0
		for _, record := range records {
			var entries []any
			json.Unmarshal(record.Value, &entries)
			sum += len(entries)
		}
		return sum == n
	})
}

func (a *app) takeBodies() (bodies []string) {
	for _, h := range a.take() {
		bodies = append(bodies, h.body)
	}
	return bodies
}

// burst sends the notifications in order while the app blocks on the first. It checks that
// all get 200, and returns the bodies that reach the app.
func (f *fixture) burst(t *testing.T, notifications ...*http.Request) []string {
	arrived, release := f.app.hold(t)
	var responses []<-chan clientResponse
	for i, req := range notifications {
		responses = append(responses, f.sendAsync(req))
		if i == 0 {
			<-arrived
		}
		f.awaitLine(i)
	}
	f.wantHits(1)
	release()
	allOK(t, responses...)
	return f.app.takeBodies()
}

func TestMollieLosesNoNotification(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, open func(*testing.T) store) {
		a, s := newApp(t), open(t)
		one, other := newFixture(t, a, s, wooCommerceWithMollie), newFixture(t, a, s, wooCommerceWithMollie)
		got := one.burst(t, one.mollie(7, "tr_1"), other.mollie(7, "tr_1"), one.mollie(7, "tr_2"), other.mollie(7, "tr_1"), one.mollie(7, "tr_1"))
		if !slices.Equal(got, []string{"id=tr_1", "id=tr_1", "id=tr_2", "id=tr_1", "id=tr_1"}) {
			t.Errorf("the app got %q", got)
		}
		one.expect(one.mollie(7, "tr_1"), 200, "fresh") // a later refund has an identical notification
		wantSerialized(t, one, one.mollie(8, "tr_2"), other, other.visit("/checkout/order-received/8/?key=wc_order_1"))
	})
}

func presetRoute(name, more string) string {
	return longTimeouts + "objects: {hook: {wait: 1m}}\nroutes: {hook: {path: /hook, provider: " + name + ", secrets: " + secret + more + "}}"
}

// wooStatuses are the successive states of one order. Some repeat, but none is a duplicate.
var wooStatuses = []string{"pending", "on-hold", "pending", "processing", "on-hold", "processing", "completed", "refunded"}

func wooBody(status string) string { return `{"id":7,"status":"` + status + `"}` }

func wooBodies() (bodies []string) {
	for _, status := range wooStatuses {
		bodies = append(bodies, wooBody(status))
	}
	return bodies
}

func (f *fixture) wooOrder(status string) *http.Request {
	body := wooBody(status)
	return f.post("/hook", body, "X-WC-Webhook-Signature", mac64(secret, body), "X-WC-Webhook-Topic", "order.updated")
}

func TestWooCommerceEndsWithTheLastState(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, open func(*testing.T) store) {
		a, s := newApp(t), open(t)
		settings := presetRoute("woocommerce", "")
		replicas := []*fixture{newFixture(t, a, s, settings), newFixture(t, a, s, settings)}
		var notifications []*http.Request
		for i, status := range wooStatuses {
			notifications = append(notifications, replicas[i%2].wooOrder(status))
		}
		if got := replicas[0].burst(t, notifications...); !slices.Equal(got, wooBodies()) {
			t.Errorf("the app got %q", got)
		}
	})
}

func TestDropboxIsEnforced(t *testing.T) {
	t.Parallel()
	f := newFixture(t, newApp(t), newMem(), presetRoute("dropbox", ""))
	const body = `{"list_folder":{"accounts":["dbid:1"]}}`
	ping := func(key string) *http.Request { return f.post("/hook", body, "X-Dropbox-Signature", mac(key, body)) }
	f.expect(ping("wrong secret"), 401, "unverified")
	if got := f.burst(t, ping(secret), ping(secret), ping(secret)); len(got) != 3 {
		t.Errorf("%d runs, want 3", len(got))
	}
	f.app.reply(500, "no")
	f.expect(ping(secret), 500, "failed")
}
