package outcome

// A Result is the one word that says how a delivery ended. It is the same word
// in the Oncegate-Result header, the log, the metrics and the spans.
type Result string

// The result words.
const (
	Fresh       Result = "fresh"       // the app answered 2xx, and that is stored
	Accepted    Result = "accepted"    // stored in the inbox, and not yet done
	Failed      Result = "failed"      // the app answered anything else
	Replay      Result = "replay"      // the claim was done: the stored answer
	Waited      Result = "waited"      // a running attempt became done: its answer
	Superseded  Result = "superseded"  // done without the app: a later event of its object stands for it
	Busy        Result = "busy"        // a running attempt was not done within the wait
	Settling    Result = "settling"    // unknown, and will resolve itself
	Held        Result = "held"        // unknown, and an operator must decide
	Unreached   Result = "unreached"   // nothing was sent to the app
	Unknown     Result = "unknown"     // sent, and no complete answer
	Unverified  Result = "unverified"  // signature missing, wrong or out of time
	Unkeyed     Result = "unkeyed"     // no usable event key: refused
	Unclaimed   Result = "unclaimed"   // forwarded without a claim
	Malformed   Result = "malformed"   // not a whole, well-formed delivery
	Mismatch    Result = "mismatch"    // same key, other payload, and the route minds
	Unavailable Result = "unavailable" // the store is out of reach
	Overload    Result = "overload"    // too much in flight
	Unread      Result = "unread"      // no room to read and verify it: refused, whoever sent it
	Handshake   Result = "handshake"   // a provider's handshake, forwarded
	Observed    Result = "observed"    // forwarded and only watched
)

// Results returns all result words.
func Results() []Result {
	return []Result{
		Fresh, Accepted, Failed, Replay, Waited, Superseded, Busy,
		Settling, Held, Unreached, Unknown,
		Unverified, Unkeyed, Unclaimed, Malformed,
		Mismatch, Unavailable, Overload, Unread,
		Handshake, Observed,
	}
}

// ReachedUnclaimed reports whether a delivery that ended so reached the app without a
// claim.
func (r Result) ReachedUnclaimed() bool {
	switch r {
	case Unclaimed, Handshake, Observed:
		return true
	}
	return false
}

// An ErrorClass says of what kind a failure was. The set is closed, so that it
// can be a label.
type ErrorClass string

// The classes of errors.
const (
	ErrorNone     ErrorClass = ""
	ErrorRefused  ErrorClass = "refused"  // connection refused, or no route to the app
	ErrorDNS      ErrorClass = "dns"      // the app's name did not resolve
	ErrorTLS      ErrorClass = "tls"      // no TLS connection to the app
	ErrorTimeout  ErrorClass = "timeout"  // a deadline passed
	ErrorBroken   ErrorClass = "broken"   // the connection broke, or the answer was not HTTP
	ErrorUpgraded ErrorClass = "upgraded" // the app answered 101 on a route
	ErrorCanceled ErrorClass = "canceled" // the sender hung up, or oncegate is stopping
	ErrorStore    ErrorClass = "store"    // the store did not answer
	ErrorRequest  ErrorClass = "request"  // the fault lies in the request
)
