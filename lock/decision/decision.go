// Package decision is what an operator can decide about claims: each decision is one
// change of a record, on the version that the operator was shown. Like every other
// change it may be sent again, and one that comes late finds its version gone; so
// operators and running processes need know nothing of each other.
//
//	decision.go   Decide: from decisions to what came of them
//	change.go     what a decision makes of a record, and which record it fits
package decision

import (
	"context"
	"errors"
	"fmt"
	"time"

	"oncegate/lock"
	"oncegate/lock/batcher"
)

// A Verb is what an operator can decide about a claim.
type Verb uint8

const (
	// Done says that the event has had its effect: unknown, released, accepted, dead → done.
	Done Verb = iota
	// Reopen lets the next delivery run: unknown, released, done → released. What is
	// acknowledged, a dead event too, becomes accepted instead, and has all its tries again.
	Reopen
	// Rerun is Reopen for a claim whose request was kept, which the
	// caller then forwards; unless it has become accepted.
	Rerun
	// Release cuts a hung attempt: running → unknown, under a new token, so
	// that its holder is fenced. The app is given its time all the same. It says
	// nothing of the effect: a 2xx that the attempt gets after all is proof, as
	// that of any fenced attempt, until an operator says more.
	Release
	// Forget removes all but digest and attempt number: released, done →
	// tombstone.
	Forget
	// Discard ends an acknowledged event without its effect: accepted, dead, unknown → done.
	Discard
	// Due has a worker come at once to an event that waits for its next try. It stays behind
	// those of its object, and the app is given its time.
	Due
	// Drop gives an acknowledged event up: accepted, unknown → dead. A doubt stays.
	Drop
	// Erase removes the request and the answer's body, and keeps the claim as it is. What is
	// acknowledged must be discarded first: its request is the event.
	Erase
)

// Verbs returns those that operators can say.
func Verbs() []Verb { return []Verb{Done, Reopen, Rerun, Release, Forget, Discard, Due, Erase} }

// String returns the verb as operators type it.
func (v Verb) String() string {
	return [...]string{"done", "reopen", "rerun", "release", "forget", "discard", "due", "drop", "erase"}[v]
}

// A Decision is what an operator decides about one claim: a change on the version that
// the operator was shown.
type Decision struct {
	Verb    Verb
	Key     lock.Key
	Version lock.Version
	// Who decided, and why. Both are required. Of Who 64 bytes are kept, and of both
	// together about 200.
	Who, Why string
	// Answer is what later deliveries get, for Done. Nil: 200 and no body.
	Answer *lock.Answer
	// Now lets the event run again although the app may still be working on it.
	Now bool
	// Retention is how long the record is kept where it can expire; zero: for ever.
	Retention time.Duration
}

// A Result is what came of a Decision.
type Result struct {
	// Record is what stands; zero where that is not known.
	Record lock.Record
	// Err is nil where the decision stands and no process answers by its memory
	// of what stood before; else it wraps one of this package's errors,
	// lock.ErrSealed where a kept request can't be read, or the store's.
	Err error

	// unremembered: no process can remember the claim as done, and a rerun need not wait.
	unremembered bool
}

var (
	// ErrStale says that the claim has changed since it was shown; nothing was
	// changed.
	ErrStale = errors.New("the claim has changed since it was shown")
	// ErrNoClaim says that there is no such claim.
	ErrNoClaim = errors.New("no such claim")
	// ErrRefused says that the verb does not fit the claim's state.
	ErrRefused = errors.New("refused")
	// ErrNotYet says that the decision stands, but that some process may answer
	// as before for two seconds.
	ErrNotYet = errors.New("decided, but not yet known everywhere")
)

// mostRead bounds the records that are read in one round trip.
const mostRead = 256

