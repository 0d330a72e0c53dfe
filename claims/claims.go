// Package claims is the client of oncegate's claims API, by which a consumer that is no
// HTTP handler (a queue worker, a cron job) lets each message take effect once.
//
// # Begin, work, settle, and only then acknowledge
//
//	client := claims.NewClient(claims.DefaultAddress, "")
//	defer client.Close()
//	claim, err := client.Begin(ctx, claims.BeginRequest{Scope: "enrol", Key: message.ID, Renew: claims.ByConnection})
//	...
//	switch claim.Result {
//	case claims.Run:
//		enrol(message)
//		_, err = client.Settle(ctx, claims.SettleRequest{Handle: claim.Handle, Ending: claims.EndDone})
//		...
//		message.Ack()
//	case claims.Done:
//		message.Ack()
//	default:
//		message.Nack(claim.RetryAfter.Duration())
//	}
//
// The types are the API's messages; docs/guides/jobs.md describes it.
package claims

import (
	"time"

	"github.com/go-json-experiment/json/jsontext"
)

// DefaultAddress is where the API listens unless the configuration says otherwise.
const DefaultAddress = "unix:/run/oncegate/claims.sock"

// Bounds of a call.
const (
	MaxItems  = 100      // in one call
	MaxBody   = 1 << 20  // bytes of one call
	MaxKey    = 1024     // bytes
	MaxAnswer = 64 << 10 // bytes; of a larger answer nothing is kept
	MaxData   = 16 << 10 // bytes
	MaxWait   = 10 * time.Minute
)

// Seconds are a duration as the API writes it.
type Seconds float64

// SecondsOf returns d to the millisecond, and 0 for less.
func SecondsOf(d time.Duration) Seconds { return Seconds(max(0, d.Milliseconds())) / 1000 }

// Duration returns s as a time.Duration.
func (s Seconds) Duration() time.Duration { return time.Duration(s * Seconds(time.Second)) }

// A Renewal says who keeps a running claim's lease.
type Renewal string

const (
	// ByClient, the default: the client calls renew within each lease.
	ByClient Renewal = "client"
	// ByConnection: oncegate renews while the call's connection is open, up to the app
	// limit. Its end without a settle makes the claim unknown at once.
	ByConnection Renewal = "connection"
)

// A BeginRequest asks whether the work for a key may be done.
type BeginRequest struct {
	Scope string `json:"scope"`
	// Key is the message's stable ID, in visible ASCII.
	Key string `json:"key"`
	// Token is 16 to 128 random characters, new for each try. The same token is given the
	// same run again, so it is repeated only while the work has not begun. A Client makes
	// one where it is empty.
	Token string `json:"token"`
	// Payload is the SHA-256 of the message, in hex. Empty: it is not compared.
	Payload string `json:"payload,omitzero"`
	// Wait is how long to wait for another's attempt. Nil: the scope's.
	Wait *Seconds `json:"wait,omitzero"`
	// AppLimit is the longest that the work can take. Zero: the scope's, which is the most.
	AppLimit Seconds `json:"app_limit,omitzero"`
	Renew    Renewal `json:"renew,omitzero"`
	// Holder tells others who works on it, such as a host and a process ID.
	Holder string `json:"holder,omitzero"`
	// Tags are what operators can search by; at most 8.
	Tags map[string]string `json:"tags,omitzero"`
	// Data is for the scope's witness, and is kept only where there is one.
	Data jsontext.Value `json:"data,omitzero"`
}

// A RenewRequest keeps a claim for another lease; ByConnection, it ties it to this connection.
type RenewRequest struct {
	Handle string  `json:"handle"`
	Renew  Renewal `json:"renew,omitzero"`
}

// An Ending says how the work ended.
type Ending string

const (
	EndDone     Ending = "done"     // it took effect
	EndReleased Ending = "released" // it took none, and may be tried again
	EndUnknown  Ending = "unknown"  // it has stopped, and may have taken effect
)

// A SettleRequest ends an attempt. It may be repeated.
type SettleRequest struct {
	Handle string `json:"handle"`
	Ending Ending `json:"ending"`
	// Answer is what later begins are given; for EndDone.
	Answer string `json:"answer,omitzero"`
	// Detail goes to the log and to evidence, cut at 256 bytes.
	Detail string `json:"detail,omitzero"`
}

// A PeekRequest asks how a claim stands, and changes nothing.
type PeekRequest struct {
	Scope string `json:"scope"`
	Key   string `json:"key"`
}

// An UnclaimedRequest tells of work that was done without a claim, so that it is counted.
type UnclaimedRequest struct {
	Scope  string `json:"scope"`
	Detail string `json:"detail,omitzero"`
}

// A Result is the one word that answers an item.
type Result string

// Of begin and peek.
const (
	Run      Result = "run"      // do the work, and settle
	Free     Result = "free"     // peek: a begin would run
	Done     Result = "done"     // it has taken effect
	Busy     Result = "busy"     // another attempt runs
	Settling Result = "settling" // an attempt ended unknown, which will resolve itself
	Held     Result = "held"     // an attempt ended unknown, and an operator must decide
	Mismatch Result = "mismatch" // the key was begun with another payload
)

// Of renew and settle.
const (
	Stands  Result = "stands"  // the store has it
	Pending Result = "pending" // oncegate has it, and writes it when it can
	Late    Result = "late"    // done stands, although the claim had been taken over
	Lost    Result = "lost"    // the attempt is over or taken over; this counts for nothing
)

// Of any call.
const (
	Unavailable Result = "unavailable" // the store is away, or claims are paused: ask again
	Overload    Result = "overload"    // too much is in flight: ask again
	Invalid     Result = "invalid"     // the call is not well formed
	Forbidden   Result = "forbidden"   // not this client, or not this scope
)

// A Reply answers one item. Fields that do not apply are zero.
type Reply struct {
	Result Result `json:"result"`
	// Handle stands for the attempt, on every replica. It belongs in no log.
	Handle  string `json:"handle,omitzero"`
	Attempt int    `json:"attempt,omitzero"`
	// SecondRun says that an earlier attempt may have taken effect.
	SecondRun bool `json:"second_run,omitzero"`
	// Lease is how long the claim lives without renewal.
	Lease Seconds `json:"lease,omitzero"`
	// MayRunFor is what is left of the app limit: of this attempt, or of the one in the way.
	MayRunFor Seconds `json:"may_run_for,omitzero"`
	Answer    string  `json:"answer,omitzero"`
	// AnswerDropped says that the answer was too large to keep.
	AnswerDropped bool    `json:"answer_dropped,omitzero"`
	RetryAfter    Seconds `json:"retry_after,omitzero"`
	// Holder is who made the last attempt.
	Holder string `json:"holder,omitzero"`
	// Error says what is wrong, for a person.
	Error string `json:"error,omitzero"`
}

// A Status says whether to take work, and what the client's scopes say.
type Status struct {
	// Ready is false while the store is away, or claims are paused.
	Ready  bool             `json:"ready"`
	Scopes map[string]Scope `json:"scopes"`
}

// A Scope is what a client needs to know of one; see docs/reference/configuration.md.
type Scope struct {
	AppLimit          Seconds  `json:"app_limit"`
	Wait              Seconds  `json:"wait"`
	Value             string   `json:"value,omitzero"`
	For               Seconds  `json:"for,omitzero"`
	UnknownExceptions []string `json:"unknown_exceptions,omitzero"`
}
