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

// reopenRefused parks messages as a rule that fitted none would have, each from another place,
// and reopens them. It returns their placeholders.
func (r *rig) reopenRefused(bodies ...string) (keys []string) {
	r.t.Helper()
	for _, body := range bodies {
		m := messageOf(body)
		m.Delivery.Header.Del(delivery.MessageHeader)
		if stored, err := r.messages.Park(r.t.Context(), m, true); !stored {
			r.t.Fatal(body, err)
		}
	}
	dead, err := r.store.List(r.t.Context(), lock.Filter{Namespace: "shop", Scope: "enrol", State: lock.StateDead}, lock.Cursor{}, 100)
	if err != nil || len(dead) != len(bodies) {
		r.t.Fatal(len(dead), err)
	}
	var reopen []decision.Decision
	for _, c := range dead {
		keys = append(keys, c.Text)
		reopen = append(reopen, decision.Decision{Verb: decision.Reopen, Key: c.Key, Version: c.Version, Who: "ann", Why: "mended", Retention: time.Hour})
	}
	for _, result := range decision.Decide(r.t.Context(), r.store, reopen) {
		if result.Err != nil {
			r.t.Fatal(result.Err)
		}
	}
	r.inbox.Start()
	return keys
}

func TestReopenedMessageRunsOnceUnderItsOwnKey(t *testing.T) {
	r := newQueueRig(t, newMem(), "20s", jsonID+", on_unknown: hold")
	r.consumes(`{"id":"done"}`, consume.Done)
	r.app.say(500, "")
	r.consumes(`{"id":"held"}`, consume.InDoubt)
	r.app.say(200, "")
	for _, key := range r.reopenRefused(`{"id":"done"}`, `{"id":"held"}`, `{"id":"refused-7"}`, `{"id":"refused-7"}`) {
		if c := r.becomes("enrol", key, lock.StateDone); c.Reason != lock.ReasonMerged {
			t.Fatalf("a placeholder is done as %s", c.Reason)
		}
	}
	r.becomes("enrol", "refused-7", lock.StateDone)
	r.becomes("enrol", "held", lock.StateUnknown)
	r.hits(3)
}

func TestReopenedMessageWithoutAKeyOfItsOwnIsDeadAgain(t *testing.T) {
	r := newQueueRig(t, newMem(), "20s", jsonID)
	r.consumes(`{"id":"a"}`, consume.Done)
	for _, key := range r.reopenRefused(`{"id":"a","sent":2}`, `{}`) {
		r.becomes("enrol", key, lock.StateDead)
	}
	r.hits(1)
}

func TestReopenedMessageWaitsWhileItsEventRuns(t *testing.T) {
	r := newQueueRig(t, newMem(), "20s", jsonID+", lease: 5m, app_limit: 10m")
	arrived, release := r.app.hold(t)
	var running sync.WaitGroup
	defer running.Wait()
	defer release()
	running.Go(func() { r.messages.Consume(t.Context(), messageOf(`{"id":"a"}`)) })
	<-arrived
	if c := r.becomes("enrol", r.reopenRefused(`{"id":"a"}`)[0], lock.StateAccepted); c.Request == nil || c.Tries != 0 {
		t.Errorf("%+v", c)
	}
	r.hits(1)
}
