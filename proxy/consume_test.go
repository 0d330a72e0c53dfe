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

// newQueueRig has acmeRoute, and the queue enrol with further settings.
func newQueueRig(t *testing.T, s store, storeTimeout, settings string) *rig {
	t.Parallel()
	return newRig(t, newApp(t), s, "store_timeout: "+storeTimeout+acmeRoute(jsonID)+
		"\nqueues:\n  enrol: {sqs: {url: 'http://sqs/1/enrol'}, path: /enrol, scope: enrol, "+settings+"}")
}

func messageOf(body string) *consume.Request {
	return &consume.Request{Scope: "enrol", Delivery: delivery.Delivery{Method: "POST", Header: http.Header{delivery.MessageHeader: {"m1"}}, Body: []byte(body)}}
}

func (r *rig) consumes(body string, want consume.Verdict) consume.Result {
	r.t.Helper()
	got := r.messages.Consume(r.t.Context(), messageOf(body))
	if got.Verdict != want {
		r.t.Fatalf("%s: %+v, want verdict %d", body, got, want)
	}
	return got
}

func TestMessageVerdicts(t *testing.T) {
	r := newQueueRig(t, newMem(), "20s", jsonID+", on_unknown: hold, max_body: 100")
	r.expect(r.acme(`{"id":"a"}`), 200, "fresh")
	r.consumes(`{"id":"a"}`, consume.Done) // the webhook's claim is another
	r.consumes(`{"id":"a"}`, consume.Duplicate)
	for _, body := range []string{`{"id":"a","other":1}`, `{}`, `{"id":`, `{"id":"large"}` + strings.Repeat(" ", 100)} {
		r.consumes(body, consume.Refused)
	}
	r.hits(2)
	r.app.answer(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Retry-After", "7")
		w.WriteHeader(http.StatusTooManyRequests)
	})
	if got := r.consumes(`{"id":"b"}`, consume.Deferred); got.RetryAfter != 7*time.Second {
		t.Errorf("%+v", got)
	}
	r.app.say(503, "")
	r.consumes(`{"id":"b"}`, consume.Deferred)
	r.app.say(500, "")
	r.consumes(`{"id":"b"}`, consume.InDoubt)
	r.consumes(`{"id":"b"}`, consume.Held)
	for _, want := range []bool{true, false} {
		if stored, err := r.messages.Park(t.Context(), messageOf(`{"id":"b"}`), false); stored != want || err != nil {
			t.Errorf("stored: %t, %v", stored, err)
		}
	}
	r.consumes(`{"id":"b"}`, consume.Duplicate)
	r.hits(5)
}

// A scriptedSlot is had or not, and tells of its release.
type scriptedSlot struct {
	free     bool
	released func()
}

func (s scriptedSlot) Acquire(context.Context) bool { return s.free }
func (s scriptedSlot) Release()                     { s.released() }

func TestMessageIsSentInItsSlot(t *testing.T) {
	r := newQueueRig(t, newMem(), "20s", jsonID+", on_unknown: hold")
	var releasedAs []lock.State
	try := func(free bool, want consume.Verdict) {
		t.Helper()
		m := messageOf(`{"id":"a"}`)
		m.Slot = scriptedSlot{free, func() { releasedAs = append(releasedAs, r.claim("enrol").State) }}
		if got := r.messages.Consume(t.Context(), m); got.Verdict != want {
			t.Fatalf("%+v, want verdict %d", got, want)
		}
	}
	try(false, consume.Unsent)
	r.hits(0)
	r.app.say(422, "")
	try(true, consume.Failed)
	r.app.say(200, "")
	try(true, consume.Done)
	if attempt := r.app.last(t).header.Get("Oncegate-Attempt"); attempt != "2" || len(releasedAs) != 1 || releasedAs[0] != lock.StateRunning {
		t.Errorf("attempt %s, and the slot was released with the claim %v", attempt, releasedAs)
	}
}

func TestMessageThatIsParkedIsFoundAmongMany(t *testing.T) {
	r, m := newQueueRig(t, newMem(), "20s", jsonID+", on_unknown: hold"), messageOf(`{"id":"a"}`)
	r.app.say(500, "")
	r.consumes(`{"id":"a"}`, consume.InDoubt)
	m.Object = "parked"
	if _, err := r.messages.Park(t.Context(), m, false); err != nil {
		t.Fatal(err)
	}
	for last, want := range map[string]bool{"parked": false, "other": true} {
		if r.messages.NoneParked("enrol", []string{"first", last}) != want {
			t.Errorf("with %s: want %t", last, want)
		}
	}
}

// newTightRig has so many bytes of room for the queue enrol, and for acmeRoute as an inbox of batches.
func newTightRig(t *testing.T, s store, room, maxBody string) *rig {
	return newRig(t, newApp(t), s, "store_timeout: 20s\nmax_answer: 1KiB\nmax_in_flight_bytes: "+room+"\nmax_body: "+maxBody+
		acmeRoute("mode: inbox\neach: 'xml:/m/id'\nkey: {xml: /n}")+
		"\nqueues:\n  enrol: {sqs: {url: 'http://sqs/1/enrol'}, path: /enrol, scope: enrol, key: {xml: /m/id/n}}")
}

