package proxy_test

import (
	"sync"
	"testing"
	"time"

	"oncegate/delivery"
	"oncegate/lock"
	"oncegate/lock/decision"
	"oncegate/queue/consume"
)

// retryRejected stores the messages in the inbox as if they had no usable event key, and
// then retries them as an operator. It returns the placeholder keys under which they were
// stored.
func (r *fixture) retryRejected(bodies ...string) (keys []string) {
	r.t.Helper()
	for _, body := range bodies {
		m := messageOf(body)
		m.Delivery.Header.Del(delivery.MessageHeader)
		if stored, err := r.messages.Park(r.t.Context(), m, consume.Invalid); !stored {
			r.t.Fatalf("Park did not store %s: %v", body, err)
		}
	}
	dead, err := r.store.List(r.t.Context(), lock.Filter{Namespace: "shop", Scope: "enrol", State: lock.StateDead}, lock.Cursor{}, 100)
	if err != nil || len(dead) != len(bodies) {
		r.t.Fatalf("got %d dead events (%v), want %d", len(dead), err, len(bodies))
	}
	var reopen []decision.Decision
	for _, c := range dead {
		keys = append(keys, c.Text)
		reopen = append(reopen, decision.Decision{Verb: decision.Reopen, Key: c.Key, Version: c.Version, Who: "ann", Why: "fixed", Retention: time.Hour})
	}
	for _, result := range decision.Decide(r.t.Context(), r.store, reopen) {
		if result.Err != nil {
			r.t.Fatal(result.Err)
		}
	}
	r.inbox.Start()
	return keys
}

func TestRetriedMessageRunsOnceUnderItsOwnKey(t *testing.T) {
	r := newQueueFixture(t, newMem(), "20s", jsonID+", on_unknown: hold")
	r.consumes(`{"id":"done"}`, consume.Done)
	r.app.reply(500, "")
	r.consumes(`{"id":"held"}`, consume.Unknown)
	r.app.reply(200, "")
	for _, key := range r.retryRejected(`{"id":"done"}`, `{"id":"held"}`, `{"id":"rejected-7"}`, `{"id":"rejected-7"}`) {
		if c := r.becomes("enrol", key, lock.StateDone); c.Cause != lock.CauseRekeyed {
			t.Fatalf("the placeholder has reason %s, want rekeyed", c.Cause)
		}
	}
	r.becomes("enrol", "rejected-7", lock.StateDone)
	r.becomes("enrol", "held", lock.StateUnknown)
	r.wantHits(3)
}

func TestRetriedMessageWithoutAKeyOfItsOwnIsDeadAgain(t *testing.T) {
	r := newQueueFixture(t, newMem(), "20s", jsonID)
	r.consumes(`{"id":"a"}`, consume.Done)
	for _, key := range r.retryRejected(`{"id":"a","sent":2}`, `{}`) {
		r.becomes("enrol", key, lock.StateDead)
	}
	r.wantHits(1)
}

func TestRetriedMessageWaitsWhileItsEventRuns(t *testing.T) {
	r := newQueueFixture(t, newMem(), "20s", jsonID+", lease: 5m, app_limit: 10m")
	arrived, release := r.app.hold(t)
	var running sync.WaitGroup
	defer running.Wait()
	defer release()
	running.Go(func() { r.messages.Consume(t.Context(), messageOf(`{"id":"a"}`)) })
	<-arrived
	if c := r.becomes("enrol", r.retryRejected(`{"id":"a"}`)[0], lock.StateAccepted); c.Request == nil || c.Schedule.Tries != 0 {
		t.Errorf("record = %+v, want a stored request and no tries", c)
	}
	r.wantHits(1)
}
