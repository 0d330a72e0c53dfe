package lock

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"time"
)

// An Item is one event of a delivery.
type Item struct {
	Key  Key
	Text string // the event key
	// Payload is the digest of this event's part of the delivery. If it is zero, a single
	// event uses Request.Payload, and the events of a batch are not compared.
	Payload Digest
	// Tags replaces Request.Tags for an event of a batch.
	Tags []string
}

// A Request asks the Gate for permission to forward one delivery. It must not be modified
// after it is passed to the Gate.
type Request struct {
	// Items lists the delivery's distinct events in their original order. It must not be
	// empty.
	Items []Item
	// Alias is an optional second key for a single event, such as the digest of the body. If
	// the alias already belongs to another event, the delivery is treated as a duplicate of
	// that event. It is ignored if its Text is empty.
	Alias  Item
	Policy *Policy
	// Payload is the digest of the delivery's content.
	Payload Digest
	Tags    []string
	// Request, if not nil, returns the encoded delivery for storage.
	Request func() []byte
	// NoStore prevents the request from being stored.
	NoStore bool
	// Size is the size of the delivery's body in bytes. It decides which events of a batch store
	// the request.
	Size int
	// Wait is how long Begin may wait for other attempts.
	Wait time.Duration
	// Follow lets the delivery receive another attempt's response, but never start an
	// attempt itself.
	Follow bool
	// Reopenings is not nil if the delivery is an operator's retry. Begin then does not wait.
	Reopenings Reopenings
	// Owner identifies a lease holder outside this process. See BeginOwned.
	Owner Owner
	// Due is the claim that an inbox worker found due, which must belong to one of Items.
	// Begin starts an attempt only if that claim has not changed since. Other events from the
	// same delivery are sent with it even if they are not due.
	Due *Record
}

// inOrder returns the items sorted by digest. All processes acquire claims in this order.
func (req *Request) inOrder() []Item {
	if len(req.Items) == 1 {
		return req.Items
	}
	items := slices.Clone(req.Items)
	slices.SortFunc(items, func(x, y Item) int {
		return bytes.Compare(x.Key.Digest[:], y.Key.Digest[:])
	})
	return items
}

// SetID returns a hash of the items' keys, in the given order.
func SetID(items []Item) Digest {
	b := make([]byte, 0, 256)
	for _, item := range items {
		b = appendText(b, item.Key.Namespace)
		b = appendText(b, item.Key.Scope)
		b = append(b, item.Key.Digest[:]...)
	}
	return sha256.Sum256(b)
}

// PayloadOf returns the payload digest of one of the request's items, or zero if there is
// none.
func (req *Request) PayloadOf(item *Item) Digest {
	if item.Payload == (Digest{}) && len(req.Items) == 1 {
		return req.Payload
	}
	return item.Payload
}

// TagsOf returns the tags of one of the request's items.
func (req *Request) TagsOf(item *Item) []string {
	if item.Tags != nil {
		return item.Tags
	}
	return req.Tags
}

// Differs reports whether r, the claim of item, has another payload than the request.
func (req *Request) Differs(item *Item, r *Record) bool {
	if !r.Exists() || r.Newer() {
		return false
	}
	sum := req.PayloadOf(item)
	return sum != (Digest{}) && r.Payload != sum
}

// Mismatches reports whether the request must be rejected because its payload differs from
// that of the claim r. Batches are exempt because senders may regroup them. Released claims
// are exempt because the earlier payload had no effect.
func (req *Request) Mismatches(r *Record) bool {
	if !req.Policy.RejectMismatch || len(req.Items) > 1 || !req.Differs(&req.Items[0], r) {
		return false
	}
	if r.State == StateDone || r.Acknowledged() {
		return true
	}
	return req.Policy.RejectUnfinishedMismatch && r.attempted()
}

// A Verdict is the Gate's decision on a delivery.
type Verdict uint8

const (
	// Run means that the delivery is the next attempt. Decision.Attempt must be settled.
	Run Verdict = iota
	// Replay means that the event is done and has a stored response.
	Replay
	// Busy means that another attempt was still running when the wait ended.
	Busy
	// Settling means that the last outcome is unknown or not saved yet, and that the claim
	// will be resolved without an operator.
	Settling
	// Held means that the outcome is unknown and an operator must decide.
	Held
	// Mismatch means that the claim has a different payload and the policy rejects that.
	Mismatch
	// Unavailable means that the store failed or did not respond in time.
	Unavailable
	// Closing means that the event could run, but the Gate is shutting down.
	Closing
	// Accepted means that an event is acknowledged, so a worker runs it when it is due. The
	// caller may not run it now.
	Accepted
)

// A Decision is the Gate's response to a Request.
type Decision struct {
	Verdict Verdict
	Attempt *Attempt // set for Run
	// Record is the record that determined the verdict, or zero if it is not known. If the
	// verdict is Closing or Unavailable, a non-zero Record tells the caller not to forward
	// the event without a claim, for example because it may already have taken effect.
	Record   Record
	Response *Response // set for Replay
	// Waited is true if the delivery waited for another attempt.
	Waited bool
	// Differs is true if the claim has a different payload from the delivery.
	Differs bool
	// AlreadyDone is true if the verdict is Settling or Unavailable, although this process knows
	// that all of the events have taken effect.
	AlreadyDone bool
	// Stored is the number of events that became acknowledged through this delivery. Begin
	// never sets it.
	Stored int
	// RetryAfter is how long a rejected sender should wait before retrying.
	RetryAfter time.Duration
	// Err is the cause of an Unavailable verdict. It is also set for Settling if an unfinished event
	// waits for a write that the store has not accepted.
	Err error

	// notBefore, if set, is the earliest time at which the event may run again.
	notBefore time.Time
}

// Values of Decision.RetryAfter.
const (
	// busyRetry applies after losing a race, and during shutdown.
	busyRetry = time.Second
	// pendingRetry applies when the store is unavailable or the event's last outcome has not
	// been saved yet.
	pendingRetry = 2 * time.Second
	// heldRetry applies when the event waits for an operator.
	heldRetry = 5 * time.Minute
)

// UnavailableDecision returns the Decision for a delivery whose store call failed with err.
func UnavailableDecision(err error) Decision {
	return Decision{Verdict: Unavailable, Err: err, RetryAfter: pendingRetry, AlreadyDone: errors.Is(err, ErrAlreadyDone)}
}

// HeldDecision returns the Decision for a delivery whose claim r waits for an operator.
func HeldDecision(r *Record) Decision {
	return Decision{Verdict: Held, Record: *r, RetryAfter: heldRetry}
}

// replayDecision returns the Decision for a delivery whose claim r is done.
func replayDecision(r *Record) Decision {
	response, err := r.Response.Decode()
	if err != nil {
		return UnavailableDecision(fmt.Errorf("event %s: %w", r.Digest, err))
	}
	return Decision{Verdict: Replay, Record: *r, Response: response}
}

func mismatchDecision(r *Record) Decision {
	return Decision{Verdict: Mismatch, Record: *r, Differs: true}
}

// temporary reports whether waiting may lead to another verdict.
func (d *Decision) temporary() bool { return d.Verdict == Busy || d.Verdict == Settling }
