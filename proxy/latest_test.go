package proxy_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"testing"

	"oncegate/lock"
)

const wooCommerceWithMollie = unhurried + `
objects:
  order: {wait: 1m}
pages:
  received: {path_matches: '^/checkout/order-received/\d+', turn: {of: order, key: {path: '^/checkout/order-received/(\d+)'}}}
routes:
  mollie: {path_prefix: /wc-api/mollie_wc_gateway_, provider: mollie-classic, turn: {of: order, key: {query: order_id}}, run: latest}
`

func (r *rig) mollie(order int, payment string) *http.Request {
	return r.post(fmt.Sprint("/wc-api/mollie_wc_gateway_ideal?order_id=", order), "id="+payment, "Content-Type", "application/x-www-form-urlencoded")
}

// numbered waits until the store has counted n notifications.
func (r *rig) numbered(n int) {
	r.t.Helper()
	eventually(r.t, func() bool {
		records, _ := r.store.List(r.t.Context(), lock.Filter{Namespace: "shop", Role: lock.RoleObject}, lock.Cursor{}, 100)
		sum := 0
		for _, record := range records {
			var series struct{ Arrived int }
			json.Unmarshal([]byte(record.Group), &series)
			sum += series.Arrived
		}
		return sum == n
	})
}

// whileFirstRuns sends notifications, each once the one before is numbered, and returns the
// bodies that reach the app after the first. All get 200.
func (r *rig) whileFirstRuns(t *testing.T, notifications ...*http.Request) (bodies []string) {
	arrived, release := r.app.hold(t)
	var answers []<-chan clientAnswer
	for i, req := range notifications {
		answers = append(answers, r.later(req))
		if i == 0 {
			<-arrived
		}
		r.numbered(i + 1)
	}
	r.hits(1)
	release()
	allOK(t, answers...)
	for _, h := range r.app.take()[1:] {
		bodies = append(bodies, h.body)
	}
	return bodies
}

func TestWooCommerceWithMollie(t *testing.T) {
	onStores(t, func(t *testing.T, open func(*testing.T) store) {
		a, s := newApp(t), open(t)
		one, other := newRig(t, a, s, wooCommerceWithMollie), newRig(t, a, s, wooCommerceWithMollie)
		got := one.whileFirstRuns(t, one.mollie(7, "tr_1"), other.mollie(7, "tr_1"), other.mollie(7, "tr_1"), other.mollie(7, "tr_1"),
			other.mollie(7, "tr_1"), other.mollie(7, "tr_of_a_stranger"))
		slices.Sort(got)
		if len(got) > 3 || !slices.Equal(slices.Compact(got), []string{"id=tr_1", "id=tr_of_a_stranger"}) {
			t.Errorf("after the first the app got %q", got)
		}
		other.exceptions("merged", 5-len(got))
		one.expect(one.mollie(7, "tr_1"), 200, "fresh") // the refund, which looks the same
		behind(t, one, one.mollie(8, "tr_2"), other, other.visit("/checkout/order-received/8/?key=wc_order_1"))
	})
}

func presetRoute(name, more string) string {
	return unhurried + "objects: {hook: {wait: 1m}}\nroutes: {hook: {path: /hook, provider: " + name + ", secrets: " + secret + more + "}}"
}

func (r *rig) wooOrder(topic, status string) *http.Request {
	body := `{"id":7,"status":"` + status + `"}`
	return r.post("/hook", body, "X-WC-Webhook-Signature", mac64(secret, body), "X-WC-Webhook-Topic", topic)
}

func TestWooCommerceGetsTheLastState(t *testing.T) {
	r := newRig(t, newApp(t), newMem(), presetRoute("woocommerce", ""))
	got := r.whileFirstRuns(t, r.wooOrder("order.updated", "pending"), r.wooOrder("order.updated", "on-hold"),
		r.wooOrder("order.updated", "completed"), r.wooOrder("order.deleted", "trash"), r.wooOrder("order.restored", "undone"))
	slices.Sort(got)
	if !slices.Equal(got, []string{`{"id":7,"status":"completed"}`, `{"id":7,"status":"trash"}`, `{"id":7,"status":"undone"}`}) {
		t.Errorf("after the first the app got %q", got)
	}
}

func TestDropboxIsEnforced(t *testing.T) {
	r := newRig(t, newApp(t), newMem(), presetRoute("dropbox", ""))
	const body = `{"list_folder":{"accounts":["dbid:1"]}}`
	ping := func(key string) *http.Request { return r.post("/hook", body, "X-Dropbox-Signature", mac(key, body)) }
	r.expect(ping("a stranger's"), 401, "unverified")
	if got := r.whileFirstRuns(t, ping(secret), ping(secret), ping(secret), ping(secret), ping(secret)); len(got) == 0 || len(got) > 2 {
		t.Errorf("%d further runs", len(got))
	}
	r.app.say(500, "no")
	r.expect(ping(secret), 500, "failed")
}
