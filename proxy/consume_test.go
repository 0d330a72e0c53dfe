package proxy_test

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"oncegate/delivery"
	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/queue/consume"
	"oncegate/telemetry/outcome"
)

// newQueueFixture starts a fixture with acmeRoute and a queue named enrol that has the given
// settings.
func newQueueFixture(t *testing.T, s store, storeTimeout, settings string) *fixture {
	t.Parallel()
	return newFixture(t, newApp(t), s, "store_timeout: "+storeTimeout+acmeRoute(jsonID)+
		"\nqueues:\n  enrol: {sqs: {url: 'http://sqs/1/enrol'}, path: /enrol, scope: enrol, "+settings+"}")
}

func messageOf(body string) *consume.Request {
	return &consume.Request{Scope: "enrol", Delivery: delivery.Delivery{Method: "POST", Header: http.Header{delivery.MessageHeader: {"m1"}}, Body: []byte(body)}}
}

func (r *fixture) consumes(body string, want consume.Verdict) consume.Result {
	r.t.Helper()
	got := r.messages.Consume(r.t.Context(), messageOf(body))
	if got.Verdict != want {
		r.t.Fatalf("%s: %+v, want verdict %d", body, got, want)
	}
	return got
}

func TestMessageVerdicts(t *testing.T) {
	r := newQueueFixture(t, newMem(), "20s", jsonID+", on_unknown: hold, max_body: 100")
	r.expect(r.acme(`{"id":"a"}`), 200, "fresh")
	r.consumes(`{"id":"a"}`, consume.Done) // the webhook's claim is in a different scope
	r.consumes(`{"id":"a"}`, consume.Duplicate)
	for _, body := range []string{`{"id":"a","other":1}`, `{}`, `{"id":`, `{"id":"large"}` + strings.Repeat(" ", 100)} {
		r.consumes(body, consume.Invalid)
	}
	r.wantHits(2)
	r.app.handle(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Retry-After", "7")
		w.WriteHeader(http.StatusTooManyRequests)
	})
	if got := r.consumes(`{"id":"b"}`, consume.Failed); got.RetryAfter != 7*time.Second {
		t.Errorf("RetryAfter = %v, want 7s", got.RetryAfter)
	}
	r.app.handle(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Retry-After", "1")
		w.WriteHeader(http.StatusServiceUnavailable)
	})
	if !r.consumes(`{"id":"b"}`, consume.Failed).Unavailable {
		t.Error("a 503 does not suggest an outage")
	}
	r.app.reply(500, "")
	r.consumes(`{"id":"b"}`, consume.Unknown)
	r.consumes(`{"id":"b"}`, consume.Held)
	for _, want := range []bool{true, false} {
		if stored, err := r.messages.Park(t.Context(), messageOf(`{"id":"b"}`), consume.Held); stored != want || err != nil {
			t.Errorf("stored: %t, %v", stored, err)
		}
	}
	r.consumes(`{"id":"b"}`, consume.Duplicate)
	r.wantHits(5)
}

func TestFailingMessageIsNeverHeldByDefault(t *testing.T) {
	t.Parallel()
	r := newFixture(t, newApp(t), newMem(), "max_unknown_attempts: 2"+acmeRoute(jsonID)+
		"\nqueues:\n  enrol: {sqs: {url: 'http://sqs/1/enrol'}, path: /enrol, scope: enrol, "+jsonID+"}")
	r.app.reply(500, "")
	for range 10 {
		r.consumes(`{"id":"a"}`, consume.Failed)
	}
	r.wantHits(10)
}

func TestMessageWithoutTriesIsParkedAsDeadLetter(t *testing.T) {
	for _, status := range []int{422, 500} {
		t.Run(http.StatusText(status), func(t *testing.T) {
			r, m := newQueueFixture(t, newMem(), "20s", jsonID), messageOf(`{"id":"a"}`)
			r.app.reply(status, "")
			r.consumes(`{"id":"a"}`, consume.Failed)
			m.Object = "customer"
			if _, err := r.messages.Park(t.Context(), m, consume.Failed); err != nil {
				t.Fatal(err)
			}
			if got := r.claim("enrol").State; got != lock.StateDead {
				t.Errorf("the claim is %v, want dead", got)
			}
			if !r.messages.NoneParked("enrol", []string{"customer"}) {
				t.Error("the dead letter blocks its object")
			}
		})
	}
}

func TestParkedMessageKeepsItsTries(t *testing.T) {
	r := newQueueFixture(t, newMem(), "20s", jsonID+", tries: 1")
	r.app.reply(500, "")
	if _, err := r.messages.Park(t.Context(), messageOf(`{"id":"a"}`), consume.Held); err != nil {
		t.Fatal(err)
	}
	r.inbox.Start()
	testenv.Eventually(t, "the message is a dead letter", func() bool { return r.claim("enrol").State == lock.StateDead })
	r.wantHits(1)
}

func TestInspectFindsHeldMessage(t *testing.T) {
	r, m := newQueueFixture(t, newMem(), "20s", jsonID+", on_unknown: hold"), messageOf(`{"id":"a"}`)
	r.app.reply(500, "")
	r.messages.Consume(t.Context(), m)
	if got := r.messages.Inspect(t.Context(), m); got != consume.Held {
		t.Errorf("Inspect = %d, want Held", got)
	}
}

func TestMessageThatIsParkedIsFoundAmongMany(t *testing.T) {
	r, m := newQueueFixture(t, newMem(), "20s", jsonID+", on_unknown: hold"), messageOf(`{"id":"a"}`)
	r.app.reply(500, "")
	r.consumes(`{"id":"a"}`, consume.Unknown)
	m.Object = "parked"
	if _, err := r.messages.Park(t.Context(), m, consume.Held); err != nil {
		t.Fatal(err)
	}
	for last, want := range map[string]bool{"parked": false, "other": true} {
		if r.messages.NoneParked("enrol", []string{"first", last}) != want {
			t.Errorf("with %s: want %t", last, want)
		}
	}
}

