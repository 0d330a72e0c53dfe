//go:build integration

package redisstore_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/decision"
	"oncegate/lock/inbox"
	"oncegate/lock/object"
	"oncegate/lock/store/redisstore"
	"oncegate/lock/store/storetest"
)

// A server at maxmemory must accept the extra records that inbox workers write, such as
// object locks.
func TestFullServerDrains(t *testing.T) {
	for _, c := range []struct {
		name   string
		object string
		lost   bool // the second event was listed for its object, and never stored
		locks  []object.Lock
	}{
		{name: "in order", object: "order:7"},
		{name: "skipping an event that was never stored", object: "order:7", lost: true},
		{name: "with an object lock", locks: []object.Lock{{Kind: "order", Object: "7", Wait: 5 * time.Second}}},
	} {
		t.Run(c.name, func(t *testing.T) {
			server := testenv.Redis(t)
			s := openWithCleanup(t, redisstore.Options{URL: server.URL})
			g, admin := storetest.Gate(t, s, 5*time.Second), raw(t, server.Addr)
			events := []string{"first", "second", "third"}
			for _, id := range events {
				if d := inbox.New(g).Accept(t.Context(), storetest.Delivery(id), inbox.AcceptOptions{Queue: lock.Queue{Object: c.object}}); d.Verdict != lock.Accepted {
					t.Fatalf("verdict = %d, want Accepted (error: %v)", d.Verdict, d.Err)
				}
			}
			if c.lost {
				do(t, admin, "DEL", s.KeyOf(storetest.Begin("second").Next.Key))
				events = []string{"first", "third"}
			}
			do(t, admin, "CONFIG", "SET", "maxmemory", "1")
			if _, err := s.Apply(t.Context(), []lock.Change{storetest.Begin("new")}); err == nil {
				t.Fatal("the server accepted a new claim despite maxmemory")
			}
			for _, id := range events {
				deliver(t, g, storetest.Delivery(id), c.locks...)
			}
		})
	}
}

// A worker claims all events of a batch, including ones that are not in the inbox. This must
// work at maxmemory too.
func TestFullServerDrainsABatch(t *testing.T) {
	for _, gone := range []bool{false, true} {
		t.Run(fmt.Sprint("done record expired: ", gone), func(t *testing.T) {
			server := testenv.Redis(t)
			s := openWithCleanup(t, redisstore.Options{URL: server.URL})
			g, admin := storetest.Gate(t, s, 5*time.Second), raw(t, server.Addr)
			done, req := storetest.Delivery("a"), storetest.Delivery("b")
			if done.Items[0].Key.Digest.String() > req.Items[0].Key.Digest.String() {
				done, req = req, done
			}
			begun := storetest.Begin(done.Items[0].Text)
			storetest.MustApply(t, s, begun)
			storetest.MustApply(t, s, storetest.Settle(begun))
			req.Items = append(req.Items, done.Items...)
			if d := inbox.New(g).Accept(t.Context(), req, inbox.AcceptOptions{}); d.Stored != 1 {
				t.Fatalf("stored %d events, want 1 (verdict %d, error %v)", d.Stored, d.Verdict, d.Err)
			}
			if gone {
				do(t, admin, "DEL", s.KeyOf(begun.Next.Key))
			}
			do(t, admin, "CONFIG", "SET", "maxmemory", "1")
			deliver(t, g, req)
			if n := g.Pending(); n > 0 {
				t.Errorf("%d writes are pending", n)
			}
		})
	}
}

// deliver runs a due event as an inbox worker would.
func deliver(t *testing.T, g *lock.Gate, req *lock.Request, locks ...object.Lock) {
	t.Helper()
	in := inbox.New(g)
	policy := inbox.NewPolicy(req.Policy, inbox.Retries{Backoff: []time.Duration{time.Hour}, StuckFor: time.Hour})
	due, err := in.Prepare(t.Context(), &lock.Record{Key: req.Items[0].Key}, policy)
	if due == nil {
		t.Fatalf("%s is not due: %v", req.Items[0].Text, err)
	}
	req.Due = &due.Record
	req.Policy = &policy.Claims
	d := g.Begin(t.Context(), req)
	if d.Verdict != lock.Run {
		t.Fatalf("verdict = %d, want Run (error: %v)", d.Verdict, d.Err)
	}
	attempt := object.NewLocker(g, func(object.Event) {}).Guard(d.Attempt, locks)
	err = errors.Join(attempt.Await(), attempt.Start())
	attempt.Settle(lock.Outcome{State: lock.StateDone, Cause: lock.CauseResponded, Response: &lock.Response{Status: 200}})
	if _, _, next := in.Advance(due, policy); err != nil || next != nil {
		t.Fatalf("%s: attempt error %v, Advance error %v", req.Items[0].Text, err, next)
	}
}