// costlyXML takes some 700 bytes to read for each of its elements, which have 13.
func costlyXML(id string, elements int) string {
	return "<m><id><n>" + id + "</n></id>" + strings.Repeat(`<a b="1"></a>`, elements) + "</m>"
}

func TestMessageThatNeverFitsIsRefused(t *testing.T) {
	t.Parallel()
	r := newTightRig(t, newMem(), "1MiB", "64KiB")
	arrived, release := r.app.hold(t)
	defer release()
	first := make(chan consume.Result, 1)
	go func() { first <- r.messages.Consume(t.Context(), messageOf(costlyXML("a", 1000))) }()
	select {
	case <-arrived:
	case got := <-first:
		t.Fatalf("%+v", got)
	}
	r.consumes(costlyXML("b", 1000), consume.Unsent) // it fits later
	release()
	<-first
	r.consumes(costlyXML("b", 1000), consume.Done)
	if got := r.messages.Consume(t.Context(), messageOf(costlyXML("c", 2000))); got.Verdict != consume.Refused || !strings.Contains(got.Reason, "max_in_flight_bytes") {
		t.Errorf("%+v", got)
	}
}

func TestReopenedMessageThatNeverFitsIsDeadAgain(t *testing.T) {
	t.Parallel()
	r := newTightRig(t, newMem(), "1MiB", "64KiB")
	r.becomes("enrol", r.reopenRefused(costlyXML("a", 2000))[0], lock.StateDead)
	r.hits(0)
}

func TestStoredEventThatNeverFitsSpendsTries(t *testing.T) {
	for name, room := range map[string]string{"its reading": "1MiB", "its body": "16KiB"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newMem()
			roomy := newTightRig(t, s, "64MiB", "64KiB")
			roomy.expect(roomy.acme(costlyXML("a", 2000)), 200, "accepted")
			r := newTightRig(t, s, room, "8KiB")
			r.inbox.Start()
			testenv.Eventually(t, "a try is spent", func() bool { return r.claim("").Tries > 0 })
			r.hits(0)
		})
	}
}

func TestMessageThatMayHaveRunSpendsATry(t *testing.T) {
	r := newQueueRig(t, newMem(), "20s", jsonID)
	r.app.say(502, "")
	r.consumes(`{"id":"a"}`, consume.Failed)
}

func TestMessageWaitsForItsPendingWrite(t *testing.T) {
	s := &faultyStore{store: newMem()}
	r := newQueueRig(t, s, "300ms", jsonID+", on_unknown: hold")
	s.fail(func(_ context.Context, batch []lock.Change) error {
		if len(batch) > 0 && batch[0].Next.State == lock.StateDone {
			return lock.ErrUnavailable
		}
		return nil
	})
	try := func() consume.Verdict { return r.messages.Consume(t.Context(), messageOf(`{"id":"a"}`)).Verdict }
	waits := func() bool {
		if v := try(); v != consume.Busy && v != consume.Unsent {
			t.Fatalf("verdict %d before the store has the ending", v)
		}
		return r.app.count() > 0
	}
	testenv.Eventually(t, "it has run", waits)
	waits()
	s.fail(nil)
	testenv.Eventually(t, "it may be acknowledged", func() bool { return try() == consume.Duplicate })
	r.hits(1)
}

func TestMessageAtAKnownPlaceWithAnotherPayloadRuns(t *testing.T) {
	r := newQueueRig(t, newMem(), "20s", "")
	r.consumes("one", consume.Done)
	r.consumes("one", consume.Duplicate)
	r.consumes("other", consume.Done)
}

func TestMessageIsNotKeyedByAnIDOfOncegates(t *testing.T) {
	newQueueRig(t, newMem(), "20s", "key: {header: ce-id}").consumes("{}", consume.Refused)
}

func TestMessageIsRunAgainByAnOperator(t *testing.T) {
	r := newQueueRig(t, newMem(), "20s", "record: unsettled, secrets: whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSx")
	r.app.say(422, "")
	r.consumes("body", consume.Failed)
	first, claim := r.app.last(t).header, r.claim("enrol")
	records, err := r.store.Read(t.Context(), []lock.Key{claim.Key})
	if err != nil {
		t.Fatal(err)
	}
	kept, _ := lock.Unseal(records[0].Request)
	if _, err := r.engine.CanRerun(claim.Key, kept); err != nil {
		t.Fatal(err)
	}
	r.app.say(200, "")
	if out, err := r.engine.Rerun(t.Context(), "enrol", kept); err != nil || out.Result != outcome.Fresh {
		t.Fatal(out, err)
	}
	got := r.app.last(t)
	if got.target != "/enrol" || got.body != "body" || got.header.Get("Webhook-Id") != first.Get("Webhook-Id") || got.header.Get("Webhook-Signature") == "" {
		t.Errorf("%+v, after %v", got, first)
	}
}
