package lock_test

import (
	"context"
	"fmt"
	"reflect"
	"testing"
	"time"

	"oncegate/lock"
	"oncegate/lock/decision"
)

// replaceableRecords returns one of each kind of record that a new attempt can overwrite
// when it claims the event.
func replaceableRecords() map[string]lock.Record {
	whole := lock.Record{
		Key: item("evt_1").Key, Text: "evt_1", State: lock.StateReleased, Cause: lock.CauseOperator, Detail: lock.Detail{Text: "a detail"},
		Mark: lock.MarkUncertain | lock.MarkLate, Attempt: 3, NoResponses: 2, Deliveries: 7,
		Token: lock.NewToken(), Version: lock.NewVersion(), Retain: time.Hour,
		Request: lock.Seal([]byte("the one copy")), Payload: lock.KeyOf("", "", "X").Digest, Tags: []string{"order=1", "shop=2"},
		Response: (&lock.Response{Status: 202, Body: []byte("response")}).Encode(),
		Schedule: lock.Schedule{Queue: lock.Queue{Object: "orders"}},
		Operator: lock.OperatorDecision{Count: 5, Who: "alice", Why: "looked"},
	}
	unknown, forgotten, forever := whole, whole, whole
	unknown.Transition(lock.StateUnknown, lock.CauseTimeout)
	unknown.Retain = 0
	unknown.Mark = lock.MarkUncertain
	forgotten.State, forgotten.Request, forgotten.Tags, forgotten.Text = lock.StateTombstone, nil, nil, ""
	forever.Retain = 0
	return map[string]lock.Record{"reopened": whole, "unknown": unknown, "forgotten": forgotten, "kept for ever": forever}
}

// put stores rec, waits for a second and returns the stored record.
func (r *fixture) put(rec lock.Record) lock.Record {
	r.T.Helper()
	if _, err := r.Store.Apply(context.Background(), []lock.Change{{Next: rec, Seen: true}}); err != nil {
		r.T.Fatal(err)
	}
	time.Sleep(time.Second)
	return r.Record("evt_1")
}

// wantRestored checks that the record was rewritten and equals before, except for its
// version, times and delivery count.
func (r *fixture) wantRestored(before lock.Record) {
	r.T.Helper()
	after := r.Record("evt_1")
	if after.Version == before.Version {
		r.T.Error("nothing was undone")
	}
	if (after.Retain > 0) != (before.Retain > 0) {
		r.T.Errorf("Retain changed from %v to %v, want both or neither to be positive", before.Retain, after.Retain)
	}
	if after.Lease > 0 {
		r.T.Errorf("Lease = %v, want at most 0", after.Lease)
	}
	if after.RunsUntil > 0 {
		r.T.Errorf("RunsUntil = %v, want at most 0", after.RunsUntil)
	}
	for _, rec := range []*lock.Record{&before, &after} {
		rec.Version, rec.Deliveries = lock.None, 0
		rec.Lease, rec.RunsUntil, rec.Retain, rec.FirstSeen, rec.LastSeen, rec.Written = 0, 0, 0, 0, 0, 0
	}
	if !reflect.DeepEqual(after, before) {
		r.T.Errorf("record after the undo =\n%+v, want\n%+v", after, before)
	}
}

// begins reports whether batch begins an attempt on an existing record.
func begins(batch []lock.Change) bool {
	return batch[0].Next.State == lock.StateRunning && batch[0].Expect != lock.None
}

// undonePolicies lists variations in whether a new claim stores a request, and which one.
// Undoing the claim must restore the previous record in each case.
var undonePolicies = map[string]func(*lock.Request, *lock.Policy){
	"request not stored": func(a *lock.Request, _ *lock.Policy) { a.Request = func() []byte { return []byte("a delivery") } },
	"no request":         func(*lock.Request, *lock.Policy) {},
	"request stored at begin": func(a *lock.Request, p *lock.Policy) {
		a.Request, p.KeepRequest = func() []byte { return []byte("a delivery") }, true
	},
	"another payload": func(a *lock.Request, p *lock.Policy) {
		a.Request, a.Payload = func() []byte { return []byte("a delivery") }, lock.KeyOf("", "", "Y").Digest
	},
}

