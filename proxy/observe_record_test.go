package proxy_test

import (
	"context"
	"fmt"
	"net/http"
	"testing"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/proxy"
)

// A stalledStore accepts no writes until resume is closed.
type stalledStore struct {
	store
	resume chan struct{}
}

func (s stalledStore) Apply(ctx context.Context, batch []lock.Change) ([]lock.Result, error) {
	<-s.resume
	return s.store.Apply(ctx, batch)
}

func TestObserveDoesNotWaitForTheStore(t *testing.T) {
	t.Parallel()
	s := stalledStore{newMem(), make(chan struct{})}
	defer close(s.resume)
	f := newFixture(t, newApp(t), s, acmeRoute(jsonID+"\nmode: observe"))
	for range 3 {
		f.expect(f.acme(`{"id":"evt_1"}`), 200, "observed")
	}
	f.inFlight(0)
}

func TestObserveRecordsOnlyVerifiedSuccesses(t *testing.T) {
	t.Parallel()
	f := newFixture(t, newApp(t), newMem(), acmeRoute(jsonID+"\nmode: observe")+
		"  open: {path: /open, verify: none, key: {json: /id}, mode: observe}\n")
	f.expect(f.acme(`{"id":"good"}`), 200, "observed")
	f.expect(f.post("/hooks/acme", `{"id":"forged"}`, "X-Sig", "forged"), 200, "observed")
	f.expect(f.post("/open", `{"id":"unsigned"}`), 200, "observed")
	f.app.reply(500, "")
	f.expect(f.acme(`{"id":"failed"}`), 500, "observed")
	testenv.Eventually(t, "the deliveries are counted", func() bool { return f.metric(`oncegate_deliveries_total{result="observed",route="acme"}`) == "3" })
	if err := f.gate.Close(t.Context()); err != nil { // waits for the writes
		t.Fatal(err)
	}
	if got := f.records(); got != 1 {
		t.Errorf("number of records = %v, want 1", got)
	}
	c := f.claim("acme")
	if c.Text != "good" {
		t.Errorf(`recorded event = %q, want "good"`, c.Text)
	}
	if c.State != lock.StateDone {
		t.Errorf("state = %v, want %v", c.State, lock.StateDone)
	}
	if c.Request != nil {
		t.Errorf("stored request = %q, want none", c.Request)
	}
}

func TestObserveDoesNotRecordAnUnknownStatus(t *testing.T) {
	t.Parallel()
	f := newFixture(t, newApp(t), newMem(), acmeRoute(jsonID+"\nmode: observe\nunknown_statuses: [5xx, 202]"))
	f.app.reply(202, "")
	f.expect(f.acme(`{"id":"evt_1"}`), 202, "observed")
	testenv.Eventually(t, "the delivery is counted", func() bool { return f.metric(`oncegate_deliveries_total{result="observed",route="acme"}`) == "1" })
	if err := f.gate.Close(t.Context()); err != nil { // waits for the writes
		t.Fatal(err)
	}
	if n := f.records(); n != 0 {
		t.Errorf("%d records, want none", n)
	}
}

func TestObserveRecordsNothingIfSuccessDependsOnTheBody(t *testing.T) {
	t.Parallel()
	f := newPresetFixture(t, newMem(), "multisafepay", "mode: observe")
	f.app.reply(200, "failed")
	f.expect(f.sample(), 200, "observed")
	testenv.Eventually(t, "the delivery is counted", func() bool { return f.metric(`oncegate_deliveries_total{result="observed",route="shop"}`) == "1" })
	if err := f.gate.Close(t.Context()); err != nil { // waits for the writes
		t.Fatal(err)
	}
	if n := f.records(); n != 0 {
		t.Errorf("%d records, want none", n)
	}
}

func TestOnlyASignedNotificationPassesTheTrial(t *testing.T) {
	t.Parallel()
	f := newPresetFixture(t, newMem(), "woocommerce", "mode: observe")
	f.expect(f.post("/hook", "webhook_id=7", "Content-Type", "application/x-www-form-urlencoded"), 200, "observed")
	testenv.Eventually(t, "the ping is reported", func() bool { return f.reports.Load() == 1 })
	if got := f.passed.Load(); got != 0 {
		t.Fatalf("after an unsigned ping: %d deliveries passed, want 0", got)
	}
	f.expect(f.sample(), 200, "observed")
	testenv.Eventually(t, "the signed notification has passed", func() bool { return f.passed.Load() == 1 })
}

