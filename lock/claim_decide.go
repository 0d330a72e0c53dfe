package lock

import (
	"strings"
	"time"
)

// An UnknownPolicy is a route's policy for a claim whose last attempt may have taken
// effect.
type UnknownPolicy uint8

const (
	// RetryUnknown lets the next delivery be the next attempt, once the app
	// can't be running any more; it is announced and counted as a possible
	// second run.
	RetryUnknown UnknownPolicy = iota
	// HoldUnknown refuses deliveries until an operator decides.
	HoldUnknown
	// WitnessUnknown asks the policy's Witness: an effect that it finds makes the
	// claim done, one that it doesn't find released. While it can't tell,
	// deliveries are refused.
	WitnessUnknown
)

// A Policy is what a route says about its claims. It is not changed while any
// attempt uses it.
type Policy struct {
	// Lease is how long a running claim may go without renewal; at least 1 s.
	Lease time.Duration
	// AppLimit is the longest the app can work on one request, its queue
	// included; zero: the app ends with its connection.
	AppLimit time.Duration
	// Retention is how long done and released claims are kept.
	Retention time.Duration
	OnUnknown UnknownPolicy
	// Witness is asked under WitnessUnknown.
	Witness Witness
	// WitnessAnswer is what deliveries get of an event whose effect a witness
	// found. Nil: 200 and no body.
	WitnessAnswer *Answer
	// Attempts turns RetryUnknown into HoldUnknown after that many endings
	// without an answer of the app's own; zero: never.
	Attempts int
	// RefuseMismatch refuses a delivery whose payload differs from the one
	// that made the claim done.
	RefuseMismatch bool
	// RefuseUndone refuses it also while an attempt with the other payload runs, or
	// may have taken effect: for keys that whoever captured a delivery could put
	// beside another's payload. Without it such a delivery waits for the attempt,
	// and may be the next one.
	RefuseUndone bool
	// KeepRequest stores the request from begin on, and drops it when done.
	KeepRequest bool
	// KeepDone says what of the request is kept when it is done. Nil: nothing.
	KeepDone func(request []byte) []byte
	// Schedule makes it the policy of the inbox's workers, who alone run what is acknowledged.
	Schedule *Schedule
	// Owned makes it the policy of Owners, who may tell any process how an attempt ended. So
	// one that ends without an answer is given the grace of a lapse.
	Owned bool
}

// holds reports whether an unknown claim is for an operator to decide, whatever a witness
// might say.
func (p *Policy) holds(r *Record) bool {
	return p.OnUnknown == HoldUnknown || p.OnUnknown == RetryUnknown && p.Attempts > 0 && r.Unanswered >= p.Attempts
}

// What a record means for a delivery.
type meaning uint8

const (
	meansBegin    meaning = iota // the delivery may be the next attempt, over this version
	meansReplay                  // the answer is there
	meansWait                    // an attempt is running, under a live lease
	meansLapsed                  // the lease is over: unknown is to be written first
	meansSettling                // unknown, and the app may still be running
	meansHeld                    // unknown, and an operator must decide; or another release's
	meansWitness                 // unknown, and a witness is to be asked
	meansAccepted                // acknowledged: the next attempt is a worker's
)

// decide says what a record means for a delivery, and for how long at least
// that can't change by the passing of time alone.
func decide(r *Record, p *Policy) (meaning, time.Duration) {
	if r.Newer() || r.Role != RoleEvent {
		return meansHeld, 0
	}
	if r.Acknowledged() && r.State != StateRunning && p.Schedule == nil {
		return meansAccepted, 0
	}
	switch r.State {
	case StateNone, StateReleased, StateTombstone:
		return meansBegin, 0
	case StateAccepted, StateDead: // dead is never due, but goes along with a batch that is
		if r.RunsUntil > 0 {
			return meansSettling, r.RunsUntil
		}
		if r.Acknowledged() {
			return meansBegin, 0
		}
	case StateRunning:
		if r.Lease > 0 {
			return meansWait, r.Lease
		}
		return meansLapsed, 0
	case StateDone:
		return meansReplay, 0
	case StateUnknown:
		if p.OnUnknown == WitnessUnknown {
			return meansWitness, max(0, r.RunsUntil)
		}
		if p.holds(r) {
			return meansHeld, 0
		}
		if r.RunsUntil > 0 {
			return meansSettling, r.RunsUntil
		}
		return meansBegin, 0
	}
	return meansHeld, 0 // nothing that isn't known to be free is run
}

// lapsed returns the record that says of a running one that its lease ran out. The
// app limit stands as it was; but who knows how the attempt ended, and could not say
// it while the store was away, has at least a grace from now on.
//
// Whoever dies once this stands takes nothing away: the token is still the holder's,
// and any process goes on from the record.
func lapsed(r *Record, grace time.Duration) Record {
	next := *r
	next.Version = NewVersion()
	if r.Reason == ReasonWaiting { // nothing was sent, and nothing is once this stands
		next.State, next.Reason = StateReleased, ReasonUnsent
		next.Lease, next.RunsUntil, next.Retain = 0, 0, waitingRetention
		return next
	}
	next.State, next.Reason = StateUnknown, ReasonLapsed
	next.Unanswered++
	next.Mark |= MarkDoubt
	next.Retain = 0
	next.Lease = 0
	next.RunsUntil = max(next.RunsUntil, grace)
	return next
}

// holderSilent reports whether r is unknown because its holder was not heard of, or was
// cut: then there may be one who knows more than the store.
func holderSilent(r *Record) bool {
	return r.State == StateUnknown && (r.Reason == ReasonLapsed || strings.HasPrefix(r.Reason, ReasonOperator))
}

// ownerSilent reports whether r is unknown because one process has not heard of its Owner,
// who may have told another.
func (p *Policy) ownerSilent(r *Record) bool {
	return p.Owned && r.State == StateUnknown && (r.Reason == ReasonTimeout || r.Reason == ReasonBroken)
}

// begun returns the record of the attempt that follows r, which may be absent.
func begun(r *Record, item Item, req *Request, token Token) Record {
	next := Record{
		Key:        item.Key,
		Text:       item.Text,
		Role:       RoleEvent,
		State:      StateRunning,
		Attempt:    r.Attempt + 1,
		Token:      token,
		Version:    NewVersion(),
		Lease:      req.Policy.Lease,
		RunsUntil:  req.Policy.Lease + req.Policy.AppLimit,
		Deliveries: r.Deliveries + 1,
		Payload:    req.payload(&item),
		Tags:       req.Tags,
	}
	next.Mark = r.Mark & markDecisions
	if r.State != StateTombstone {
		next.Mark |= r.Mark & MarkDoubt
		next.Unanswered = r.Unanswered
		next.Request = r.Request // until the event is done there may be no other copy
	}
	if r.Acknowledged() { // no delivery has come: it is the stored one
		next.Mark |= MarkAcknowledged | MarkInbox
		next.Deliveries, next.Payload, next.Tags = r.Deliveries, r.Payload, r.Tags
		next.Group, next.Tries, next.FailedAt = r.Group, r.Tries, r.FailedAt
		return next
	}
	if req.keeps() && (req.Policy.KeepRequest || next.Request != nil && r.Payload != next.Payload) {
		next.Request = Seal(req.Request())
	} else if req.Unkept && req.itemDiffers(&item, r) {
		next.Request = nil // a rerun would send what has been replaced
	}
	return next
}
