package lock

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// A Witness can tell whether an event has had its effect. It may be asked
// concurrently, and bounds its own time.
type Witness interface {
	// Ask asks once. An error says that it is not known.
	Ask(ctx context.Context, q Question) (WitnessResult, error)
}

// A Question is about one event whose last attempt ended unknown.
type Question struct {
	Key  Key
	Text string // the event key
	// Request is the event's delivery, as the Gate was given it.
	Request []byte
}

// A WitnessResult is what a witness says.
type WitnessResult uint8

const (
	// WitnessNothing: it is not known.
	WitnessNothing WitnessResult = iota
	// WitnessYes: the effect exists.
	WitnessYes
	// WitnessNo: it does not.
	WitnessNo
	// WitnessRetry: this event has no witness; proceed as under RetryUnknown.
	WitnessRetry
	// WitnessHold: this event has no witness; proceed as under HoldUnknown.
	WitnessHold
)

// String returns the result's name, for evidence and metrics.
func (t WitnessResult) String() string {
	return [...]string{"nothing", "yes", "no", "retry", "hold"}[t]
}

const (
	// A witness's answer that settles nothing is believed this long, from the end of its round.
	witnessPause = time.Second
	// What a witness answers in this time, about a whole set, is heard by those too who don't wait.
	witnessSoon = 100 * time.Millisecond
	// witnessLimit bounds what a witness that doesn't bound itself may take.
	witnessLimit = 30 * time.Second
)

var errNoRequest = errors.New("the event's request was not kept, so the witness can't be asked")

// A witnessAnswer is what came of asking a witness about a version of a record.
type witnessAnswer struct {
	result  WitnessResult
	version Version
	settles bool // the record is another now
	err     error
}

// consultWitness asks the policy's witness about an unknown claim as it was read, and
// writes what follows. "Yes" is done at once. "No" counts where the app could
// not be running any more when the record was read, and is asked twice; as the
// change expects the version that was read before asking, it counts for that
// alone. Request is the delivery at hand, where the record keeps none.
func (g *Gate) consultWitness(ctx context.Context, r *Record, request []byte, p *Policy) (s witnessAnswer) {
	ctx, cancel := context.WithTimeout(ctx, witnessLimit)
	defer cancel()
	s.version = r.Version
	s.result, s.err = g.askWitness(ctx, r, request, p)
	if s.result == WitnessNo {
		if r.RunsUntil > 0 {
			return s // it may still come to be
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

// askWitness asks once, and reports it.
func (g *Gate) askWitness(ctx context.Context, r *Record, request []byte, p *Policy) (t WitnessResult, err error) {
	if r.Request != nil {
		if request, err = Unseal(r.Request); err != nil {
			return WitnessNothing, fmt.Errorf("kept request of %s: %w", r.Digest, err)
		}
	}
	if request == nil {
		return WitnessNothing, errNoRequest
	}
	t, err = p.Witness.Ask(ctx, Question{Key: r.Key, Text: r.Text, Request: request})
	if err != nil {
		t = WitnessNothing
	}
	g.observe(Event{Kind: EventWitness, Scope: r.Scope, Key: r.Key, Text: r.Text, WitnessResult: t, Err: err})
	return t, err
}

// witnessed returns the record that the witness's yes or no makes of r.
func witnessed(r *Record, t WitnessResult, p *Policy) Record {
	next := *r
	next.Version = NewVersion()
	next.Reason = ReasonWitness
	next.Mark |= MarkWitness
	next.Lease, next.RunsUntil, next.Retain = 0, 0, p.Retention
	if t == WitnessNo {
		next.State = StateReleased
		return next
	}
	next.State = StateDone
	next.Request = nil
	answer := p.WitnessAnswer
	if answer == nil {
		answer = &Answer{Status: 200}
	}
	answer.Put(&next)
	return next
}
