package engine_test

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/engine/enginetest"
	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/telemetry/outcome"
)

func TestLockTimeoutRejectsByDefault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, "objects: {acme: {wait: 1ms}}"+acmeRoute("each: /events\nkey: {json: /id}\nlock: {key: {json: /order}}"))
		release := f.App.Block()
		first := f.start(`{"events":[{"id":1,"order":7},{"id":2,"order":8}]}`)
		const second = `{"events":[{"id":3,"order":9},{"id":4,"order":"8"}]}`
		wantHeader(t, f.expect(second, 503, outcome.Busy).header(), "Retry-After", "5")
		if got := f.Claim("#3"); got.State != lock.StateReleased || got.Cause != lock.CauseWaiting {
			t.Errorf("the claim is %s (%s), want released (waiting)", got.State, got.Cause)
		}
		release()
		first().want(t, 200, outcome.Fresh)
		f.expect(second, 200, outcome.Fresh)
		f.App.WantCount(2)
	})
}

func TestNotificationThatWaitsTooLong(t *testing.T) {
	const route = "objects: {hook: {wait: 1ms}}\nroutes: {hook: {path: /hook, %s}}"
	enginetest.Run(t, "is rejected if the provider retries", func(t *testing.T) {
		f := newFixture(t, fmt.Sprintf(route, "provider: mollie-classic, run: latest, lock: {key: {json: /id}}"))
		release := f.App.Block()
		first := f.start(`{"id":7}`)
		wantHeader(t, f.expect(`{"id":7}`, 503, outcome.Busy).header(), "Retry-After", "5")
		release()
		first().want(t, 200, outcome.Fresh)
		f.App.WantCount(1)
	})
	enginetest.Run(t, "runs without the lock if the provider never retries", func(t *testing.T) {
		f := newFixture(t, fmt.Sprintf(route, "provider: woocommerce, secrets: "+secret))
		release := f.App.Block()
		first := f.start(`{"id":7,"status":"pending"}`, "X-WC-Webhook-Topic", "order.updated")
		second := f.start(`{"id":7,"status":"completed"}`, "X-WC-Webhook-Topic", "order.updated")
		f.App.WantCount(1)
		time.Sleep(time.Second)
		f.App.WantCount(2)
		release()
		first().want(t, 200, outcome.Fresh)
		second().want(t, 200, outcome.Fresh)
	})
}

// lemonRoute returns a route for Lemon Squeezy, which retries only three times.
func lemonRoute(wait, settings string) string {
	return fmt.Sprintf("objects: {lemonsqueezy: {wait: %s}}\nroutes: {shop: {path: /hook, provider: lemonsqueezy, secrets: %s, %s}}", wait, secret, settings)
}

// lemonEvent returns the nth event about an order.
func lemonEvent(order, n int) string {
	return fmt.Sprintf(`{"meta":{"event_name":"order_refunded"},"data":{"type":"orders","id":"%d","attributes":{"updated_at":"%d"}}}`, order, n)
}

func TestBurstForOneObjectDoesNotDelayAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, lemonRoute("5m", "lock: auto"))
		release := f.App.Block()
		var burst []func() result
		for n := range 30 {
			burst = append(burst, f.start(lemonEvent(1, n)))
		}
		f.App.Reply(200, "")
		f.expect(lemonEvent(2, 1), 200, outcome.Fresh)
		f.App.WantCount(2)
		release()
		for _, await := range burst {
			await().want(t, 200, outcome.Fresh)
		}
	})
}

func TestAutoLockLosesNothingAfterAKilledHandler(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for settings, want := range map[string]int{
			"":           200,
			"lock: auto": 200,
			"lock: {object: lemonsqueezy, key: {json: /data/id}}": 503,
		} {
			f := newFixture(t, lemonRoute("20ms", "app_limit: 5m, "+settings))
			f.App.Reply(502, "")
			f.send(lemonEvent(1, 1))
			f.App.Reply(200, "")
			if got := f.send(lemonEvent(1, 2)).report.Status; got != want {
				t.Errorf("with %q, the next event got status %d, want %d", settings, got, want)
			}
		}
	})
}

func TestEventThatStopsWaitingIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, lemonRoute("20ms", "app_limit: 5m, lock: auto"))
		f.App.Reply(502, "")
		if f.send(lemonEvent(1, 1)).report.Unlocked {
			t.Error("the first event is reported as unlocked")
		}
		f.App.Reply(200, "")
		if f.expect(lemonEvent(2, 1), 200, outcome.Fresh).report.Unlocked {
			t.Error("an event for another order is reported as unlocked")
		}
		if !f.expect(lemonEvent(1, 2), 200, outcome.Fresh).report.Unlocked {
			t.Error("the event that stopped waiting is not reported as unlocked")
		}
	})
}

func TestAutoLockInAnInboxOutlastsAKilledHandler(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, lemonRoute("20ms", "lock: auto, mode: inbox, app_limit: 1s, on_unknown: hold"))
		f.Inbox.Start()
		f.App.Reply(502, "")
		f.expect(lemonEvent(1, 1), 200, outcome.Accepted)
		testenv.Eventually(t, "the first event has reached the app", func() bool { return f.App.Count() == 1 })
		f.App.Reply(200, "")
		for n := 2; n <= 4; n++ {
			f.expect(lemonEvent(1, n), 200, outcome.Accepted)
		}
		testenv.Eventually(t, "the other events are done", func() bool {
			done := slices.DeleteFunc(f.Claims(), func(c lock.Record) bool { return c.State != lock.StateDone })
			return len(done) == 3
		})
		f.App.WantCount(4)
	})
}

func TestHeldEventDoesNotKeepItsObjectLocked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, lemonRoute("20ms", "lock: auto, on_unknown: hold, unknown_statuses: [500]"))
		f.App.Reply(500, "")
		f.send(lemonEvent(1, 1))
		f.App.Reply(200, "")
		f.expect(lemonEvent(1, 1), 503, outcome.Held)
		f.expect(lemonEvent(1, 2), 200, outcome.Fresh)
		if got := f.sum(lemonLocksTaken); got != 2 {
			t.Errorf("%d events got the lock at once, want 2", got)
		}
	})
}

const lemonLocksTaken = `oncegate_object_locks_total{holder="delivery",object="lemonsqueezy",result="taken"`

func TestEventWithoutAnObjectTakesNoLock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for name, body := range map[string]string{
			"stripe": `{"id":"evt_1","type":"customer.updated","data":{"object":{"id":"cus_1"}}}`,
			"paddle": `{"event_id":"evt_1","event_type":"product.updated","data":{"id":"pro_1"}}`,
			"square": `{"event_id":"1","type":"catalog.version.updated","data":{"id":"1"}}`,
		} {
			f := newFixture(t, "public_url: https://shop.test\nroutes: {shop: {path: /hook, lock: auto, provider: "+name+", secrets: "+secret+"}}")
			f.expect(body, 200, outcome.Fresh)
			if got := f.sum("oncegate_object_locks_total"); got != 0 {
				t.Errorf("%s: got %d locks, want 0", name, got)
			}
		}
	})
}
