package consume

import (
	"context"
	"time"

	"oncegate/delivery"
	"oncegate/telemetry/outcome"
)

// A Handler claims and delivers messages. Its methods are called concurrently, and may be
// called repeatedly for one message. Canceling ctx does not interrupt an attempt that has
// begun.
type Handler interface {
	// Consume makes at most one attempt. It returns [Held] if earlier messages for the same
	// object are parked, which means that they were moved to the inbox.
	Consume(ctx context.Context, r *Request) Result
	// NoneParked reports whether it is certain that none of the objects has a message
	// waiting in the inbox.
	NoneParked(scope string, objects []string) bool
	// Inspect returns what has become of the attempt for which Consume returned [Unknown]. That
	// is Duplicate if it took effect, Held, Failed if the message may run again, or still Unknown.
	Inspect(ctx context.Context, r *Request) Verdict
	// Park stores a message in the inbox. A Held or Unsent message is queued after any parked
	// messages for the same object. An Invalid one, or a Failed one that has no tries left, is
	// stored as a dead letter. If err is nil, the message is safe to acknowledge. stored is false
	// if the store already had the event.
	Park(ctx context.Context, r *Request, why Verdict) (stored bool, err error)
	// NoteDeadLetter tells operators that a message which has failed is now in the broker's
	// dead-letter queue.
	NoteDeadLetter(r *Request) error
}

// A Request is a message that has been converted for delivery to the app.
type Request struct {
	Scope, Object string
	// Delivery has no target, host or content type yet. The Handler sets them from the
	// queue's configuration.
	Delivery delivery.Delivery
	// Err is copied from Message.Err.
	Err error
	// NoneParked is true if the object is known to have no messages in the inbox. The
	// Handler then does not need to check the store for them.
	NoneParked bool
	// Recorded is the last result that the Handler reported to telemetry for this message.
	Recorded outcome.Result
	// EventKey is the key under which the Handler last claimed this message.
	EventKey string
}

// A Result is the outcome of one try.
type Result struct {
	Verdict Verdict
	// Reason is shown to operators. It never contains message data.
	Reason string
	// Rejected is true if the app rejected this message's content.
	Rejected bool
	// RetryAfter is the delay that the app requested, or 0.
	RetryAfter time.Duration
	// Unavailable is true if the app did not respond, or responded as it does when it is down.
	Unavailable bool
}

// A Verdict determines what happens next to a message.
type Verdict int

const (
	// Unsent means that the app or the store is unreachable. It does not count as a try.
	Unsent Verdict = iota
	// Busy means that another attempt holds the claim, or that the outcome is not saved yet.
	// It does not count as a try.
	Busy
	// Done means that the app responded with 2xx and the store has recorded it.
	Done
	// Duplicate means that the event was already done or is already in the inbox.
	Duplicate
	// Failed means that the attempt failed and may be retried.
	Failed
	// Unknown means that the attempt failed and may have taken effect, and that the agent's
	// marker or an operator must decide whether the message runs again.
	Unknown
	// Held means that the message must wait for an operator, or for earlier messages of the
	// same object that are in the inbox.
	Held
	// Invalid means that the message can never be delivered, for example because it has no
	// key.
	Invalid
)
