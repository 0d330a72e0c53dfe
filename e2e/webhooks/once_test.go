package webhooks

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"oncegate/e2e/harness"
)

// TestOnce checks the main guarantee: the app runs each event once, and every duplicate gets
// the first response. Duplicates arrive concurrently, out of order, and after a restart.
func TestOnce(t *testing.T) {
	const events, copies = 100, 20
	shop := harness.NewShop(t, harness.ShopOptions{})
	gate := binary.Serve(t, harness.Config{Upstream: shop.URL, Routes: harness.StripeRouteWith(harness.WaitsForTakeover)})
	sender := harness.NewSender()
	defer sender.Close()
	responses := make(firstResponses)

	work := harness.Deliveries(events, copies)
	responses.check(t, work, sender.SendAll(t.Context(), gate.URL+harness.WebhookPath, work, 64))
	if got := gate.Metric(t, "oncegate_deliveries_total", "route=stripe", "result=fresh"); got != events {
		t.Errorf("%v deliveries were fresh, want %d", got, events)
	}
	shopRanEachOnce(t, shop, events)

	for _, run := range shop.Runs(t) {
		if run.OncegateAttempt != "1" {
			t.Errorf("%s ran with Oncegate-Attempt %q", run.Event, run.OncegateAttempt)
		}
	}

	shuffled := harness.Deliveries(events, 3)
	rand.Shuffle(len(shuffled), func(i, j int) { shuffled[i], shuffled[j] = shuffled[j], shuffled[i] })
	responses.check(t, shuffled, sender.SendAll(t.Context(), gate.URL+harness.WebhookPath, shuffled, 64))

	gate.Stop(t)
	gate.Start(t)
	responses.check(t, shuffled, sender.SendAll(t.Context(), gate.URL+harness.WebhookPath, shuffled, 64))
	if got := gate.Metric(t, "oncegate_deliveries_total", "route=stripe", "result=replay"); got != float64(len(shuffled)) {
		t.Errorf("%v deliveries were replays after the restart, want %d", got, len(shuffled))
	}
	shopRanEachOnce(t, shop, events)
}

// TestOnceWhileStoppedAndStarted restarts oncegate gracefully under load. The senders retry
// failed deliveries, as providers do.
func TestOnceWhileStoppedAndStarted(t *testing.T) {
	const events, copies = 80, 5
	shop := harness.NewShop(t, harness.ShopOptions{})
	gate := binary.Serve(t, harness.Config{Upstream: shop.URL, Routes: harness.StripeRoute})

	work := harness.Deliveries(events, copies)
	responses := whileSending(t, work, []*harness.Gate{gate}, func(busy context.Context) {
		for busy.Err() == nil {
			pause(busy, 700*time.Millisecond)
			gate.Stop(t)
			gate.Start(t)
		}
	})
	make(firstResponses).check(t, work, responses)
	shopRanEachOnce(t, shop, events)
}

// TestOnceUnderKill kills oncegate at random times under load. An event may then run twice,
// but none may be lost, and every repeat must have a higher attempt number and be counted.
func TestOnceUnderKill(t *testing.T) {
	const events, copies = 200, 5
	shop := harness.NewShop(t, harness.ShopOptions{})
	// Requests from a killed oncegate process may still be queued for PHP-FPM, so app_limit
	// must allow for that on a busy machine.
	gate := binary.Serve(t, harness.Config{
		Upstream: shop.URL, Routes: harness.StripeRoute,
		Top: "lease: 3s\napp_limit: 8s\n",
	})

	var before int // runs that began before the gate's last start
	work := harness.Deliveries(events, copies)
	responses := whileSending(t, work, []*harness.Gate{gate}, func(busy context.Context) {
		for range 6 {
			pause(busy, time.Duration(100+rand.IntN(900))*time.Millisecond)
			gate.Kill(t)
			before = len(shop.Runs(t))
			gate.Start(t)
		}
	})
	allAccepted(t, work, responses)
	secondRuns := checkAttemptNumbers(t, shop, events, before)
	if got := gate.Metric(t, "oncegate_possible_second_runs_total"); got < float64(secondRuns) {
		t.Errorf("%v possible second runs were counted, and %d happened", got, secondRuns)
	}
}