// newTightFixture starts a fixture with the given max_in_flight_bytes, an XML queue and an
// XML inbox route.
func newTightFixture(t *testing.T, s store, capacity, maxBody string) *fixture {
	return newFixture(t, newApp(t), s, "store_timeout: 20s\nmax_stored_response: 1KiB\nmax_in_flight_bytes: "+capacity+"\nmax_body: "+maxBody+
		acmeRoute("mode: inbox\neach: 'xml:/m/id'\nkey: {xml: /n}")+
		"\nqueues:\n  enrol: {sqs: {url: 'http://sqs/1/enrol'}, path: /enrol, scope: enrol, key: {xml: /m/id/n}}")
}

// costlyXML returns a document in which each 13-byte element needs about 700 bytes of memory
// to parse.
func costlyXML(id string, elements int) string {
	return "<m><id><n>" + id + "</n></id>" + strings.Repeat(`<a b="1"></a>`, elements) + "</m>"
}

func TestMessageThatNeverFitsIsRejected(t *testing.T) {
	t.Parallel()
	r := newTightFixture(t, newMem(), "1MiB", "64KiB")
	arrived, release := r.app.hold(t)
	defer release()
	first := make(chan consume.Result, 1)
	go func() { first <- r.messages.Consume(t.Context(), messageOf(costlyXML("a", 1000))) }()
	select {
	case <-arrived:
	case got := <-first:
		t.Fatalf("Consume returned %+v before the message reached the app", got)
	}
	r.consumes(costlyXML("b", 1000), consume.Unsent) // there is no capacity until the first message ends
	release()
	<-first
	r.consumes(costlyXML("b", 1000), consume.Done)
	if got := r.messages.Consume(t.Context(), messageOf(costlyXML("c", 2000))); got.Verdict != consume.Invalid || !strings.Contains(got.Reason, "max_in_flight_bytes") {
		t.Errorf("Consume = %+v, want Invalid because of max_in_flight_bytes", got)
	}
}

func TestRetriedMessageThatNeverFitsIsDeadAgain(t *testing.T) {
	t.Parallel()
	r := newTightFixture(t, newMem(), "1MiB", "64KiB")
	r.becomes("enrol", r.retryRejected(costlyXML("a", 2000))[0], lock.StateDead)
	r.wantHits(0)
}

func TestStoredEventThatNeverFitsSpendsTries(t *testing.T) {
	for name, capacity := range map[string]string{"parsed document": "1MiB", "body": "16KiB"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newMem()
			unlimited := newTightFixture(t, s, "64MiB", "64KiB")
			unlimited.expect(unlimited.acme(costlyXML("a", 2000)), 200, "accepted")
			r := newTightFixture(t, s, capacity, "8KiB")
			r.inbox.Start()
			testenv.Eventually(t, "a try is counted", func() bool { return r.claim("").Schedule.Tries > 0 })
			r.wantHits(0)
		})
	}
}

func TestMessageWaitsForItsPendingWrite(t *testing.T) {
	s := &faultyStore{store: newMem()}
	r := newQueueFixture(t, s, "300ms", jsonID+", on_unknown: hold")
	s.fail(func(_ context.Context, batch []lock.Change) error {
		if len(batch) > 0 && batch[0].Next.State == lock.StateDone {
			return lock.ErrUnavailable
		}
		return nil
	})
	try := func() consume.Verdict { return r.messages.Consume(t.Context(), messageOf(`{"id":"a"}`)).Verdict }
	waits := func() bool {
		if v := try(); v != consume.Busy && v != consume.Unsent {
			t.Fatalf("got verdict %d before the outcome was saved", v)
		}
		return r.app.count() > 0
	}
	testenv.Eventually(t, "the message has reached the app", waits)
	waits()
	s.fail(nil)
	testenv.Eventually(t, "the message can be acknowledged", func() bool { return try() == consume.Duplicate })
	r.wantHits(1)
}

func TestMessageWithSameIDAndNewPayloadRuns(t *testing.T) {
	r := newQueueFixture(t, newMem(), "20s", "")
	r.consumes("one", consume.Done)
	r.consumes("one", consume.Duplicate)
	r.consumes("other", consume.Done)
}

func TestGeneratedIDIsNotUsedAsKey(t *testing.T) {
	newQueueFixture(t, newMem(), "20s", "key: {header: ce-id}").consumes("{}", consume.Invalid)
}

func TestMessageIsRunAgainByAnOperator(t *testing.T) {
	r := newQueueFixture(t, newMem(), "20s", "store_requests: until-done, secrets: whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSx")
	r.app.reply(422, "")
	r.consumes("body", consume.Failed)
	first, claim := r.app.last(t).header, r.claim("enrol")
	records, err := r.store.Read(t.Context(), []lock.Key{claim.Key})
	if err != nil {
		t.Fatal(err)
	}
	stored, _ := lock.Unseal(records[0].Request)
	if _, err := r.engine.CanResend(claim.Key, stored); err != nil {
		t.Fatal(err)
	}
	r.app.reply(200, "")
	if out, err := r.engine.Resend(t.Context(), "enrol", stored); err != nil || out.Result != outcome.Fresh {
		t.Fatalf("Resend = %+v, %v; want fresh", out, err)
	}
	got := r.app.last(t)
	got.wantTarget(t, "/enrol")
	got.wantBody(t, "body")
	wantHeader(t, got.header, "Webhook-Id", first.Get("Webhook-Id"))
	wantHeaderSet(t, got.header, "Webhook-Signature")
}
