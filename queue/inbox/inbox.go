// Package inbox delivers, at the app's pace, the events whose senders were acknowledged when
// they were stored.
//
// What may run, and when, is decided in the store, by package lock: nothing here is needed
// for an event to run once or in order, and a process may die on any line. This package only
// chooses when to ask. Every replica has workers, and none leads.
//
//	inbox.go        the scopes, and whether there is room in them
//	dispatcher.go   one scope's candidates, handed to as many workers as may run
//	worker.go       one candidate, to its attempt and on to the next of its object
//	deliver.go      a stored request, handed to the engine
//	breaker.go      leaving alone an app at which everything fails
//	switch.go       what operators say to all replicas: pause, drain, try now
//	backlog.go      counting what waits, and what no route is there for
package inbox

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"oncegate/config"
	"oncegate/engine"
	"oncegate/lock"
)

// A Store is both halves of one.
type Store interface {
	lock.Store
	lock.Catalog
}

// Options are what an Inbox works with. All are required, and stay the caller's.
type Options struct {
	Gate      *lock.Gate
	Store     Store
	Namespace string
	Log       *slog.Logger
}

// A Scope says how the events of one are delivered.
type Scope struct {
	config.Inbox
	// Policy is the workers'; it has a Schedule.
	Policy *lock.Policy
	// Deliver makes at most one attempt, and returns when it is settled. Cancelling ctx ends
	// any waiting, but not the attempt. An error means that the stored request cannot be sent
	// with the current configuration. Deliver is called concurrently.
	Deliver func(ctx context.Context, e *lock.DueEvent) (engine.Result, error)
}

// An Inbox has the workers of all scopes. It is safe for concurrent use. A nil Inbox can be
// told of scopes and of what is stored; it delivers nothing, and is never full.
type Inbox struct {
	o       Options
	ctx     context.Context // over when nothing more is to begin
	stop    context.CancelFunc
	started chan struct{}
	recount chan struct{} // holds one when scopes have changed
	wg      sync.WaitGroup

	mu sync.Mutex // guards what follows; taken after a dispatcher's, if at all
	// dispatchers outlive the configuration that named their scope, as its workers do.
	dispatchers map[string]*dispatcher
	// backlogs are the last count's, with what this process has stored since that began.
	backlogs lock.Backlogs
	stored   lock.Backlogs // since the last count began
}

// New returns an Inbox without scopes, which delivers nothing until Start. Stop and Wait end it.
func New(o Options) *Inbox {
	in := &Inbox{
		o: o, started: make(chan struct{}), recount: make(chan struct{}, 1),
		dispatchers: map[string]*dispatcher{}, backlogs: lock.Backlogs{}, stored: lock.Backlogs{},
	}
	in.ctx, in.stop = context.WithCancel(context.Background())
	return in
}

// SetScopes says which scopes have a route, whatever its mode: what was accepted under another
// is delivered all the same. Attempts that have begun go on as they were.
func (in *Inbox) SetScopes(scopes map[string]*Scope) {
	if in == nil {
		return
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	for name := range scopes {
		if in.dispatchers[name] == nil && in.ctx.Err() == nil {
			in.dispatchers[name] = newDispatcher(in, name)
			in.wg.Go(in.dispatchers[name].run)
		}
	}
	for name, d := range in.dispatchers {
		d.scope.Store(scopes[name])
		notify(d.wake)
	}
	notify(in.recount)
}

// Start lets the workers begin. It is called once.
func (in *Inbox) Start() {
	close(in.started)
	in.wg.Go(in.keepCounting)
}

// Stop lets no more attempts begin. Those that run are the Gate's to wait for, and to cut.
func (in *Inbox) Stop() {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.stop()
}

// Wait returns when all workers have ended. It is called after Stop and the Gate's Close.
func (in *Inbox) Wait() { in.wg.Wait() }

// Full reports whether a scope's backlog is at one of its limits. These are soft: what other
// replicas store, and what workers end, is known when it is next counted.
func (in *Inbox) Full(scope string) bool {
	d, b := in.lookUp(scope)
	s := d.settings()
	return s != nil && (b.Events >= s.MaxEvents || b.Bytes >= s.MaxBytes)
}

// Draining reports whether an operator wants no more events stored in a scope.
func (in *Inbox) Draining(scope string) bool {
	d, _ := in.lookUp(scope)
	return d != nil && d.draining.Load()
}

// Paused reports whether an operator wants nothing of a scope sent to the app.
func (in *Inbox) Paused(scope string) bool {
	d, _ := in.lookUp(scope)
	return d != nil && d.paused.Load()
}

// Stored takes in what Gate.Accept has decided, so that an event need not wait for a poll.
func (in *Inbox) Stored(decision *lock.Decision) {
	r, n := &decision.Record, int64(decision.Stored)
	if n == 0 || in == nil {
		return
	}
	in.mu.Lock()
	d := in.dispatchers[r.Scope]
	if in.backlogs[r.Scope].Events == 0 {
		notify(in.recount)
	}
	for _, to := range []lock.Backlogs{in.backlogs, in.stored} {
		to.Add(r.Scope, r.State, n, n*int64(len(r.Request)), 0)
	}
	in.mu.Unlock()
	if d != nil && r.Acknowledged() && r.Due <= lock.DueNow {
		d.offerNew(*r)
	}
}

func (in *Inbox) lookUp(scope string) (*dispatcher, lock.Backlog) {
	if in == nil {
		return nil, lock.Backlog{}
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.dispatchers[scope], in.backlogs[scope]
}

// sleep waits for a time, or until woken, and reports whether the work goes on.
func (in *Inbox) sleep(d time.Duration, wake <-chan struct{}) bool {
	if d > 0 {
		timer := time.NewTimer(d)
		defer timer.Stop()
		select {
		case <-timer.C:
		case <-wake:
		case <-in.ctx.Done():
		}
	}
	return in.ctx.Err() == nil
}

func notify(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
