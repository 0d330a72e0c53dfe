package consume_test

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/delivery"
	"oncegate/engine/enginetest"
	"oncegate/engine/storedrequest"
	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/statetest"
	"oncegate/lock/store/storetest"
	"oncegate/queue/consume"
	"oncegate/queue/dispatch"
	"oncegate/telemetry/outcome"
)

// A fixture is the real Handler with an Engine and a fake app. Use it in simulated time.
type fixture struct {
	*enginetest.Fixture
	handler consume.Handler
}

func newFixture(t *testing.T, s enginetest.Store, yaml string) *fixture {
	t.Helper()
	f := enginetest.New(t, s, yaml, func(g *lock.Gate, log *slog.Logger) enginetest.Inbox {
		return dispatch.New(dispatch.Options{Gate: g, Store: s, Namespace: enginetest.Namespace, Log: log})
	})
	return &fixture{f, consume.NewHandler(f.Engine)}
}

// newQueueFixture starts a fixture with enrolQueue on an empty store.
func newQueueFixture(t *testing.T, settings string) *fixture {
	t.Helper()
	return newFixture(t, statetest.NewStore(t), enrolQueue(settings))
}

// enrolQueue returns the configuration of a queue named enrol that has the given settings.
func enrolQueue(settings string) string {
	return "\nqueues:\n  enrol: {sqs: {url: 'http://sqs/1/enrol'}, path: /enrol, scope: enrol, " + settings + "}"
}

const jsonID = "key: {json: /id}"

func messageOf(body string) *consume.Request {
	return &consume.Request{Scope: "enrol", Delivery: delivery.Delivery{Method: "POST", Header: http.Header{delivery.MessageHeader: {"m1"}}, Body: []byte(body)}}
}

func (f *fixture) expect(body string, want consume.Verdict) consume.Result {
	f.T.Helper()
	got := f.handler.Consume(f.T.Context(), messageOf(body))
	if got.Verdict != want {
		f.T.Fatalf("%s: %+v, want verdict %d", body, got, want)
	}
	return got
}

func TestMessageVerdicts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newQueueFixture(t, jsonID+", on_unknown: hold, max_body: 100")
		webhook := storetest.Begin("a")
		webhook.Next.Key = lock.KeyOf(enginetest.Namespace, "acme", "a")
		storetest.MustApply(t, f.Store, webhook)
		storetest.MustApply(t, f.Store, storetest.Settle(webhook))
		f.expect(`{"id":"a"}`, consume.Done) // the webhook's claim is in a different scope
		f.expect(`{"id":"a"}`, consume.Duplicate)
		for _, body := range []string{`{"id":"a","other":1}`, `{}`, `{"id":`, `{"id":"large"}` + strings.Repeat(" ", 100)} {
			f.expect(body, consume.Invalid)
		}
		f.App.WantCount(1)
		f.App.Handle(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Retry-After", "7")
			w.WriteHeader(http.StatusTooManyRequests)
		})
		if got := f.expect(`{"id":"b"}`, consume.Failed); got.RetryAfter != 7*time.Second {
			t.Errorf("RetryAfter = %v, want 7s", got.RetryAfter)
		}
		f.App.Handle(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Retry-After", "1")
			w.WriteHeader(http.StatusServiceUnavailable)
		})
		if !f.expect(`{"id":"b"}`, consume.Failed).Unavailable {
			t.Error("a 503 does not suggest an outage")
		}
		f.App.Reply(500, "")
		f.expect(`{"id":"b"}`, consume.Unknown)
		f.expect(`{"id":"b"}`, consume.Held)
		for _, want := range []bool{true, false} {
			if stored, err := f.handler.Park(t.Context(), messageOf(`{"id":"b"}`), consume.Held); stored != want || err != nil {
				t.Errorf("stored: %t, %v", stored, err)
			}
		}
		f.expect(`{"id":"b"}`, consume.Duplicate)
		f.App.WantCount(4)
	})
}