// Waiting for the app would let strangers use up the capacity for pages by sending and leaving.
func TestObserveStopsWaitingWhenItsSenderLeaves(t *testing.T) {
	t.Parallel()
	f := newFixture(t, newApp(t), newMem(), acmeRoute(jsonID+"\nmode: observe"))
	arrived, _ := f.app.hold(t)
	ctx, leave := context.WithCancel(t.Context())
	response := f.sendAsync(f.acme(`{"id":"evt_1"}`).WithContext(ctx))
	<-arrived
	leave()
	<-response
	testenv.Eventually(t, "the delivery is reported", func() bool { return f.reports.Load() == 1 })
}

func TestReplicasCountEachOthersDuplicates(t *testing.T) {
	t.Parallel()
	routes := acmeRoute(jsonID+"\nmode: observe") + "  open: {path: /open, verify: none, key: {json: /id}, mode: observe}\n"
	for name, test := range map[string]struct {
		route    string
		statuses [2]int // from the app of each replica
	}{
		"both succeed":         {"acme", [2]int{200, 200}},
		"the first one fails":  {"acme", [2]int{500, 200}},
		"the second one fails": {"acme", [2]int{200, 500}},
		"unsigned":             {"open", [2]int{200, 200}},
	} {
		t.Run(name, func(t *testing.T) {
			shared := newMem()
			replicas := []*fixture{newFixture(t, newApp(t), shared, routes), newFixture(t, newApp(t), shared, routes)}
			const events = 8
			for i, f := range replicas {
				f.app.reply(test.statuses[i], "")
				for event := range events {
					body := fmt.Sprintf(`{"id":"evt_%d"}`, event)
					req := f.acme(body)
					if test.route == "open" {
						req = f.post("/open", body)
					}
					f.expect(req, test.statuses[i], "observed")
				}
				deliveries := fmt.Sprintf(`oncegate_deliveries_total{result="observed",route=%q}`, test.route)
				testenv.Eventually(t, "the deliveries are counted", func() bool { return f.metric(deliveries) == fmt.Sprint(events) })
			}
			duplicates := fmt.Sprintf(`oncegate_duplicates_total{route=%q}`, test.route)
			testenv.Eventually(t, "the duplicates are counted", func() bool { return replicas[1].metric(duplicates) == fmt.Sprint(events) })
			if got := replicas[0].metric(duplicates); got != "" && got != "0" {
				t.Errorf("the first replica counted %s duplicates, want none", got)
			}
		})
	}
}

func TestUnsignedEventsCannotFillTheStore(t *testing.T) {
	t.Parallel()
	f := newFixture(t, newApp(t), newMem(), acmeRoute(jsonID)+"  open: {path: /open, verify: none, each: /events, key: {json: /id}, mode: observe}\n")
	const batch = 500
	for first := 0; first < proxy.MaxUnsignedPerHour+batch; first += batch {
		var ids []string
		for i := range batch {
			ids = append(ids, fmt.Sprint("e", first+i))
		}
		f.expect(f.post("/open", eventsOf(ids...)), 200, "observed")
	}
	f.handler.AwaitReports()
	counts, err := f.store.Count(t.Context(), "shop")
	if err != nil {
		t.Fatal(err)
	}
	stored := 0
	for _, n := range counts.Claims {
		stored += n
	}
	if stored != proxy.MaxUnsignedPerHour {
		t.Errorf("%d events were remembered, want %d", stored, proxy.MaxUnsignedPerHour)
	}
}

func TestObservedRedirectIsRecorded(t *testing.T) {
	t.Parallel()
	const redirectsSucceed = jsonID + "\nsuccess: [302 /thanks]"
	a, s := newApp(t), newMem()
	a.handle(http.RedirectHandler("/thanks", http.StatusFound).ServeHTTP)
	observing := newFixture(t, a, s, acmeRoute(redirectsSucceed+"\nmode: observe"))
	observing.expect(observing.acme(`{"id":1}`), 302, "observed")
	testenv.Eventually(t, "the event is recorded", func() bool { return len(observing.claims("acme")) == 1 })
	enforcing := newFixture(t, a, s, acmeRoute(redirectsSucceed))
	enforcing.expect(enforcing.acme(`{"id":1}`), 200, "replay")
}

func TestObserveDoesNotRecordACrash(t *testing.T) {
	t.Parallel()
	f := newFixture(t, newApp(t), newMem(), acmeRoute(jsonID+"\nmode: observe"))
	f.app.reply(200, "\nFatal error: Uncaught Error in /a.php on line 3\n")
	f.expect(f.acme(`{"id":"evt_1"}`), 200, "observed")
	testenv.Eventually(t, "the delivery is counted", func() bool { return f.metric(`oncegate_deliveries_total{result="observed",route="acme"}`) == "1" })
	if err := f.gate.Close(t.Context()); err != nil { // waits for the writes
		t.Fatal(err)
	}
	if got := f.records(); got != 0 {
		t.Errorf("number of records = %v, want 0", got)
	}
}
