package inbox_test

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/config"
	"oncegate/engine"
	"oncegate/lock"
	"oncegate/lock/decision"
	"oncegate/lock/locktest"
	"oncegate/lock/memlock"
	"oncegate/queue/inbox"
	"oncegate/telemetry/fleet"
	"oncegate/telemetry/outcome"
)

// A rig is a store, an app, and the replicas between them, in a bubble of fake time.
type rig struct {
	*testing.T
	store    *memlock.Store
	settings config.Inbox
	policy   lock.Policy
	latency  time.Duration // of each round trip of the replicas that are made from now on
	start    time.Time

	mu   sync.Mutex // guards what follows
	app  func(id string) lock.Ending
	runs []run
}

// A run is an attempt as the app saw it begin.
type run struct {
	id         string
	at         time.Duration
	outOfOrder bool
}

var (
	done     = lock.Ending{State: lock.StateDone, Reason: lock.ReasonAnswered, Answer: &lock.Answer{Status: 200}}
	refused  = lock.Ending{State: lock.StateReleased, Reason: lock.ReasonAnswered}
	unsent   = lock.Ending{State: lock.StateReleased, Reason: lock.ReasonUnsent}
	fiveOO   = lock.Ending{State: lock.StateUnknown, Reason: lock.ReasonAnswered, Answered: true}
	timedOut = lock.Ending{State: lock.StateUnknown, Reason: lock.ReasonTimeout}
)

func bubble(t *testing.T, f func(r *rig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &rig{T: t, store: memlock.New(), start: time.Now(), policy: lock.Policy{Lease: 3 * time.Second, AppLimit: 20 * time.Second, Retention: time.Hour}}
		r.settings = config.Inbox{
			On: true, Concurrency: 4, MaxEvents: 1 << 20, MaxBytes: 1 << 30,
			Schedule: lock.Schedule{Backoff: []time.Duration{10 * time.Second}, StuckFor: time.Hour},
		}
		r.answers(done)
		f(r)
	})
}

func (r *rig) behaves(app func(id string) lock.Ending) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.app = app
}

func (r *rig) answers(e lock.Ending) { r.fails("", e) }

// fails has the app end so with the events whose ID has a prefix, and take the others.
func (r *rig) fails(prefix string, e lock.Ending) {
	r.behaves(func(id string) lock.Ending {
		if strings.HasPrefix(id, prefix) {
			return e
		}
		return done
	})
}

// A distantStore answers a request's, a worker's and a dispatcher's calls after a time.
type distantStore struct {
	*memlock.Store
	latency time.Duration
}

func (s distantStore) Apply(ctx context.Context, batch []lock.Change) ([]lock.Result, error) {
	time.Sleep(s.latency)
	return s.Store.Apply(ctx, batch)
}

func (s distantStore) Read(ctx context.Context, keys []lock.Key) ([]lock.Record, error) {
	time.Sleep(s.latency)
	return s.Store.Read(ctx, keys)
}

func (s distantStore) Due(ctx context.Context, namespace, scope string, limit int) ([]lock.Record, error) {
	time.Sleep(s.latency)
	return s.Store.Due(ctx, namespace, scope, limit)
}

type replica struct {
	*inbox.Inbox
	rig  *rig
	gate *lock.Gate
}

// replica starts one, whose calls to the store meet the faults of a plan, if there is one.
func (r *rig) replica(plan ...func(locktest.Call) locktest.Fault) *replica {
	p := r.idle(plan...)
	p.Start()
	return p
}

// idle is a replica that has not started its workers.
func (r *rig) idle(plan ...func(locktest.Call) locktest.Fault) *replica {
	distant := distantStore{r.store.Sibling(), r.latency}
	var store lock.Store = distant
	if plan != nil {
		store = locktest.NewFlaky(store, plan[0])
	}
	p := &replica{rig: r, gate: lock.NewGate(store, lock.Options{})}
	p.Inbox = inbox.New(inbox.Options{Gate: p.gate, Store: distant, Namespace: "shop", Log: slog.New(slog.DiscardHandler)})
	s := &inbox.Scope{Inbox: r.settings, Policy: new(r.policy)}
	s.Policy.Schedule = &s.Schedule
	s.Deliver = func(ctx context.Context, e *lock.DueEvent) (engine.Result, error) {
		return p.deliver(ctx, e, s.Policy), nil
	}
	p.SetScopes(map[string]*inbox.Scope{"stripe": s, "other": s})
	r.Cleanup(func() {
		p.Stop()
		_ = p.gate.Close(r.Context()) // a test may leave the store out of reach
		p.Wait()
	})
	return p
}