func TestUndo(t *testing.T) {
	for previous, rec := range replaceableRecords() {
		for policy, change := range undonePolicies {
			for _, applied := range []bool{true, false} {
				name := fmt.Sprintf("the previous record is restored: %s, %s, applied %v", previous, policy, applied)
				runInFakeTime(t, name, func(t *testing.T, r *fixture) {
					before := r.put(rec)
					f := &faultyStore{Store: r.Store.Sibling()}
					g := r.Gate(f)
					f.Set(func(_ int, batch []lock.Change) (bool, bool) { return applied || !begins(batch), !begins(batch) })
					r.Begin(g, with(request("evt_1"), change), lock.Unavailable)
					f.Set(nil)
					time.Sleep(5 * time.Second)
					if g.Pending() != 0 {
						t.Fatal("the undo is still pending")
					}
					r.wantRestored(before)
				})
			}
		}
		runInFakeTime(t, "the next process restores the record after the lease expired: "+previous, func(t *testing.T, r *fixture) {
			before := r.put(rec)
			dir := t.TempDir()
			g, f, j := r.journaled(dir)
			f.Set(func(_ int, batch []lock.Change) (bool, bool) { return true, !begins(batch) })
			r.Begin(g, request("evt_1"), lock.Unavailable)
			kill(g, f, j)
			time.Sleep(10 * time.Second)
			held := with(request("evt_1"), func(_ *lock.Request, p *lock.Policy) { p.OnUnknown = lock.HoldUnknown })
			r.Begin(r.Gate(), held, lock.Held)
			if expired := r.Record("evt_1"); expired.State != lock.StateUnknown || string(expired.Request) != string(before.Request) {
				t.Errorf("%s, request %q", expired.State, expired.Request)
			}
			g, f, j = r.journaled(dir)
			time.Sleep(time.Second)
			r.wantRestored(before)
			kill(g, f, j)
		})
		runInFakeTime(t, "a blocked batch restores the record: "+previous, func(t *testing.T, r *fixture) {
			before := r.put(rec)
			other := r.Gate()
			second := "evt_2" // must come after evt_1
			for i := 2; item(second).Key.Digest.String() < item("evt_1").Key.Digest.String(); i++ {
				second = fmt.Sprint("evt_", i)
			}
			a := r.Run(other, request(second))
			short := with(request("evt_1", second), func(a *lock.Request, _ *lock.Policy) { a.Wait = 100 * time.Millisecond })
			r.Begin(r.Gate(), short, lock.Busy)
			r.wantRestored(before)
			a.Settle(done(""))
		})
	}
	runInFakeTime(t, "a retry that crashes keeps the stored request", testCrashedRetryKeepsRequest)
}

func testCrashedRetryKeepsRequest(t *testing.T, r *fixture) {
	before := r.put(replaceableRecords()["reopened"])
	f := &faultyStore{Store: r.Store.Sibling()}
	g := r.Gate(f)
	r.Run(g, request("evt_1"))
	f.Set(failWrites)
	time.Sleep(10 * time.Second)
	held := with(request("evt_1"), func(_ *lock.Request, p *lock.Policy) { p.OnUnknown = lock.HoldUnknown })
	r.Begin(r.Gate(), held, lock.Held)
	rec := r.Record("evt_1")
	if string(rec.Request) != string(before.Request) {
		t.Errorf("request %q", rec.Request)
	}
	reported := decision.Decide(t.Context(), r.Store, []decision.Decision{{Verb: decision.Rerun, Key: rec.Key, Version: rec.Version, Who: "alice", Why: "again", Force: true}})
	if err := reported[0].Err; err != nil {
		t.Fatalf("Decide: %v", err)
	}
	if got := string(unsealed(t, reported[0].Record.Request)); got != "the one copy" {
		t.Errorf("request to rerun = %q, want %q", got, "the one copy")
	}
}
