package problem

import (
	"errors"
	"fmt"

	"oncegate/lock"
)

// What can be wrong with a request by itself.
var (
	// ErrMethod: the route takes no such method.
	ErrMethod = errors.New("the route takes no such method")
	// ErrTooLarge: the body is larger than the route's max_body.
	ErrTooLarge = errors.New("the body is larger than the route's max_body")
	// ErrIncomplete: the body ended early, came too slowly, or can't be read.
	ErrIncomplete = errors.New("the body is not complete")
	// ErrHopNamed: the Connection header names a header of the delivery's own.
	ErrHopNamed = errors.New("the Connection header names a header that belongs to the delivery")
	// ErrTarget: the request target has none of the forms that are passed on.
	ErrTarget = errors.New("the request target can't be passed on")
	// ErrUnsigned: the route's mode is when-verified, and this one is not claimed.
	ErrUnsigned = errors.New("the delivery bears no signature")
)

// What the Gate can say to a delivery instead of letting it through.
var (
	// ErrBusy: another attempt is running, and the wait is over.
	ErrBusy = errors.New("another attempt is running")
	// ErrSettling: an attempt's outcome is unknown, and will resolve itself.
	ErrSettling = errors.New("the outcome of an attempt is not known yet")
	// ErrHeld: an attempt's outcome is unknown, and an operator must decide.
	ErrHeld = errors.New("the outcome of an attempt is not known; an operator must decide")
	// ErrOlder: the event is older than one that took effect.
	ErrOlder = errors.New("a newer event of the same object has taken effect")
	// ErrMismatch: the claim was begun with another payload, and the route minds.
	ErrMismatch = errors.New("the event key was used with another payload")
	// ErrStopping: no attempt begins any more.
	ErrStopping = errors.New("oncegate is stopping")
	// ErrStore: the store did not say whose claim it is. The cause is wrapped.
	ErrStore = errors.New("the store of claims")
)

// DecisionError makes an error of a decision that is neither Run nor Replay.
func DecisionError(d *lock.Decision, ask *lock.Request) error {
	switch d.Verdict {
	case lock.Busy, lock.Accepted:
		return ErrBusy
	case lock.Settling:
		return ErrSettling
	case lock.Held:
		return ErrHeld
	case lock.Mismatch:
		return fmt.Errorf("%w: sha256 %s, here %s", ErrMismatch, d.Record.Payload, ask.Payload)
	case lock.Closing:
		return ErrStopping
	}
	return fmt.Errorf("%w: %w", ErrStore, d.Err)
}

// GateError names what kept a delivery from being sent as the table knows it.
func GateError(err error) error {
	switch {
	case err == nil, errors.Is(err, lock.ErrFenced), errors.Is(err, lock.ErrNoTurn), errors.Is(err, lock.ErrClosing), errors.Is(err, ErrOlder):
		return err
	}
	return fmt.Errorf("%w: %w", ErrStore, err)
}