// Decide writes what an operator has decided, and returns what came of each
// one, in their order; of two about one claim the second is stale. Each decision is
// one change; there is no transaction. Decide returns when no process remembers
// a claim as done that the operator has opened: two seconds after the last
// write; where ctx is over earlier, ErrNotYet says so. It keeps neither slice nor answer,
// and may be called concurrently.
func Decide(ctx context.Context, store lock.Store, decisions []Decision) []Result {
	results := make([]Result, len(decisions))
	for i := 0; i < len(decisions); i += mostRead {
		end := min(i+mostRead, len(decisions))
		decideSome(ctx, store, decisions[i:end], results[i:end])
	}
	changed := false
	for i := range results {
		changed = changed || results[i].Err == nil && !results[i].unremembered
	}
	if !changed {
		return results
	}
	timer := time.NewTimer(lock.MemoryTTL)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
		for i := range results {
			if results[i].Err == nil {
				results[i].Err = fmt.Errorf("%w: %w", ErrNotYet, ctx.Err())
			}
		}
	}
	return results
}

// decideSome writes as many decisions as are read in one round trip.
func decideSome(ctx context.Context, store lock.Store, decisions []Decision, results []Result) {
	records, err := readAll(ctx, store, decisions)
	if err != nil {
		for i := range results {
			results[i].Err = err
		}
		return
	}
	var batch []lock.Change
	var of []int // whose decision each change is
	decided := make(map[lock.Key]bool, len(decisions))
	for i := range decisions {
		d, r := &decisions[i], &results[i]
		r.Record = records[i]
		next, err := d.change(&records[i])
		if err == nil && decided[d.Key] {
			err = fmt.Errorf("%s: %w", d.Verb, ErrStale)
		}
		r.Err = err
		if err != nil {
			continue
		}
		decided[d.Key] = true
		r.unremembered = records[i].Acknowledged()
		if d.Verb == Rerun && !next.Acknowledged() {
			was := &records[i]
			r.unremembered = was.State != lock.StateDone && (was.Mark&lock.MarkOperator == 0 || was.Written > lock.MemoryTTL)
			_, r.Err = lock.Unseal(records[i].Request)
			if r.Err != nil {
				continue
			}
		}
		scrub := d.Verb == Forget || d.Verb == Erase
		batch, of = append(batch, lock.Change{Expect: d.Version, Next: next, Scrub: scrub}), append(of, i)
	}
	// Dead here, or anywhere in what follows: each change was made or was not, and what
	// stands says which.
	stand, err := applyAll(ctx, store, batch)
	for i, at := range of {
		r := &results[at]
		switch {
		case err != nil:
			*r = Result{Err: fmt.Errorf("not known whether it was written, look again: %w", err)}
		case stand[i].Applied(batch[i]):
			r.Record = stand[i].Standing
		default:
			*r = Result{Record: stand[i].Standing, Err: ErrStale}
		}
	}
	advanceQueues(ctx, store, records, results)
}

// advanceQueues lets the objects go on in whose queues events were ended.
func advanceQueues(ctx context.Context, store lock.Store, were []lock.Record, results []Result) {
	advanced := map[string]bool{}
	for i := range were {
		if r := &were[i]; r.Queued() && results[i].Record.State == lock.StateDone && !advanced[r.Group] {
			// The decisions stand all the same, and what waits looks for itself in the end.
			advanced[r.Group] = lock.AdvanceQueue(ctx, store, r.Namespace, r.Group) == nil
		}
	}
}

// readAll reads the claims that are decided about, until that succeeds or ctx is over.
func readAll(ctx context.Context, store lock.Store, decisions []Decision) (records []lock.Record, err error) {
	keys := make([]lock.Key, len(decisions))
	for i := range decisions {
		keys[i] = decisions[i].Key
	}
	err = lock.Persist(ctx, func() error {
		records, err = store.Read(ctx, keys)
		return err
	})
	return records, err
}

// applyAll makes a batch's changes, until they are made or ctx is over: each is safe to
// send again.
func applyAll(ctx context.Context, store lock.Store, batch []lock.Change) (results []lock.Result, err error) {
	err = lock.Persist(ctx, func() error {
		results, err = apply(ctx, store, batch)
		return err
	})
	return results, err
}

// apply sends a batch's changes once, in as many round trips as their kept requests take.
func apply(ctx context.Context, store lock.Store, batch []lock.Change) (results []lock.Result, err error) {
	for len(batch) > 0 {
		n := batcher.Fitting(batch)
		some, err := store.Apply(ctx, batch[:n])
		if err != nil {
			return nil, err
		}
		for i := range some {
			if some[i].Err != nil {
				return nil, some[i].Err
			}
		}
		results, batch = append(results, some...), batch[n:]
	}
	return results, nil
}
