package decision_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"

	"oncegate/lock"
	"oncegate/lock/decision"
	"oncegate/lock/memlock"
)

// A rig is a store, in a bubble of fake time.
type rig struct {
	t     *testing.T
	store *memlock.Store
}

func bubble(t *testing.T, name string, f func(t *testing.T, r *rig)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) { f(t, &rig{t, memlock.New()}) })
	})
}

func key(id string) lock.Key { return lock.KeyOf("shop", "stripe", id) }

// put makes a claim that stands as told.
func (r *rig) put(id string, stands lock.Record) {
	r.t.Helper()
	stands.Key, stands.Attempt, stands.Token, stands.Version = key(id), 1, lock.NewToken(), lock.NewVersion()
	if stands.State != lock.StateTombstone {
		stands.Text, stands.Tags = id, []string{"order=1"}
	}
	c := lock.Change{Next: stands}
	results, err := r.store.Apply(context.Background(), []lock.Change{c})
	if err != nil || !results[0].Applied(c) {
		r.t.Fatal(err, results)
	}
}

func (r *rig) record(id string) lock.Record {
	r.t.Helper()
	records, err := r.store.Read(context.Background(), []lock.Key{key(id)})
	if err != nil {
		r.t.Fatal(err)
	}
	return records[0]
}

// say lets an operator decide about an event as it stands.
func (r *rig) say(id string, verb decision.Verb, changes ...func(*decision.Decision)) decision.Result {
	r.t.Helper()
	d := decision.Decision{Verb: verb, Key: key(id), Version: r.record(id).Version, Who: "alice", Why: "looked into the books", Retention: time.Hour}
	for _, change := range changes {
		change(&d)
	}
	return decision.Decide(context.Background(), r.store, []decision.Decision{d})[0]
}

// A readOnlyStore can be read, and takes no change.
type readOnlyStore struct{ lock.Store }

func (readOnlyStore) Apply(context.Context, []lock.Change) ([]lock.Result, error) {
	return nil, lock.ErrUnavailable
}

// What a claim may stand as.
var claims = map[string]lock.Record{
	"running":                             {State: lock.StateRunning, Lease: 2 * time.Second, RunsUntil: 2 * time.Second},
	"done":                                {State: lock.StateDone, Retain: time.Hour, AnswerStatus: 200, AnswerBody: lock.Seal([]byte("app"))},
	"released":                            {State: lock.StateReleased, Retain: time.Hour},
	"unknown":                             {State: lock.StateUnknown, Request: lock.Seal([]byte("kept"))},
	"unknown, and the app may be running": {State: lock.StateUnknown, RunsUntil: time.Minute},
	"tombstone":                           {State: lock.StateTombstone, Retain: time.Hour},
}

func now(d *decision.Decision) { d.Now = true }

// transitions say what each verb makes of each state.
var transitions = []struct {
	from   string
	verb   decision.Verb
	change func(*decision.Decision)
	want   lock.State // StateNone: refused
}{
	{"running", decision.Done, nil, lock.StateNone},
	{"done", decision.Done, nil, lock.StateNone},
	{"released", decision.Done, nil, lock.StateDone},
	{"unknown", decision.Done, nil, lock.StateDone},
	{"unknown, and the app may be running", decision.Done, nil, lock.StateDone},
	{"tombstone", decision.Done, nil, lock.StateNone},
	{"running", decision.Reopen, now, lock.StateNone},
	{"done", decision.Reopen, nil, lock.StateReleased},
	{"released", decision.Reopen, nil, lock.StateReleased},
	{"unknown", decision.Reopen, nil, lock.StateReleased},
	{"unknown, and the app may be running", decision.Reopen, nil, lock.StateNone},
	{"unknown, and the app may be running", decision.Reopen, now, lock.StateReleased},
	{"unknown", decision.Rerun, nil, lock.StateReleased},
	{"released", decision.Rerun, nil, lock.StateNone}, // no request was kept
	{"done", decision.Rerun, nil, lock.StateNone},
	{"running", decision.Release, nil, lock.StateUnknown},
	{"unknown", decision.Release, nil, lock.StateNone},
	{"done", decision.Release, nil, lock.StateNone},
	{"running", decision.Forget, nil, lock.StateNone}, // B72
	{"unknown", decision.Forget, nil, lock.StateNone},
	{"done", decision.Forget, nil, lock.StateTombstone},
	{"released", decision.Forget, nil, lock.StateTombstone},
	{"absent", decision.Forget, nil, lock.StateNone},
}

