package consume_test

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/delivery"
	"oncegate/engine/enginetest"
	"oncegate/lock"
	"oncegate/lock/decision"
	"oncegate/queue/consume"
)

// retryRejected stores the messages in the inbox as if they had no usable event key, and
// then retries them as an operator. It returns the placeholder keys under which they were
// stored.
func (f *fixture) retryRejected(bodies ...string) (keys []string) {
	f.T.Helper()
	for _, body := range bodies {
		req := messageOf(body)
		req.Delivery.Header.Del(delivery.MessageHeader)
		if stored, err := f.handler.Park(f.T.Context(), req, consume.Invalid); !stored {
			f.T.Fatalf("Park did not store %s: %v", body, err)
		}
	}
	dead, err := f.Store.List(f.T.Context(), lock.Filter{Namespace: enginetest.Namespace, Scope: "enrol", State: lock.StateDead}, lock.Cursor{}, 100)
	if err != nil || len(dead) != len(bodies) {
		f.T.Fatalf("got %d dead events (%v), want %d", len(dead), err, len(bodies))
	}
	var reopen []decision.Decision
	for _, c := range dead {
		keys = append(keys, c.Text)
		reopen = append(reopen, decision.Decision{Verb: decision.Reopen, Key: c.Key, Version: c.Version, Who: "ann", Why: "fixed", Retention: time.Hour})
	}
	for _, result := range decision.Decide(f.T.Context(), f.Store, reopen) {
		if result.Err != nil {
			f.T.Fatal(result.Err)
		}
	}
	f.Inbox.Start()
	return keys
}

func TestRetriedMessageRunsOnceUnderItsOwnKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newQueueFixture(t, jsonID+", on_unknown: hold")
		f.expect(`{"id":"done"}`, consume.Done)
		f.App.Reply(500, "")
		f.expect(`{"id":"held"}`, consume.Unknown)
		f.App.Reply(200, "")
		for _, key := range f.retryRejected(`{"id":"done"}`, `{"id":"held"}`, `{"id":"rejected-7"}`, `{"id":"rejected-7"}`) {
			if c := f.AwaitState(key, lock.StateDone); c.Cause != lock.CauseRekeyed {
				t.Fatalf("the placeholder has reason %s, want rekeyed", c.Cause)
			}
		}
		f.AwaitState("rejected-7", lock.StateDone)
		f.AwaitState("held", lock.StateUnknown)
		f.App.WantCount(3)
	})
}

func TestRetriedMessageWithoutAKeyOfItsOwnIsDeadAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newQueueFixture(t, jsonID)
		f.expect(`{"id":"a"}`, consume.Done)
		for _, key := range f.retryRejected(`{"id":"a","sent":2}`, `{}`) {
			f.AwaitState(key, lock.StateDead)
		}
		f.App.WantCount(1)
	})
}

func TestRetriedMessageWaitsWhileItsEventRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newQueueFixture(t, jsonID+", lease: 5m, app_limit: 10m")
		release := f.App.Block()
		var running sync.WaitGroup
		defer running.Wait()
		defer release()
		running.Go(func() { f.handler.Consume(t.Context(), messageOf(`{"id":"a"}`)) })
		synctest.Wait()
		if c := f.AwaitState(f.retryRejected(`{"id":"a"}`)[0], lock.StateAccepted); c.Request == nil || c.Schedule.Tries != 0 {
			t.Errorf("record = %+v, want a stored request and no tries", c)
		}
		f.App.WantCount(1)
	})
}
