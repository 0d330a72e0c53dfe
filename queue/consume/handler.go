package consume

import (
	"context"
	"time"

	"oncegate/delivery"
	"oncegate/engine"
	"oncegate/telemetry/outcome"
)

// A Handler takes messages through their claims. Its methods are called concurrently, and
// again for one message as often as need be. An attempt that has begun outlives ctx.
type Handler interface {
	// Consume makes one attempt at most. A message whose object has parked ones is [Held].
	Consume(ctx context.Context, r *Request) Result
	// NoneParked reports whether it is certain that none of the objects has a parked message.
	NoneParked(scope string, objects []string) bool
	// Park stores a message in the inbox, behind the parked ones of its object; one that was
	// refused, as dead. Without an error the store durably has it: since now, if it reports so.
	Park(ctx context.Context, r *Request, refused bool) (stored bool, err error)
}

// A Request is a message on its way to its queue's handler.
type Request struct {
	Scope, Object string
	// Delivery lacks what the queue's configuration says: target, host and media type.
	Delivery delivery.Delivery
	// Fault is the message's.
	Fault error
	// NoneParked says that this is known of its object, and need not be asked.
	NoneParked bool
	// Slot limits how many messages the app gets at a time. It belongs to the current try,
	// and may be nil.
	Slot engine.Throttle
	// Recorded is the Handler's: the result that it last recorded of this message.
	Recorded outcome.Result
}

// A Result says how one try ended.
type Result struct {
	Verdict Verdict
	// Reason is for operators, and holds nothing of the message.
	Reason string
	// Rejected says that the app has found fault with this message, and so is well.
	Rejected bool
	// RetryAfter is what the app asked for; 0: nothing.
	RetryAfter time.Duration
}

// A Verdict says what is to become of a message.
type Verdict int

const (
	// Unsent: app or store are out of reach. No try is spent.
	Unsent Verdict = iota
	// Busy: its claim is another attempt's, or on its way to the store. No try is spent.
	Busy
	// Done: the app answered 2xx, and the store has that.
	Done
	// Duplicate: its event was done or parked before.
	Duplicate
	// Failed: an attempt failed, and another may follow.
	Failed
	// Deferred: the app has said that it takes nothing now. No try is spent, but the backoff grows.
	Deferred
	// InDoubt: an attempt may have taken effect, and a witness or an operator has to say.
	InDoubt
	// Held: it has to wait for an operator, or for parked messages of its object.
	Held
	// Refused: it can never run as it is.
	Refused
)