func TestDecide(t *testing.T) {
	for _, c := range transitions {
		bubble(t, c.verb.String()+" on "+c.from, func(t *testing.T, r *rig) {
			if stands, ok := claims[c.from]; ok {
				r.put("evt_1", stands)
			}
			before := r.record("evt_1")
			change := c.change
			if change == nil {
				change = func(*decision.Decision) {}
			}
			start := time.Now()
			reported := r.say("evt_1", c.verb, change)
			after := r.record("evt_1")
			if c.want == lock.StateNone {
				if !errors.Is(reported.Err, decision.ErrRefused) && !errors.Is(reported.Err, decision.ErrNoClaim) {
					t.Errorf("told %v", reported.Err)
				}
				if after.Version != before.Version {
					t.Error("the record was changed all the same")
				}
				return
			}
			if reported.Err != nil || after.State != c.want || after.Version != reported.Record.Version {
				t.Fatalf("%v: stands as %s", reported.Err, after.State)
			}
			if waited := time.Since(start) >= lock.MemoryTTL; waited != (c.verb != decision.Rerun || before.State == lock.StateDone) {
				t.Errorf("waited for the last process to forget: %v", waited)
			}
			if after.Token == before.Token {
				t.Error("the holder would still be the holder")
			}
			if after.Mark&lock.MarkOperator == 0 || !strings.Contains(after.Reason, "alice") || !strings.Contains(after.Reason, "books") {
				t.Errorf("who and why are lost: %q", after.Reason)
			}
			if after.Attempt != before.Attempt {
				t.Error("the attempt's number is lost")
			}
			if kept, err := lock.Unseal(after.Request); c.verb == decision.Rerun && string(kept) != "kept" {
				t.Errorf("request %q, %v", kept, err)
			}
			if c.verb == decision.Forget && (after.Text != "" || after.AnswerBody != nil || after.Tags != nil) {
				t.Error("a tombstone remembers")
			}
		})
	}

	bubble(t, "a decision on what is no longer so changes nothing", testDecisionOnWhatIsNoLongerSoChangesNothing)
	bubble(t, "many at once: each its own result, one wait", testManyAtOnce)
	bubble(t, "a decision whose write fails is not known, and told so", testDecisionWhoseWriteFailsIsNotKnown)
	bubble(t, "who doesn't wait is told that it is not yet known everywhere", testWithoutWaiting)
	bubble(t, "a decision without a name or a reason is none", testDecisionWithoutNameOrReasonIsNone)
	bubble(t, "reasons are one line, bounded and valid", testReasonsAreOneLine)
}

func testDecisionOnWhatIsNoLongerSoChangesNothing(t *testing.T, r *rig) {
	r.put("evt_1", claims["unknown"])
	shown := r.record("evt_1").Version
	r.say("evt_1", decision.Reopen)
	stands := r.record("evt_1").Version
	reported := r.say("evt_1", decision.Done, func(d *decision.Decision) { d.Version = shown })
	if !errors.Is(reported.Err, decision.ErrStale) || reported.Record.Version != stands || r.record("evt_1").Version != stands {
		t.Errorf("told %v", reported.Err)
	}
}

func testManyAtOnce(t *testing.T, r *rig) {
	var decisions []decision.Decision
	for i := range 300 {
		id := fmt.Sprint("evt_", i)
		r.put(id, claims["unknown"])
		decisions = append(decisions, decision.Decision{Verb: decision.Done, Key: key(id), Version: r.record(id).Version, Who: "a", Why: "b", Retention: time.Hour})
	}
	decisions = append(decisions, decisions[0], decision.Decision{Verb: decision.Done, Key: key("none"), Who: "a", Why: "b"})
	start := time.Now()
	reported := decision.Decide(context.Background(), r.store, decisions)
	if took := time.Since(start); took > 2500*time.Millisecond {
		t.Errorf("took %v", took)
	}
	for i := range 300 {
		if reported[i].Err != nil || reported[i].Record.State != lock.StateDone {
			t.Errorf("%d: %v", i, reported[i].Err)
		}
	}
	if !errors.Is(reported[300].Err, decision.ErrStale) || !errors.Is(reported[301].Err, decision.ErrNoClaim) {
		t.Errorf("%v, %v", reported[300].Err, reported[301].Err)
	}
}

func testDecisionWhoseWriteFailsIsNotKnown(t *testing.T, r *rig) {
	r.put("evt_1", claims["unknown"])
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	d := decision.Decision{Verb: decision.Done, Key: key("evt_1"), Version: r.record("evt_1").Version, Who: "a", Why: "b", Retention: time.Hour}
	if reported := decision.Decide(ctx, readOnlyStore{r.store}, []decision.Decision{d})[0]; !errors.Is(reported.Err, lock.ErrUnavailable) || reported.Record.Exists() {
		t.Errorf("%v", reported.Err)
	}
}

func testWithoutWaiting(t *testing.T, r *rig) {
	r.put("evt_1", claims["unknown"])
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	d := decision.Decision{Verb: decision.Done, Key: key("evt_1"), Version: r.record("evt_1").Version, Who: "a", Why: "b", Retention: time.Hour}
	if reported := decision.Decide(ctx, r.store, []decision.Decision{d})[0]; !errors.Is(reported.Err, decision.ErrNotYet) || reported.Record.State != lock.StateDone {
		t.Errorf("%v", reported.Err)
	}
}

func testDecisionWithoutNameOrReasonIsNone(t *testing.T, r *rig) {
	r.put("evt_1", claims["unknown"])
	for _, change := range []func(*decision.Decision){func(d *decision.Decision) { d.Who = " " }, func(d *decision.Decision) { d.Why = "" }} {
		if reported := r.say("evt_1", decision.Done, change); !errors.Is(reported.Err, decision.ErrRefused) {
			t.Errorf("told %v", reported.Err)
		}
	}
}

func testReasonsAreOneLine(t *testing.T, r *rig) {
	r.put("evt_1", claims["unknown"])
	reported := r.say("evt_1", decision.Done, func(d *decision.Decision) {
		d.Who, d.Why = strings.Repeat("é", 100), "a\nb\xff"+strings.Repeat("ü", 4000)
	})
	if got := reported.Record.Reason; len(got) > 250 || !utf8.ValidString(got) || strings.Contains(got, "\n") || !strings.Contains(got, "a b?") {
		t.Errorf("%d bytes: %q", len(got), got)
	}
}
