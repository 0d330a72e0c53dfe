//go:build integration

package redisstore_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"oncegate/internal/testenv"
	"oncegate/lock"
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
