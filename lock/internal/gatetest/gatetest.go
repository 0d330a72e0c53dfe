// Package gatetest simulates oncegate processes that share a store. It is the fixture for the
// tests of package lock and of the packages that build on a [lock.Gate].
package gatetest

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/lock"
	"oncegate/lock/inbox"
	"oncegate/lock/statetest"
	"oncegate/lock/store/batcher"
	"oncegate/lock/store/memstore"
)

// A Fixture is one store shared by several simulated processes.
type Fixture struct {
	T     *testing.T
	Store *memstore.Store
	// Began, if not nil, is called with each attempt that Begin or Run returns.
	Began func(*lock.Attempt)

	mu     sync.Mutex // guards events
	events map[lock.EventKind]int
}

// New returns a Fixture with an empty store. Call it inside a synctest bubble.
func New(t *testing.T) *Fixture {
	return &Fixture{T: t, Store: statetest.NewStore(t), events: map[lock.EventKind]int{}}
}

// InFakeTime runs f as a subtest in fake time, with a new Fixture.
func InFakeTime(t *testing.T, name string, f func(*testing.T, *Fixture)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) { f(t, New(t)) })
	})
}

// Grace is the grace period of a Fixture's Gates.
const Grace = 8 * time.Second

// Gate returns a Gate that simulates another oncegate process. If a store is passed, the
// Gate uses it instead of the shared store. Its attempts must end before the test does.
func (f *Fixture) Gate(through ...lock.Store) *lock.Gate {
	var store lock.Store = f.Store.Sibling()
	if len(through) > 0 {
		store = through[0]
	}
	g := lock.NewGate(batcher.New(store, 2*time.Second), lock.Options{
		StoreTimeout: 2 * time.Second, CacheSize: 1 << 20, Observe: f.Observe,
	})
	f.T.Cleanup(func() {
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		_ = g.Close(ctx) // tests may leave writes unsaved
	})
	return g
}

// Observe counts e.
func (f *Fixture) Observe(e lock.Event) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.events[e.Kind]++
}

// Count returns how many events of one kind all Gates have reported.
func (f *Fixture) Count(k lock.EventKind) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.events[k]
}

// Record reads an event's claim once all goroutines are idle, because a Gate may still be
// writing after Begin has returned.
func (f *Fixture) Record(id string) lock.Record {
	f.T.Helper()
	synctest.Wait()
	records, err := f.Store.Read(context.Background(), []lock.Key{Item(id).Key})
	if err != nil {
		f.T.Fatal(err)
	}
	return records[0]
}

// WantState checks the state of an event's claim, and returns the claim.
func (f *Fixture) WantState(id string, want lock.State) lock.Record {
	f.T.Helper()
	record := f.Record(id)
	if record.State != want {
		f.T.Errorf("%s is %s, want %s", id, record.State, want)
	}
	return record
}

// Begin calls g.Begin, and ends the test unless the verdict is want.
func (f *Fixture) Begin(g *lock.Gate, req *lock.Request, want lock.Verdict) lock.Decision {
	f.T.Helper()
	d := g.Begin(context.Background(), req)
	if d.Verdict != want {
		if d.Attempt != nil {
			d.Attempt.Suspend()
		}
		f.T.Fatalf("verdict %d, want %d (error %v)", d.Verdict, want, d.Err)
	}
	if d.Attempt != nil && f.Began != nil {
		f.Began(d.Attempt)
	}
	return d
}

// Run begins and starts an attempt. It waits through a grace period if necessary.
func (f *Fixture) Run(g *lock.Gate, req *lock.Request) *lock.Attempt {
	f.T.Helper()
	waits := *req
	waits.Wait += Grace
	attempt := f.Begin(g, &waits, lock.Run).Attempt
	if err := attempt.Start(); err != nil {
		f.T.Fatalf("start: %v", err)
	}
	return attempt
}

// Replays checks that a delivery of the event receives a stored response with the given body.
func (f *Fixture) Replays(g *lock.Gate, id, body string) {
	f.T.Helper()
	d := f.Begin(g, Request(id), lock.Replay)
	if got := string(d.Response.Body); got != body {
		f.T.Fatalf("replay of %q, want %q", got, body)
	}
}

// Accept stores an event in the inbox.
func (f *Fixture) Accept(g *lock.Gate, id string) {
	f.T.Helper()
	req := Request(id)
	req.Request = func() []byte { return []byte(id) }
	if d := inbox.New(g).Accept(f.T.Context(), req, inbox.AcceptOptions{}); d.Verdict != lock.Accepted {
		f.T.Fatalf("%s is not stored: %v", id, d.Err)
	}
}

// AsWorker returns the request with which a worker runs an event from the inbox.
func (f *Fixture) AsWorker(id string) *lock.Request {
	req := Request(id)
	req.Policy.AppLimit = 20 * time.Second
	req.Policy = &inbox.NewPolicy(req.Policy, inbox.Retries{Backoff: []time.Duration{time.Hour}}).Claims
	req.Due = new(f.Record(id))
	return req
}

// Item returns an event in the namespace "shop" and the scope "stripe".
func Item(id string) lock.Item { return lock.Item{Key: lock.KeyOf("shop", "stripe", id), Text: id} }

// Lease is the lease in the policy of a [Request].
const Lease = 2 * time.Second

// Request returns a delivery of the given events, with a policy of its own.
func Request(ids ...string) *lock.Request {
	req := &lock.Request{
		Policy:  &lock.Policy{Lease: Lease, Retention: time.Hour},
		Wait:    5 * time.Second,
		Payload: lock.KeyOf("", "", "X").Digest,
	}
	for _, id := range ids {
		req.Items = append(req.Items, Item(id))
	}
	return req
}

// With gives req a copy of its policy, passes both to change, and returns req.
func With(req *lock.Request, change func(*lock.Request, *lock.Policy)) *lock.Request {
	req.Policy = new(*req.Policy)
	change(req, req.Policy)
	return req
}

// Done returns the outcome of an attempt that received a 200 response with the given body.
func Done(body string) lock.Outcome {
	return lock.Outcome{State: lock.StateDone, Cause: lock.CauseResponded, Response: &lock.Response{
		Status: 200, Header: []lock.HeaderField{{Name: "Content-Type", Value: "text/plain"}}, Body: []byte(body),
	}}
}

// The outcomes of attempts that did not succeed.
var (
	Broken      = lock.Outcome{State: lock.StateUnknown, Cause: lock.CauseBroken}
	ServerError = lock.Outcome{State: lock.StateUnknown, Cause: lock.CauseResponded, Responded: true}
	Released    = lock.Outcome{State: lock.StateReleased, Cause: lock.CauseResponded}
)
