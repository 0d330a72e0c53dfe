package lock

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// A Witness checks whether an event has taken effect. It must be safe for concurrent use and
// should apply its own timeout.
type Witness interface {
	// Ask checks once. An error is treated as WitnessInconclusive.
	Ask(ctx context.Context, q Question) (WitnessResult, error)
}

// A Question identifies an event whose last outcome is unknown.
type Question struct {
	Text string // the event key
	// Request is the encoded delivery from Request.Request.
	Request []byte
}

// A WitnessResult is the result of asking a Witness.
type WitnessResult uint8

const (
	// WitnessInconclusive means that the witness could not tell.
	WitnessInconclusive WitnessResult = iota
	// WitnessYes means that the event has taken effect.
	WitnessYes
	// WitnessNo means that the event has not taken effect.
	WitnessNo
	// WitnessRetry means that no witness covers this event and RetryUnknown applies.
	WitnessRetry
	// WitnessHold means that no witness covers this event and HoldUnknown applies.
	WitnessHold
)

// String returns the result's name for the delivery log and metrics.
func (t WitnessResult) String() string {
	return [...]string{"inconclusive", "yes", "no", "retry", "hold"}[t]
}

const (
	// witnessPause is the minimum time between rounds of queries about an unchanged claim.
	witnessPause = time.Second
	// witnessMinWait is how long a delivery waits for a round of witness queries even if its
	// own wait has ended.
	witnessMinWait = 100 * time.Millisecond
	// witnessLimit is the timeout for a witness that does not apply its own.
	witnessLimit = 30 * time.Second
)

var errNoRequest = errors.New("cannot ask the witness because the event's request was not stored")

// A witnessReply is a witness's result for one version of a record.
type witnessReply struct {
	result  WitnessResult
	version Version
	settles bool // the record has changed, by our write or by another
	err     error
}

// consultWitness asks the policy's witness about the unknown claim r and saves the result.
// request is used if r has no stored request.
//
// If the witness finds the effect, the claim is marked done. If it finds none, the claim is
// released, but only if the app could no longer be working when r was read and a second
// query agrees. The write expects r's version, so the result is never applied to a later
// attempt.
func (g *Gate) consultWitness(ctx context.Context, r *Record, request []byte, p *Policy) (s witnessReply) {
	ctx, cancel := context.WithTimeout(ctx, witnessLimit)
	defer cancel()
	s.version = r.Version
	s.result, s.err = g.askWitness(ctx, r, request, p)
	if s.result == WitnessNo {
		if r.RunsUntil > 0 {
			return s // the app may still be working
		}
		s.result, s.err = g.askWitness(ctx, r, request, p)
	}
	if s.result != WitnessYes && s.result != WitnessNo {
		return s
	}
	_, s.err = g.apply(ctx, []Change{{Expect: r.Version, Next: witnessed(r, s.result, p)}})
	if s.err == nil {
		s.settles = true
		g.wake(r.Digest)
	}
	return s
}

// askWitness asks the witness once and notifies the observer.
func (g *Gate) askWitness(ctx context.Context, r *Record, request []byte, p *Policy) (t WitnessResult, err error) {
	if r.Request != nil {
		if request, err = Unseal(r.Request); err != nil {
			return WitnessInconclusive, fmt.Errorf("read the stored request of event %s: %w", r.Digest, err)
		}
	}
	if request == nil {
		return WitnessInconclusive, errNoRequest
	}
	t, err = p.Witness.Ask(ctx, Question{Text: r.Text, Request: request})
	if err != nil {
		t = WitnessInconclusive
	}
	g.observe(Event{Kind: EventWitness, Scope: r.Scope, Key: r.Key, Text: r.Text, WitnessResult: t, Err: err})
	return t, err
}

// witnessed returns r marked done for WitnessYes, or released for WitnessNo.
func witnessed(r *Record, t WitnessResult, p *Policy) Record {
	next := *r
	next.Version = NewVersion()
	next.Reason = ReasonWitness
	next.Mark |= MarkWitness
	next.Mark &^= doubtMarks
	next.Lease, next.RunsUntil, next.Retain = 0, 0, p.Retention
	if t == WitnessNo {
		next.State = StateReleased
		return next
	}
	next.State = StateDone
	next.Request = nil
	if request, _ := Unseal(r.Request); request != nil && p.KeepDone != nil { // askWitness has checked the error
		next.Request = Seal(p.KeepDone(request))
	}
	response := p.WitnessResponse
	if response == nil {
		response = &Response{Status: 200}
	}
	response.Put(&next)
	return next
}
