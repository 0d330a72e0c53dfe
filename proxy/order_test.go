package proxy_test

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/object"
)

// longTimeouts prevents timeouts on a slow machine.
const longTimeouts = "store_timeout: 1m\nlease: 5m\n"

const stripeCheckout = longTimeouts + `
objects:
  checkout: {wait: 1m, on_timeout: forward}
pages:
  thanks: {path: /checkout/success, lock: {object: checkout, key: {query: session_id}}}
routes:
  stripe:
    path: /stripe/webhook
    provider: stripe
    secrets: ` + secret + `
    lock:
      - {when: {json: /type, in: [checkout.session.completed, checkout.session.expired]}, object: checkout, key: {json: /data/object/id}}
`

func (f *fixture) checkout(id, what, session string) *http.Request {
	return f.stripe(fmt.Sprintf(`{"id":%q,"type":"checkout.session.%s","data":{"object":{"id":%q}}}`, id, what, session))
}

func (f *fixture) visit(target string, header ...string) *http.Request {
	req := f.post(target, "", header...)
	req.Method = http.MethodGet
	return req
}

// sum adds up the metric series that start with prefix.
func (f *fixture) sum(prefix string) (sum int) {
	for line := range strings.Lines(f.scrape()) {
		if fields := strings.Fields(line); strings.HasPrefix(line, prefix) {
			n, _ := strconv.Atoi(fields[len(fields)-1])
			sum += n
		}
	}
	return sum
}

// awaitPolling waits for two more store reads, which show that a request is waiting for a
// lock.
func (f *fixture) awaitPolling() {
	f.t.Helper()
	const reads = `oncegate_store_round_trip_duration_seconds_count{op="read"`
	before := f.sum(reads)
	testenv.Eventually(f.t, "the store is polled", func() bool { return f.sum(reads) >= before+2 })
}

func allOK(t *testing.T, responses ...<-chan clientResponse) {
	t.Helper()
	for i, c := range responses {
		if resp := <-c; resp.status != 200 {
			t.Errorf("response %d: %d %s (%v)", i, resp.status, resp.result, resp.err)
		}
	}
}

// wantSerialized checks that the second request reaches the app only after the first has
// ended.
func wantSerialized(t *testing.T, one *fixture, first *http.Request, other *fixture, second *http.Request) {
	t.Helper()
	one.app.take()
	arrived, release := one.app.hold(t)
	a := one.sendAsync(first)
	<-arrived
	b := other.sendAsync(second)
	other.awaitPolling()
	one.wantHits(1)
	release()
	allOK(t, a, b)
	one.wantHits(2)
}

func TestStripeCheckout(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, open func(*testing.T) store) {
		a, s := newApp(t), open(t)
		one, other := newFixture(t, a, s, stripeCheckout), newFixture(t, a, s, stripeCheckout)
		wantSerialized(t, one, one.checkout("evt_1", "completed", "cs_1"), other, other.checkout("evt_2", "expired", "cs_1"))
		wantSerialized(t, one, one.checkout("evt_3", "completed", "cs_2"), other, other.visit("/checkout/success?session_id=cs_2"))
		wantSerialized(t, one, one.visit("/index.php/checkout/success/?session_id=cs_3"), other, other.checkout("evt_4", "completed", "cs_3"))
		if n := other.sum(`oncegate_object_locks_total{holder="delivery",object="checkout",result="waited"`); n != 2 {
			t.Errorf("%d deliveries are counted to have waited, want 2", n)
		}
		one.expect(one.checkout("evt_5", "of_no_rule", "cs_1"), 200, "fresh")
		testenv.Eventually(t, "the locks are released", func() bool { return one.locks("checkout") == 0 })
	})
}

func (f *fixture) locks(kind string) int {
	list, err := f.store.List(f.t.Context(), lock.Filter{Namespace: "shop", Scope: object.ScopePrefix + kind}, lock.Cursor{}, 1000)
	if err != nil {
		f.t.Fatal(err)
	}
	return len(list)
}

// An object lock adds one round trip to take it, even if another replica locked the object before.
// Its release shares a round trip with the outcome.
func TestLockCostsOneRoundTrip(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, open func(*testing.T) store) {
		a, s := newApp(t), open(t)
		replicas := []*fixture{newFixture(t, a, s, stripeCheckout), newFixture(t, a, s, stripeCheckout)}
		for i := range 6 {
			f := replicas[i%2]
			f.expect(f.checkout(fmt.Sprint("evt_", i), "expired", "cs_1"), 200, "fresh")
			testenv.Eventually(t, "the lock is released", func() bool { return f.locks("checkout") == 0 })
		}
		for _, f := range replicas {
			const count = "oncegate_store_round_trip_duration_seconds_count"
			roundTrips, records := f.sum(count), f.roundTripRecords.Load()
			if roundTrips != 3*3 || records != 3*4 {
				t.Errorf("three events took %d round trips with %d records, want 9 and 12", roundTrips, records)
			}
		}
	})
}

// claimsWithCause returns the claims that have the given cause.
func (f *fixture) claimsWithCause(why lock.Cause) []lock.Record {
	list, err := f.store.List(f.t.Context(), lock.Filter{Namespace: "shop", Cause: why}, lock.Cursor{}, 1000)
	if err != nil {
		f.t.Fatal(err)
	}
	return list
}

func TestEventsWaitForLockAsLongAsTheirSenderAllows(t *testing.T) {
	t.Parallel()
	f := newFixture(t, newApp(t), newMem(), longTimeouts+acmeRouteFrom("sender_timeout: 1m", "lock: {key: {json: /customer}}"))
	event := func(id int) *http.Request { return f.acme(fmt.Sprintf(`{"id":%d,"customer":"c"}`, id)) }
	f.alone(event(1), event(2), event(3), event(4))

	arrived, release := f.app.hold(t)
	first := f.sendAsync(event(1))
	<-arrived
	time.AfterFunc(5*time.Second, release)
	for _, response := range []<-chan clientResponse{first, f.sendAsync(event(2)), f.sendAsync(event(3)), f.sendAsync(event(4))} {
		if got := <-response; got.status != 200 {
			t.Errorf("got %d %s, want 200", got.status, got.result)
		}
	}
}