// A fullServer has run out of memory after some events failed.
type fullServer struct {
	store *redisstore.Store
	gate  *lock.Gate
}

// fillAfter ends an attempt for req in state, and then lets the server's memory run out.
func fillAfter(t *testing.T, req *lock.Request, state lock.State) fullServer {
	t.Helper()
	server := testenv.Redis(t)
	s := openWithCleanup(t, redisstore.Options{URL: server.URL})
	f := fullServer{store: s, gate: storetest.Gate(t, s, 5*time.Second)}
	f.run(t, req, lock.Outcome{State: state, Cause: lock.CauseResponded, Responded: true, Response: &lock.Response{Status: 500}})
	do(t, raw(t, server.Addr), "CONFIG", "SET", "maxmemory", "1")
	return f
}

// run makes one attempt, which ends with o.
func (f fullServer) run(t *testing.T, req *lock.Request, o lock.Outcome, locks ...object.Lock) {
	t.Helper()
	d := f.gate.Begin(t.Context(), req)
	if d.Verdict != lock.Run {
		t.Fatalf("verdict = %d, want Run (error: %v)", d.Verdict, d.Err)
	}
	attempt := object.NewLocker(f.gate, func(object.Event) {}).Guard(d.Attempt, locks)
	err := errors.Join(attempt.Await(), attempt.Start())
	if result := attempt.Settle(o); err != nil || result != lock.SettleSaved {
		t.Fatalf("Settle = %d, want SettleSaved (attempt error: %v)", result, err)
	}
}

// withRequests returns the claims of req that store a request.
func (f fullServer) withRequests(t *testing.T, req *lock.Request) (records []lock.Record) {
	t.Helper()
	for _, item := range req.Items {
		r, err := f.gate.Client().Get(t.Context(), item.Key)
		if err != nil {
			t.Fatal(err)
		}
		if r.Request != nil {
			records = append(records, r)
		}
	}
	return records
}

// failing returns a delivery of n events, whose request is stored if it fails.
func failing(n int) *lock.Request {
	req := storetest.Delivery("event")
	req.Policy.KeepFailed = true
	for i := 1; i < n; i++ {
		req.Items = append(req.Items, storetest.Delivery(fmt.Sprint("event ", i)).Items...)
	}
	return req
}

func TestRetryFreesAFullServer(t *testing.T) {
	for _, c := range []struct {
		name   string
		events int
		state  lock.State
		locks  []object.Lock
	}{
		{name: "failed", events: 1, state: lock.StateReleased},
		{name: "unknown", events: 1, state: lock.StateUnknown},
		{name: "batch whose last event stores the request", events: 60, state: lock.StateReleased},
		{name: "with an object lock", events: 1, state: lock.StateReleased, locks: []object.Lock{{Kind: "order", Object: "7", Wait: 5 * time.Second}}},
	} {
		t.Run(c.name, func(t *testing.T) {
			req := failing(c.events)
			f := fillAfter(t, req, c.state)
			if len(f.withRequests(t, req)) == 0 {
				t.Fatal("the failure stored no request")
			}
			f.run(t, req, lock.Outcome{State: lock.StateDone, Cause: lock.CauseResponded, Response: &lock.Response{Status: 200}}, c.locks...)
			if n := len(f.withRequests(t, req)); n != 0 {
				t.Errorf("%d claims still store a request, want none", n)
			}
		})
	}
}

func TestDecisionFreesAFullServer(t *testing.T) {
	for _, verb := range []decision.Verb{decision.Erase, decision.Forget, decision.Done} {
		t.Run(verb.String(), func(t *testing.T) {
			req := failing(1)
			f := fillAfter(t, req, lock.StateReleased)
			failed := f.withRequests(t, req)[0]
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			defer cancel()
			d := decision.Decision{Verb: verb, Key: failed.Key, Version: failed.Version, Who: "ann", Why: "out of memory"}
			if err := decision.Save(ctx, f.store, []decision.Decision{d})[0].Err; err != nil {
				t.Fatal(err)
			}
			if len(f.withRequests(t, req)) != 0 {
				t.Error("the claim still stores its request")
			}
		})
	}
}

// Each delivery that a full server rejects leaves a small claim as soon as there is room. If their
// retries could then store requests, the server would grow to many times its limit.
func TestFullServerRejectsRetriesThatFreeNothing(t *testing.T) {
	req := storetest.Delivery("event")
	f := fillAfter(t, req, lock.StateReleased)
	d := storetest.Gate(t, f.store, time.Second).Begin(t.Context(), req)
	if d.Verdict == lock.Run {
		d.Attempt.Settle(lock.Outcome{State: lock.StateDone, Cause: lock.CauseResponded})
		t.Error("the server accepted the retry despite maxmemory")
	}
}