func TestStatusesThatMayFollowAnEffectAreUnknown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newQueueFixture(t, jsonID+", on_unknown: hold")
		for _, status := range []int{404, 503} {
			f.App.Reply(status, "")
			f.expect(fmt.Sprintf(`{"id":"%d"}`, status), consume.Unknown)
		}
	})
}

func TestFailingMessageIsNeverHeldByDefault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, statetest.NewStore(t), "max_unknown_attempts: 2"+enrolQueue(jsonID))
		f.App.Reply(500, "")
		for range 10 {
			f.expect(`{"id":"a"}`, consume.Failed)
		}
		f.App.WantCount(10)
	})
}

func TestSlowHandlerTimesOutAtAppLimitOnlyIfThatIsSet(t *testing.T) {
	for _, tt := range []struct {
		name, top, settings string
		takes               time.Duration
		want                consume.Verdict
	}{
		{"slow", "", "", 24 * time.Minute, consume.Done},
		{"hanging", "", "", 26 * time.Minute, consume.Failed},
		{"the queue's limit", "", ", app_limit: 2m", 3 * time.Minute, consume.Failed},
		{"the top level's limit", "app_limit: 2m", "", 3 * time.Minute, consume.Failed},
	} {
		enginetest.Run(t, tt.name, func(t *testing.T) {
			f := newFixture(t, statetest.NewStore(t), tt.top+enrolQueue(jsonID+tt.settings))
			f.App.Handle(func(_ http.ResponseWriter, r *http.Request) {
				select {
				case <-time.After(tt.takes):
				case <-r.Context().Done():
				}
			})
			f.expect(`{"id":"a"}`, tt.want)
		})
	}
}

func TestRetryWaitsAfterSlowHandlerIsCutOff(t *testing.T) {
	for _, tt := range []struct{ cutAfter, wait time.Duration }{
		{time.Minute, time.Minute},
		{3 * time.Minute, 2 * time.Minute},
		{24 * time.Minute, time.Minute},
	} {
		for name, cut := range map[string]func(*fixture, http.ResponseWriter){
			"by its web server": func(_ *fixture, w http.ResponseWriter) { w.WriteHeader(http.StatusGatewayTimeout) },
			"by a shutdown": func(f *fixture, _ http.ResponseWriter) {
				drained, end := context.WithCancel(context.Background())
				end()
				go f.Gate.Close(drained)
				time.Sleep(time.Second)
			},
		} {
			enginetest.Run(t, fmt.Sprint(name, " after ", tt.cutAfter), func(t *testing.T) {
				store := statetest.NewStore(t)
				f, other := newFixture(t, store, enrolQueue(jsonID)), newFixture(t, store, enrolQueue(jsonID))
				f.App.Handle(func(w http.ResponseWriter, _ *http.Request) {
					time.Sleep(tt.cutAfter)
					cut(f, w)
				})
				f.expect(`{"id":"a"}`, consume.Failed)
				time.Sleep(tt.wait - 5*time.Second)
				other.expect(`{"id":"a"}`, consume.Busy)
				time.Sleep(10 * time.Second)
				other.expect(`{"id":"a"}`, consume.Done)
			})
		}
	}
}

func TestSlowHandlerRunsOnceThroughARebalance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := statetest.NewStore(t)
		f, other := newFixture(t, store, enrolQueue(jsonID)), newFixture(t, store, enrolQueue(jsonID))
		release := f.App.Block()
		owned, disown := context.WithCancel(t.Context())
		result := make(chan consume.Result)
		go func() { result <- f.handler.Consume(owned, messageOf(`{"id":"a"}`)) }()
		time.Sleep(time.Second)
		disown()
		for range 20 {
			time.Sleep(time.Minute)
			other.expect(`{"id":"a"}`, consume.Busy)
		}
		if got := f.OnlyClaim().MayRunFor; got < time.Minute {
			t.Errorf("after a crash, the retry would wait for %v, want most of app_limit", got)
		}
		release()
		if got := <-result; got.Verdict != consume.Done {
			t.Errorf("the slow attempt ended as %+v, want Done", got)
		}
		other.expect(`{"id":"a"}`, consume.Duplicate)
	})
}