// allAccepted checks that every delivery got a 2xx.
func allAccepted(t *testing.T, work []harness.Event, responses []harness.Response) {
	t.Helper()
	for i, resp := range responses {
		if !resp.OK() {
			t.Errorf("%s never got a 2xx: %v", work[i].ID, resp)
		}
	}
}

// checkAttemptNumbers checks that every event ran, and that each repeat had a higher attempt
// number. It returns the number of repeats. skip is the number of initial runs to leave out
// of that count.
func checkAttemptNumbers(t *testing.T, shop *harness.Shop, events, skip int) (secondRuns int) {
	t.Helper()
	attempts := make(map[string]int)
	runs := shop.Runs(t)
	for i, run := range runs {
		n, err := strconv.Atoi(run.OncegateAttempt)
		if err != nil {
			t.Fatalf("%s ran with Oncegate-Attempt %q", run.Event, run.OncegateAttempt)
		}
		before, again := attempts[run.Event]
		if again && n <= before {
			t.Errorf("%s ran again with attempt %d after attempt %d", run.Event, n, before)
		}
		if again && i >= skip {
			secondRuns++
		}
		attempts[run.Event] = n
	}
	if len(attempts) != events {
		t.Errorf("%d of %d events ran: the others are lost", len(attempts), events)
	}
	t.Logf("%d runs for %d events", len(runs), events)
	return secondRuns
}

// firstResponses maps each event ID to the body of its first 2xx.
type firstResponses map[string][]byte

// check verifies that every delivery got a 2xx with the same body as the event's first one.
func (f firstResponses) check(t *testing.T, work []harness.Event, responses []harness.Response) {
	t.Helper()
	var wrong []string
	for i, resp := range responses {
		id := work[i].ID
		first, known := f[id]
		switch {
		case !resp.OK():
			wrong = append(wrong, fmt.Sprintf("%s: %v", id, resp))
		case !known:
			f[id] = resp.Body
		case !bytes.Equal(first, resp.Body):
			wrong = append(wrong, fmt.Sprintf("%s got %q first, and then %q", id, first, resp.Body))
		}
	}
	if n := len(wrong); n > 0 {
		t.Errorf("%d of %d deliveries went wrong, such as:\n%s", n, len(responses), strings.Join(wrong[:min(n, 5)], "\n"))
	}
}

func shopRanEachOnce(t *testing.T, shop *harness.Shop, events int) {
	t.Helper()
	if n := shop.Payments(t); n != events {
		t.Errorf("%d payments for %d events", n, events)
	}
	if n := shop.Enrolments(t); n != events {
		t.Errorf("%d enrolments for %d events", n, events)
	}
	for _, run := range shop.Runs(t) {
		// The attempt number can exceed 1, because a claim that is abandoned during an
		// outage or shutdown uses up a number.
		if run.OncegateEvent != "stripe:"+run.Event || run.OncegateAttempt == "" {
			t.Errorf("%s ran with Oncegate-Event %q and Oncegate-Attempt %q", run.Event, run.OncegateEvent, run.OncegateAttempt)
		}
	}
}

// whileSending delivers the events to the replicas, retrying until each gets a 2xx, and
// calls disturb concurrently. disturb's context is cancelled when all deliveries have
// finished.
func whileSending(t *testing.T, work []harness.Event, gates []*harness.Gate, disturb func(busy context.Context)) (responses []harness.Response) {
	t.Helper()
	var urls []string
	for _, gate := range gates {
		urls = append(urls, gate.URL+harness.WebhookPath)
	}
	sender := harness.NewSender()
	defer sender.Close()
	busy, done := context.WithCancel(t.Context())
	var sending sync.WaitGroup
	sending.Go(func() {
		defer done()
		responses = sender.SendUntilOK(t.Context(), urls, work, 48)
	})
	disturb(busy)
	sending.Wait()
	return responses
}

// pause waits for d or until the deliveries are over.
func pause(busy context.Context, d time.Duration) {
	select {
	case <-busy.Done():
	case <-time.After(d):
	}
}
