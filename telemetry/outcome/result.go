package outcome

// A Result describes how a delivery ended. The same value appears in the Oncegate-Result
// header, logs, metrics and spans.
type Result string

// Values of Result.
const (
	Fresh       Result = "fresh"       // the app returned a 2xx
	Accepted    Result = "accepted"    // stored in the inbox, and not yet done
	Failed      Result = "failed"      // the app returned another status
	Replay      Result = "replay"      // the event was already done, so the stored response was returned
	Waited      Result = "waited"      // the delivery waited for a running attempt and got its response
	Busy        Result = "busy"        // a running attempt did not finish in time
	Settling    Result = "settling"    // the last outcome is unknown and will be resolved automatically
	Held        Result = "held"        // the event waits for an operator
	Unreached   Result = "unreached"   // nothing was sent to the app
	Unknown     Result = "unknown"     // the request was sent, but no complete response arrived
	Unverified  Result = "unverified"  // the signature is missing, wrong or expired
	Unkeyed     Result = "unkeyed"     // rejected because no event key was found
	Unclaimed   Result = "unclaimed"   // forwarded without a claim
	Malformed   Result = "malformed"   // the request is incomplete or invalid
	Mismatch    Result = "mismatch"    // rejected because a known key came with a different payload
	Unavailable Result = "unavailable" // the store is unavailable
	Overload    Result = "overload"    // too many deliveries are in progress
	Unread      Result = "unread"      // rejected before verification, for lack of capacity
	Handshake   Result = "handshake"   // a provider's handshake, forwarded
	Observed    Result = "observed"    // forwarded in observe mode
)

// Results returns all results.
func Results() []Result {
	return []Result{
		Fresh, Accepted, Failed, Replay, Waited, Busy,
		Settling, Held, Unreached, Unknown,
		Unverified, Unkeyed, Unclaimed, Malformed,
		Mismatch, Unavailable, Overload, Unread,
		Handshake, Observed,
	}
}

// ReachedUnclaimed reports whether a delivery with this result was forwarded without a
// claim.
func (r Result) ReachedUnclaimed() bool {
	switch r {
	case Unclaimed, Handshake, Observed:
		return true
	}
	return false
}

// Rejected reports whether oncegate rejected a delivery with this result. Results that only
// postpone a duplicate, such as Busy and Held, do not count.
func (r Result) Rejected() bool {
	switch r {
	case Unverified, Unkeyed, Malformed, Mismatch, Unavailable, Overload, Unread:
		return true
	}
	return false
}

// A Signature is the result of checking a delivery's signature. It is zero if no signature was
// needed, or if the request was rejected for an unrelated reason, such as its HTTP method.
type Signature uint8

// Values of Signature.
const (
	SignatureValid        Signature = iota + 1
	SignatureWrong                  // in the provider's format, but wrong or expired
	SignatureMissing                // absent or not in the provider's format, in a request that has a body or a query
	SignatureUnverifiable           // in the provider's format, but rejected before it could be checked
)

// An ErrorClass is a category of failure. It appears in logs and spans.
type ErrorClass string

// The classes of errors.
const (
	ErrorNone     ErrorClass = ""
	ErrorRefused  ErrorClass = "refused"  // connection refused, or no route to the app
	ErrorDNS      ErrorClass = "dns"      // the app's name did not resolve
	ErrorTLS      ErrorClass = "tls"      // no TLS connection to the app
	ErrorTimeout  ErrorClass = "timeout"  // a deadline passed
	ErrorBroken   ErrorClass = "broken"   // the connection broke, or the response was not HTTP
	ErrorUpgraded ErrorClass = "upgraded" // the app responded with 101 on a route
	ErrorCanceled ErrorClass = "canceled" // the sender hung up, or oncegate is stopping
	ErrorStore    ErrorClass = "store"    // the store did not respond
	ErrorRequest  ErrorClass = "request"  // the request was invalid
	ErrorAgent    ErrorClass = "agent"    // the PHP agent is missing or could not run the event
)