func (p *replica) deliver(ctx context.Context, e *lock.DueEvent, policy *lock.Policy) engine.Result {
	r, id := p.rig, string(e.Request)
	req := r.request(id)
	req.Policy, req.Due = policy, e
	d := p.gate.Begin(ctx, req)
	if d.Verdict == lock.Accepted {
		return engine.Result{Outcome: outcome.Accepted}
	} else if d.Verdict != lock.Run {
		return engine.Result{Outcome: outcome.Busy, RetryAfter: d.RetryAfter}
	}
	ending := unsent
	if d.Attempt.Start() == nil {
		r.mu.Lock()
		app := r.app
		r.runs = append(r.runs, run{id, time.Since(r.start), e.OutOfOrder})
		r.mu.Unlock()
		time.Sleep(10 * time.Millisecond)
		ending = app(id)
	}
	d.Attempt.Settle(ending)
	switch {
	case ending.State == lock.StateDone:
		return engine.Result{Outcome: outcome.Fresh}
	case ending.Reason == lock.ReasonAnswered:
		return engine.Result{Outcome: outcome.Failed, State: ending.State}
	}
	return engine.Result{Outcome: outcome.Unreached}
}

// elsewhere ends the ID of an event of another scope than stripe.
const elsewhere = "@other"

func key(id string) lock.Key {
	if strings.HasSuffix(id, elsewhere) {
		return lock.KeyOf("shop", "other", id)
	}
	return lock.KeyOf("shop", "stripe", id)
}

// request is a delivery, of a batch where several IDs are joined by plus signs.
func (r *rig) request(ids string) *lock.Request {
	req := &lock.Request{Policy: new(r.policy), Request: func() []byte { return []byte(ids) }}
	for id := range strings.SplitSeq(ids, "+") {
		req.Items = append(req.Items, lock.Item{Key: key(id), Text: id})
	}
	return req
}

// offer is a sender's delivery. An ID such as a/1 is of an event of object a.
func (p *replica) offer(id string, delay time.Duration) lock.Decision {
	o := lock.AcceptOptions{Full: p.Full("stripe"), Delay: delay}
	if object, _, ordered := strings.Cut(id, "/"); ordered {
		o.Object = object
	}
	d := p.gate.Accept(p.rig.Context(), p.rig.request(id), o)
	p.Stored(&d)
	return d
}

func (p *replica) accept(ids ...string) {
	p.rig.Helper()
	for _, id := range ids {
		if d := p.offer(id, 0); d.Verdict != lock.Accepted && d.Verdict != lock.Replay {
			p.rig.Fatalf("%s: verdict %d, %v", id, d.Verdict, d.Err)
		}
	}
}

// after lets time pass, and returns the runs that began since it was last called.
func (r *rig) after(d time.Duration) []run {
	time.Sleep(d)
	synctest.Wait()
	r.mu.Lock()
	defer r.mu.Unlock()
	runs := r.runs
	r.runs = nil
	return runs
}

// sees is after, and wants just these runs.
func (r *rig) sees(d time.Duration, ids ...string) []run {
	r.Helper()
	runs := r.after(d)
	if !slices.EqualFunc(runs, ids, func(r run, id string) bool { return r.id == id }) {
		r.Fatalf("the app saw %v, want %v", runs, ids)
	}
	return runs
}

func (r *rig) record(id string) lock.Record {
	r.Helper()
	records, err := r.store.Read(r.Context(), []lock.Key{key(id)})
	if err != nil {
		r.Fatal(err)
	}
	return records[0]
}

func (r *rig) is(id string, want lock.State) {
	r.Helper()
	if got := r.record(id); got.State != want {
		r.Fatalf("%s is %s (%s), want %s", id, got.State, got.Reason, want)
	}
}

func (r *rig) decide(verb decision.Verb, id string) error {
	d := decision.Decision{Verb: verb, Key: key(id), Version: r.record(id).Version, Who: "operator", Why: "a test", Retention: time.Hour}
	return decision.Decide(r.Context(), r.store, []decision.Decision{d})[0].Err
}

func (r *rig) set(s inbox.Switch, on bool) {
	r.must(s.Set(r.Context(), fleet.Registry{Store: r.store, Namespace: "shop"}, "stripe", on, "operator", ""))
}

func (r *rig) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}