func TestMessageWithoutTriesIsParkedAsDeadLetter(t *testing.T) {
	for _, status := range []int{422, 500} {
		enginetest.Run(t, http.StatusText(status), func(t *testing.T) {
			f, req := newQueueFixture(t, jsonID), messageOf(`{"id":"a"}`)
			f.App.Reply(status, "")
			f.expect(`{"id":"a"}`, consume.Failed)
			req.Object = "customer"
			if _, err := f.handler.Park(t.Context(), req, consume.Failed); err != nil {
				t.Fatal(err)
			}
			if got := f.OnlyClaim().State; got != lock.StateDead {
				t.Errorf("the claim is %v, want dead", got)
			}
			if !f.handler.NoneParked("enrol", []string{"customer"}) {
				t.Error("the dead letter blocks its object")
			}
		})
	}
}

func TestParkedMessageKeepsItsTries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newQueueFixture(t, jsonID+", tries: 1")
		f.App.Reply(500, "")
		if _, err := f.handler.Park(t.Context(), messageOf(`{"id":"a"}`), consume.Held); err != nil {
			t.Fatal(err)
		}
		f.Inbox.Start()
		testenv.Eventually(t, "the message is a dead letter", func() bool { return f.OnlyClaim().State == lock.StateDead })
		f.App.WantCount(1)
	})
}

func TestInspectFindsHeldMessage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, req := newQueueFixture(t, jsonID+", on_unknown: hold"), messageOf(`{"id":"a"}`)
		f.App.Reply(500, "")
		f.handler.Consume(t.Context(), req)
		if got := f.handler.Inspect(t.Context(), req); got != consume.Held {
			t.Errorf("Inspect = %d, want Held", got)
		}
	})
}

func TestMessageThatIsParkedIsFoundAmongMany(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, req := newQueueFixture(t, jsonID+", on_unknown: hold"), messageOf(`{"id":"a"}`)
		f.App.Reply(500, "")
		f.expect(`{"id":"a"}`, consume.Unknown)
		req.Object = "parked"
		if _, err := f.handler.Park(t.Context(), req, consume.Held); err != nil {
			t.Fatal(err)
		}
		for last, want := range map[string]bool{"parked": false, "other": true} {
			if f.handler.NoneParked("enrol", []string{"first", last}) != want {
				t.Errorf("with %s: want %t", last, want)
			}
		}
	})
}

var littleMemory = "max_stored_response: 1KiB\nmax_in_flight_bytes: 1MiB\nmax_body: 64KiB" + enrolQueue("key: {xml: /m/id/n}")

// costlyXML returns a document in which each 13-byte element needs about 700 bytes of memory
// to parse.
func costlyXML(id string, elements int) string {
	return "<m><id><n>" + id + "</n></id>" + strings.Repeat(`<a b="1"></a>`, elements) + "</m>"
}

func TestMessageThatNeverFitsIsRejected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, statetest.NewStore(t), littleMemory)
		release := f.App.Block()
		first := make(chan consume.Result, 1)
		go func() { first <- f.handler.Consume(t.Context(), messageOf(costlyXML("a", 1000))) }()
		synctest.Wait()
		f.App.WantCount(1)
		f.expect(costlyXML("b", 1000), consume.Unsent) // there is no capacity until the first message ends
		release()
		<-first
		f.expect(costlyXML("b", 1000), consume.Done)
		if got := f.handler.Consume(t.Context(), messageOf(costlyXML("c", 2000))); got.Verdict != consume.Invalid || !strings.Contains(got.Reason, "max_in_flight_bytes") {
			t.Errorf("Consume = %+v, want Invalid because of max_in_flight_bytes", got)
		}
	})
}

func TestRetriedMessageThatNeverFitsIsDeadAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, statetest.NewStore(t), littleMemory)
		f.AwaitState(f.retryRejected(costlyXML("a", 2000))[0], lock.StateDead)
		f.App.WantCount(0)
	})
}

func TestMessageWaitsForItsPendingWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var recovered atomic.Bool
		s := enginetest.FailingStore(t, func(batch []lock.Change) bool {
			return !recovered.Load() && len(batch) > 0 && batch[0].Next.State == lock.StateDone
		})
		f := newFixture(t, s, "store_timeout: 300ms"+enrolQueue(jsonID+", on_unknown: hold"))
		try := func() consume.Verdict { return f.handler.Consume(t.Context(), messageOf(`{"id":"a"}`)).Verdict }
		waits := func() bool {
			if v := try(); v != consume.Busy && v != consume.Unsent {
				t.Fatalf("got verdict %d before the outcome was saved", v)
			}
			return f.App.Count() > 0
		}
		testenv.Eventually(t, "the message has reached the app", waits)
		waits()
		recovered.Store(true)
		testenv.Eventually(t, "the message can be acknowledged", func() bool { return try() == consume.Duplicate })
		f.App.WantCount(1)
	})
}

func TestMessageWithSameIDAndNewPayloadRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newQueueFixture(t, "")
		f.expect("one", consume.Done)
		f.expect("one", consume.Duplicate)
		f.expect("other", consume.Done)
	})
}

func TestGeneratedIDIsNotUsedAsKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		newQueueFixture(t, "key: {header: ce-id}").expect("{}", consume.Invalid)
	})
}

func TestMessageIsRunAgainByAnOperator(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newQueueFixture(t, "store_requests: until-done, secrets: whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSx")
		f.App.Reply(422, "")
		f.expect("body", consume.Failed)
		first, claim := f.App.Last().Header, f.OnlyClaim()
		records, err := f.Store.Read(t.Context(), []lock.Key{claim.Key})
		if err != nil {
			t.Fatal(err)
		}
		stored, _ := lock.Unseal(records[0].Request)
		if _, err := f.Engine.CanResend(claim.Key, stored); err != nil {
			t.Fatal(err)
		}
		f.App.Reply(200, "")
		if out, err := f.Engine.Resend(t.Context(), "enrol", stored, lock.Reopenings{}); err != nil || out.Result != outcome.Fresh {
			t.Fatalf("Resend = %+v, %v; want fresh", out, err)
		}
		got := f.App.Last()
		if got.Target != "/enrol" {
			t.Errorf("target = %q, want /enrol", got.Target)
		}
		if string(got.Body) != "body" {
			t.Errorf(`body = %q, want "body"`, got.Body)
		}
		if id, want := got.Header.Get("Webhook-Id"), first.Get("Webhook-Id"); id != want {
			t.Errorf("Webhook-Id = %q, want %q", id, want)
		}
		if got.Header.Get("Webhook-Signature") == "" {
			t.Error("Webhook-Signature is missing")
		}
	})
}

func TestEventIsADeadLetterUntilItsMessageReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const body = `{"id":"a"}`
		f := newQueueFixture(t, jsonID)
		wantDead := func(when string, want bool) lock.Record {
			t.Helper()
			claim, err := f.Engine.ReadClaim(f.Engine.Table().All[len(f.Engine.Table().All)-1], "a")
			if err != nil || claim.DeadAtBroker() != want {
				t.Fatalf("%s: the event is a dead letter: %t (%v), want %t", when, claim.DeadAtBroker(), err, want)
			}
			return claim
		}
		f.App.Reply(422, "")
		message := messageOf(body)
		f.handler.Consume(t.Context(), message)
		wantDead("after a try", false)
		if err := f.handler.NoteDeadLetter(message); err != nil {
			t.Fatal(err)
		}
		claim := wantDead("after the last try", true)

		message.Delivery.Target = "/enrol"
		message.Delivery.Arrived = time.Now()
		reopened := lock.Reopenings{claim.Key: {Expect: claim.Version, Next: claim}}
		if _, err := f.Engine.Resend(t.Context(), "enrol", storedrequest.Marshal(&message.Delivery), reopened); err != nil {
			t.Fatal(err)
		}
		f.App.WantCount(2)
		wantDead("after an operator's retry", true)

		f.expect(body, consume.Failed)
		wantDead("after it was moved back", false)
	})
}
