// Package outcome holds how a delivery ended: the result words, and the one value
// that says all about it. Telemetry, evidence and operators speak of deliveries by
// it; it imports none of them.
package outcome

import (
	"fmt"
	"net/netip"
	"strings"
	"time"

	"oncegate/lock"
)

// An Outcome says all about one delivery on a route: what it was, what was
// decided, what was answered. It is a plain value; fields that do not apply are
// zero.
type Outcome struct {
	Route, Provider string
	// Scope is what the claim was made under; empty: the route's name.
	Scope string
	// Key is the event key, empty where none was extracted. In the log it is
	// cut at 256 bytes.
	Key string
	// MoreKeys are those of a batch's other events. Only evidence has them.
	MoreKeys []string
	// Tags are the delivery's, as name=value. Neither log nor metrics have them.
	Tags   []string
	Result Result
	// Status is what the sender was answered; 0 where nobody was left to answer.
	Status int
	// Attempt numbers the attempt that this delivery made, or whose answer it got.
	Attempt int
	// Attempts are the numbers by event key, where a batch was forwarded: Attempt is the
	// highest of them. An event that is not among them was done before. Only evidence has
	// them.
	Attempts map[string]int
	// AppStatus is what the app answered to it; 0 where it was not asked, or gave
	// no answer.
	AppStatus int
	// AppAnswer is what of that answer may be kept, AppSize how many bytes of its
	// body came, or were read where it was too large to keep. Only evidence has
	// them.
	AppAnswer *lock.Answer
	AppSize   int
	// At is when the delivery arrived, Remote its sender's address (behind
	// trusted proxies), Retry what its headers say of which try it is, Payload
	// the digest of its body. Only evidence has them.
	At      time.Time
	Remote  netip.Addr
	Retry   string
	Payload lock.Digest
	// SecondRun says that this delivery made an attempt after one that ended
	// unknown. It is counted by the claim protocol's event, not from here, so
	// that an attempt which dies on the way is counted too.
	SecondRun bool
	// Duplicate says that the event had been seen before; Age is how long ago
	// for the first time, zero where that is not known.
	Duplicate bool
	Age       time.Duration
	// Differs says that the payload is another than the one that the claim was
	// begun with.
	Differs bool
	// Mismatch says that it was refused for that, or that nobody has said that
	// payloads under one key may differ: then the key may be no event's ID.
	Mismatch bool
	// Repeats is how many events of a batch were done and reached the app again,
	// beside new ones; LeftOut is how many did not, since the route splits batches.
	Repeats, LeftOut int
	// Verified says that its signature was found right. It is told where a delivery
	// is forwarded without a claim.
	Verified bool
	// Unproven says that nothing shows who sent it: its route checks no signature,
	// and only observes.
	Unproven bool
	// Refusal is the result word that enforcing would have refused an observed
	// delivery with; empty: none.
	Refusal Result
	// WouldReplay says that the app had answered an observed event 2xx before: enforcing
	// would have kept this delivery from it.
	WouldReplay bool
	// Slow says that the attempt's answer came when its sender had stopped waiting
	// for it, so that a duplicate is to be expected.
	Slow bool
	// State is the claim's state after an unsuccessful attempt, and otherwise StateNone.
	State lock.State
	// FromInbox says that it is a worker's attempt at a stored event, and no sender's delivery.
	FromInbox bool
	// Stub says that the replayed answer had lost its body.
	Stub bool
	// How long the delivery waited for another's attempt, and how long the
	// claim, the app and the settle took. Zero: it did not come to that.
	Waited, Claim, Upstream, Settle time.Duration
	// Total is the time from the request's head to the answer's end.
	Total time.Duration
	Error ErrorClass
	// Detail is the text of one of oncegate's own errors. It must hold nothing
	// out of the request but names. It is cut at 256 bytes.
	Detail string
}

// maxText bounds a text in a log line or a span, in bytes.
const maxText = 256

// Cut bounds a text to 256 bytes, and says how long it was.
func Cut(s string) string {
	if len(s) <= maxText {
		return s
	}
	return fmt.Sprintf("%s... (%d bytes)", strings.ToValidUTF8(s[:maxText-32], ""), len(s))
}
