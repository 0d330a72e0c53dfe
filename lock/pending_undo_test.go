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

// standings are records over which a begin can be made, of all that can stand.
func standings() map[string]lock.Record {
	whole := lock.Record{
		Key: item("evt_1").Key, Text: "evt_1", State: lock.StateReleased, Reason: "operator: rerun by alice: looked",
		Mark: lock.MarkOperator | lock.MarkDoubt | lock.MarkLate | 5<<5, Attempt: 3, Unanswered: 2, Deliveries: 7,
		Token: lock.NewToken(), Version: lock.NewVersion(), Retain: time.Hour, Group: "orders",
		AnswerStatus: 202, AnswerHeader: lock.Seal([]byte{0}), AnswerBody: lock.Seal([]byte("answer")),
		Request: lock.Seal([]byte("the one copy")), Payload: lock.KeyOf("", "", "X").Digest, Tags: []string{"order=1", "shop=2"},
	}
	unknown, forgotten, forever := whole, whole, whole
	unknown.State, unknown.Retain, unknown.Reason, unknown.Mark = lock.StateUnknown, 0, lock.ReasonTimeout, lock.MarkDoubt|5<<5
	forgotten.State, forgotten.Request, forgotten.Tags, forgotten.Text = lock.StateTombstone, nil, nil, ""
	forever.Retain = 0
	return map[string]lock.Record{"reopened": whole, "unknown": unknown, "forgotten": forgotten, "kept for ever": forever}
}

// put writes a record, a second after which nothing is at work on it.
func (r *rig) put(rec lock.Record) lock.Record {
	r.t.Helper()
	if _, err := r.store.Apply(context.Background(), []lock.Change{{Next: rec, Seen: true}}); err != nil {
		r.t.Fatal(err)
	}
	time.Sleep(time.Second)
	return r.record("evt_1")
}

// stands fails unless the record stands as it did, but for its version, its times,
// and how many deliveries came.
func (r *rig) stands(before lock.Record) {
	r.t.Helper()
	after := r.record("evt_1")
	if after.Version == before.Version {
		r.t.Error("nothing was undone")
	}
	if after.Retain <= 0 != (before.Retain <= 0) || after.Lease > 0 || after.RunsUntil > 0 {
		r.t.Errorf("kept for %v, was for %v; lease %v, runs until %v", after.Retain, before.Retain, after.Lease, after.RunsUntil)
	}
	for _, rec := range []*lock.Record{&before, &after} {
		rec.Version, rec.Deliveries = lock.None, 0
		rec.Lease, rec.RunsUntil, rec.Retain, rec.FirstSeen, rec.LastSeen, rec.Written = 0, 0, 0, 0, 0, 0
	}
	if !reflect.DeepEqual(after, before) {
		r.t.Errorf("stands as\n%+v, stood as\n%+v", after, before)
	}
}

// begins reports whether a write begins an attempt over what stands.
func begins(batch []lock.Change) bool {
	return batch[0].Next.State == lock.StateRunning && batch[0].Expect != lock.None
}

// undonePolicies say what the begin that is undone has written.
var undonePolicies = map[string]func(*lock.Request, *lock.Policy){
	"nothing is kept": func(a *lock.Request, _ *lock.Policy) { a.Request = func() []byte { return []byte("a delivery") } },
	"nothing can be":  func(*lock.Request, *lock.Policy) {},
	"kept from begin on": func(a *lock.Request, p *lock.Policy) {
		a.Request, p.KeepRequest = func() []byte { return []byte("a delivery") }, true
	},
	"another payload": func(a *lock.Request, p *lock.Policy) {
		a.Request, a.Payload = func() []byte { return []byte("a delivery") }, lock.KeyOf("", "", "Y").Digest
	},
}

func TestUndo(t *testing.T) {
	for stood, rec := range standings() {
		for policy, change := range undonePolicies {
			for _, applied := range []bool{true, false} {
				name := fmt.Sprintf("C07 what stood is restored: %s, %s, applied %v", stood, policy, applied)
				bubble(t, name, func(t *testing.T, r *rig) {
					before := r.put(rec)
					f := &faultyStore{Store: r.store.Sibling()}
					g := r.gate(f)
					f.set(func(_ int, batch []lock.Change) (bool, bool) { return applied || !begins(batch), !begins(batch) })
					r.begin(g, with(ask("evt_1"), change), lock.Unavailable)
					f.set(nil)
					time.Sleep(5 * time.Second)
					if g.Pending() != 0 {
						t.Fatal("the undo is still pending")
					}
					r.stands(before)
				})
			}
		}
		bubble(t, "C07 by the next process, over a lapse that was found: "+stood, func(t *testing.T, r *rig) {
			before := r.put(rec)
			dir := t.TempDir()
			g, f, j := r.journaled(dir)
			f.set(func(_ int, batch []lock.Change) (bool, bool) { return true, !begins(batch) })
			r.begin(g, ask("evt_1"), lock.Unavailable)
			kill(g, f, j)
			time.Sleep(10 * time.Second)
			held := with(ask("evt_1"), func(_ *lock.Request, p *lock.Policy) { p.OnUnknown = lock.HoldUnknown })
			r.begin(r.gate(), held, lock.Held)
			if lapsed := r.record("evt_1"); lapsed.State != lock.StateUnknown || string(lapsed.Request) != string(before.Request) {
				t.Errorf("%s, request %q", lapsed.State, lapsed.Request)
			}
			g, f, j = r.journaled(dir)
			time.Sleep(time.Second)
			r.stands(before)
			kill(g, f, j)
		})
		bubble(t, "C07 what a set gives back: "+stood, func(t *testing.T, r *rig) {
			before := r.put(rec)
			other := r.gate()
			second := "evt_2" // must come after evt_1
			for i := 2; item(second).Key.Digest.String() < item("evt_1").Key.Digest.String(); i++ {
				second = fmt.Sprint("evt_", i)
			}
			a := r.run(other, ask(second))
			short := with(ask("evt_1", second), func(a *lock.Request, _ *lock.Policy) { a.Wait = 100 * time.Millisecond })
			r.begin(r.gate(), short, lock.Busy)
			r.stands(before)
			a.Settle(done(""))
		})
	}
	bubble(t, "C07 a rerun that dies leaves the request to the next", testRerunThatDiesLeavesRequest)
}

func testRerunThatDiesLeavesRequest(t *testing.T, r *rig) {
	before := r.put(standings()["reopened"])
	f := &faultyStore{Store: r.store.Sibling()}
	g := r.gate(f)
	r.run(g, ask("evt_1"))
	f.set(out)
	time.Sleep(10 * time.Second)
	held := with(ask("evt_1"), func(_ *lock.Request, p *lock.Policy) { p.OnUnknown = lock.HoldUnknown })
	r.begin(r.gate(), held, lock.Held)
	rec := r.record("evt_1")
	if string(rec.Request) != string(before.Request) {
		t.Errorf("request %q", rec.Request)
	}
	reported := decision.Decide(t.Context(), r.store, []decision.Decision{{Verb: decision.Rerun, Key: rec.Key, Version: rec.Version, Who: "alice", Why: "again", Now: true}})
	if reported[0].Err != nil || string(unsealed(t, reported[0].Record.Request)) != "the one copy" {
		t.Errorf("%q, %v", unsealed(t, reported[0].Record.Request), reported[0].Err)
	}
}
