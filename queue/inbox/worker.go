package inbox

import (
	"errors"
	"fmt"
	"runtime/debug"
	"time"

	"oncegate/lock"
)

// A Result is what came of delivering a due event.
type Result struct {
	Kind Kind
	// Unknown and Dead say that an attempt has left the event so.
	Unknown, Dead bool
	// RetryAfter is when what is Blocked may be due again.
	RetryAfter time.Duration
	// Err says why it is Undeliverable.
	Err error
}

// A Kind tells Results apart by what follows from them.
type Kind uint8

const (
	// Skipped: there was nothing to do.
	Skipped Kind = iota
	// Taken: another replica has begun it first.
	Taken
	// Blocked: it could not be begun now.
	Blocked
	// Undeliverable: its request can't be sent as its route stands.
	Undeliverable
	// Delivered: the app has answered 2xx.
	Delivered
	// Refused: the app has answered otherwise, which may be this event's fault.
	Refused
	// Down: the app was not reached, gave no answer, or said that it takes nothing now.
	Down
)

func (k Kind) attempted() bool { return k >= Delivered }

// A job is a candidate that a worker has been given.
type job struct {
	scope     *Scope
	candidate *lock.Record
	probe     bool // of the breaker's
}

// work is a worker's life: it goes on for as long as there is a job at once.
func (d *dispatcher) work(j *job) {
	for ; j != nil; j, _ = d.take() {
		d.do(j.scope, j.candidate, j.probe)
		if j.probe {
			break // there may be room for many now
		}
	}
	notify(d.wake)
}

func (d *dispatcher) do(s *Scope, candidate *lock.Record, probe bool) {
	var result Result
	e, err := d.in.o.Gate.Prepare(d.in.ctx, candidate, s.Policy)
	if errors.Is(err, lock.ErrSealed) {
		d.in.o.Log.Error("an event in the inbox can't be decrypted; it stays there, and is delivered once its key is among encryption_keys again",
			"scope", d.name, "digest", candidate.Digest.String())
		err = nil
	}
	if e != nil {
		result = d.deliver(s, e)
		err = d.follow(s, e, &result)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.working, candidate.Key)
	d.breaker.probing = d.breaker.probing && !probe
	if result.Kind.attempted() {
		d.noteAttempt(e, &result, probe)
	} else {
		d.notBefore = d.notBefore.Add(-s.Interval) // the rate is the app's
	}
	if result.Kind == Taken {
		d.dodge()
	}
	if err != nil {
		d.storeFailed(err)
		d.notBefore = time.Now().Add(max(pollEvery, time.Until(d.notBefore)))
	}
}

// deliver keeps a stored request that causes a panic from ending one replica after the other.
func (d *dispatcher) deliver(s *Scope, e *lock.DueEvent) (result Result) {
	defer func() {
		if p := recover(); p != nil { // whose value may hold a part of the request
			result = Result{Kind: Undeliverable, Err: fmt.Errorf("panic of type %T: %s", p, debug.Stack())}
		}
	}()
	return s.Deliver(d.in.ctx, e)
}

// follow writes what a result calls for.
func (d *dispatcher) follow(s *Scope, e *lock.DueEvent, result *Result) error {
	gate := d.in.o.Gate
	switch result.Kind {
	case Taken:
		return nil
	case Blocked:
		select {
		case <-d.in.ctx.Done():
			return nil // it is for another replica, at once
		default:
			return gate.Postpone(e.Record.Key, max(result.RetryAfter, pollEvery))
		}
	case Undeliverable:
		d.in.o.Log.Error("an event in the inbox can't be sent; it stays there", "scope", d.name, "digest", e.Record.Digest.String(), "error", result.Err)
		return gate.Undeliverable(e, s.Policy)
	}
	next, due, err := gate.Advance(e, s.Policy)
	if to, _ := d.in.lookUp(next.Scope); due && to != nil {
		to.offerNext(next)
	}
	return err
}

// noteAttempt has the mutex.
func (d *dispatcher) noteAttempt(e *lock.DueEvent, result *Result, probe bool) {
	log, was := d.in.o.Log, d.breaker.isOpen()
	if e.OutOfOrder {
		d.outOfOrder.Add(1)
	}
	if result.Dead {
		log.Error("an event in the inbox is given up; `oncegate claims ls --state dead` lists it", "scope", d.name, "digest", e.Record.Digest.String())
	}
	d.breaker.note(&e.Record, result, probe)
	switch {
	case d.breaker.isOpen() && !was:
		log.Warn("the inbox's breaker is open: events wait, and one at a time is tried until the app takes it", "scope", d.name)
	case was && !d.breaker.isOpen():
		log.Info("the inbox's breaker is closed", "scope", d.name)
	}
}
