package proxy_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"oncegate/internal/testenv"
)

// lemonRoute returns a route for Lemon Squeezy, which retries only three times.
func lemonRoute(wait, settings string) string {
	return fmt.Sprintf("%sobjects: {lemonsqueezy: {wait: %s}}\nroutes: {shop: {path: /hook, provider: lemonsqueezy, secrets: %s, %s}}",
		longTimeouts, wait, secret, settings)
}

// lemonEvent returns the nth event about an order.
func (f *fixture) lemonEvent(order, n int) *http.Request {
	body := fmt.Sprintf(`{"meta":{"event_name":"order_refunded"},"data":{"type":"orders","id":"%d","attributes":{"updated_at":"%d"}}}`, order, n)
	return f.post("/hook", body, "X-Signature", mac(secret, body))
}

// Each event is sent only once, and the burst is longer than the queue for one lock.
func TestAutoLockLosesNothingBehindASlowHandler(t *testing.T) {
	t.Parallel()
	const burst = 80
	for name, settings := range map[string]string{"control": "mode: off", "locked": "lock: auto"} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, newApp(t), newMem(), lemonRoute("100ms", settings))
			_, release := f.app.hold(t)
			var responses []<-chan clientResponse
			for n := range burst {
				responses = append(responses, f.sendAsync(f.lemonEvent(1, n)))
			}
			testenv.Eventually(t, "the app has every event", func() bool { return f.app.count() == burst })
			release()
			allOK(t, responses...)
		})
	}
}

func TestAutoLockCoversEachPaymentOfABatch(t *testing.T) {
	t.Parallel()
	f := newPresetFixture(t, newMem(), "adyen", "lock: auto")
	other := newFixture(t, f.app, f.store, f.yaml)
	batch := func(code string, first, last int) string {
		var items []string
		for n := first; n <= last; n++ {
			items = append(items, fmt.Sprintf(`{"NotificationRequestItem":{"eventCode":%q,"pspReference":"P%d","merchantAccountCode":"Shop","success":"true"}}`, code, n))
		}
		return bodyOf(t, f.signed(`{"notificationItems":[`+strings.Join(items, ",")+`]}`))
	}
	// The second batch has more payments than one delivery can lock.
	wantSerialized(t, f.fixture, f.post("/hook", batch("PENDING", 1, 3)), other, other.post("/hook", batch("AUTHORISATION", 3, 30)))
}

func TestThinAndSnapshotCopiesTakeTurnsAcrossRoutes(t *testing.T) {
	t.Parallel()
	a, s := newApp(t), newMem()
	settings := longTimeouts + "objects: {stripe: {wait: 1m}}\n" + twoEndpoints("", "lock: auto", "lock: auto")
	one, other := newFixture(t, a, s, settings), newFixture(t, a, s, settings)
	const body = `{"id":"evt_2","type":"v1.checkout.session.completed","related_object":{"id":"cs_1"}}`
	thin := other.post("/stripe/webhook", body, "Stripe-Signature", stripeSignature(newSecret, body, now()))
	wantSerialized(t, one, one.checkout("evt_1", "completed", "cs_1"), other, thin)
}
