package lock

import (
	"strings"
	"time"
)

// An UnknownPolicy determines what happens to a claim whose last attempt may have taken
// effect.
type UnknownPolicy uint8

const (
	// RetryUnknown lets the next delivery run once the app can no longer be working on the
	// previous attempt. The new attempt is reported as a possible second run.
	RetryUnknown UnknownPolicy = iota
	// HoldUnknown rejects deliveries until an operator decides.
	HoldUnknown
	// WitnessUnknown asks the policy's Witness. The claim becomes done if the event took
	// effect, and released if it did not. Deliveries are rejected until the witness can
	// tell.
	WitnessUnknown
)

// A Policy contains a route's settings for its claims. It must not be modified while an
// attempt uses it.
type Policy struct {
	// Lease is how long a running claim stays valid without renewal. It must be at least one
	// second.
	Lease time.Duration
	// AppLimit is the longest that the app can work on one request, including time in its
	// queue. Zero means that the app stops when its connection closes.
	AppLimit time.Duration
	// Retention is how long done and released claims are kept.
	Retention time.Duration
	OnUnknown UnknownPolicy
	// Witness is required if OnUnknown is WitnessUnknown.
	Witness Witness
	// WitnessResponse is replayed for an event that a witness or a marker has confirmed.
	// If it is nil, an empty 200 response is used.
	WitnessResponse *Response
	// Attempts makes RetryUnknown act like HoldUnknown after this many unknown outcomes.
	// Failures during an outage of the app are not counted. Zero means no limit.
	Attempts int
	// RejectMismatch rejects a delivery if the event is done or in the inbox with a
	// different payload.
	RejectMismatch bool
	// RejectUnfinishedMismatch extends RejectMismatch to running and unknown claims. Use it
	// if an attacker could pair the key of a captured delivery with another payload. Without
	// it, such a delivery waits and may become the next attempt.
	RejectUnfinishedMismatch bool
	// KeepRequest stores the request from the start of the attempt until the event is done.
	KeepRequest bool
	// KeepDone returns the part of the request to keep after the event is done. If it is
	// nil, nothing is kept.
	KeepDone func(request []byte) []byte
	// Schedule is set only for inbox workers. Only a policy with a Schedule can run events
	// that are stored in the inbox.
	Schedule *Schedule
	// Owned is set if external clients, such as queue workers, run the attempts. A client
	// may report its outcome to any replica. After a timeout or a broken connection, it
	// therefore gets the same extra time to report as after an expired lease.
	Owned bool
	// Transaction makes each attempt run in a transaction of the app's database, together with
	// a marker. Each [Request] must then contain only one event. OnUnknown and Attempts do not
	// apply to claims that are in doubt; see [Record.InDoubt].
	Transaction bool
	// ReadMarker reads an event's marker from the app's database. If it is not nil,
	// [Background] uses it to resolve claims that are in doubt.
	ReadMarker MarkerReader
}

// holds reports whether the policy leaves the unknown claim r to an operator.
func (p *Policy) holds(r *Record) bool {
	if p.markerDecides(r) {
		return false
	}
	if r.Reason == ReasonRestored {
		return p.OnUnknown != WitnessUnknown
	}
	return p.OnUnknown == HoldUnknown || p.OnUnknown == RetryUnknown && p.Attempts > 0 && r.Unknowns >= p.Attempts
}

// asksWitness reports whether the witness must be asked to resolve r, a claim whose outcome is
// unknown.
func (p *Policy) asksWitness(r *Record) bool {
	return p.OnUnknown == WitnessUnknown && !p.markerDecides(r)
}

// A meaning is the action that a record requires of a delivery.
type meaning uint8

const (
	meansBegin    meaning = iota // start the next attempt
	meansReplay                  // return the stored response
	meansWait                    // wait for a running attempt with a valid lease
	meansExpired                 // first record that the lease has expired
	meansSettling                // wait, because the app may still be working
	meansHeld                    // reject until an operator or a newer release decides
	meansWitness                 // ask a witness
	meansAccepted                // leave the event to an inbox worker
)

// decide returns what a delivery should do with r. For results that involve waiting, it also
// returns how long the result stays valid unless the record is written.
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
	case StateAccepted, StateDead:
		// A dead letter is not retried by itself, but it runs again if another event in the
		// same request is retried.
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
		return meansExpired, 0
	case StateDone:
		return meansReplay, 0
	case StateUnknown:
		if p.asksWitness(r) {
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
	return meansHeld, 0 // never run an event unless its claim is known to be free
}

// expiredRecord returns the record that replaces the running claim r after its lease has
// expired. If the attempt was still waiting to start, the claim is released.
//
// Otherwise the claim becomes unknown, and no new attempt may start for at least the
// duration grace. The claim keeps its token, so a lease holder that was only cut off from
// the store can still renew the lease or save its outcome.
func expiredRecord(r *Record, grace time.Duration) Record {
	next := *r
	next.Version = NewVersion()
	// The attempt was still waiting to start, so nothing reached the app. Releasing the
	// claim also prevents the lease holder from sending the request later.
	if r.Reason == ReasonWaiting && r.Mark&markEarlierInDoubt == 0 {
		next.Mark &^= doubtMarks
		next.State, next.Reason = StateReleased, ReasonUnsent
		next.Lease, next.RunsUntil, next.Retain = 0, 0, waitingRetention
		return next
	}
	next.State, next.Reason = StateUnknown, ReasonExpired
	next.NoResponses++
	if !r.InDoubt() {
		next.Unknowns++
		next.Mark |= MarkUncertain
	}
	next.Retain = 0
	next.Lease = 0
	next.RunsUntil = max(next.RunsUntil, grace)
	return next
}

// holderSilent reports whether r is unknown because its lease expired or an operator aborted
// the attempt. In both cases the process that ran the attempt may still have an outcome to
// save.
func holderSilent(r *Record) bool {
	return r.State == StateUnknown && (r.Reason == ReasonExpired || strings.HasPrefix(r.Reason, ReasonOperator))
}

// ownerSilent reports whether r is unknown because one replica lost contact with the
// external client that ran the attempt. The client may have reported the outcome to another
// replica.
func (p *Policy) ownerSilent(r *Record) bool {
	return p.Owned && r.State == StateUnknown && (r.Reason == ReasonTimeout || r.Reason == ReasonBroken)
}

// runningRecord returns the record that starts the next attempt after r, which may be
// absent.
func runningRecord(r *Record, item Item, req *Request, token Token) Record {
	next := Record{
		Key:        item.Key,
		Text:       item.Text,
		Role:       RoleEvent,
		State:      StateRunning,
		Attempt:    r.Attempt + 1,
		Generation: r.Generation,
		Token:      token,
		Version:    NewVersion(),
		Lease:      req.Policy.Lease,
		RunsUntil:  req.Policy.Lease + req.Policy.AppLimit,
		Deliveries: r.Deliveries + 1,
		Payload:    req.payload(&item),
		Tags:       req.Tags,
	}
	next.Mark = r.Mark & markDecisions
	next.Mark |= req.Policy.transactionMarks(r)
	if r.State != StateTombstone {
		next.Mark |= r.Mark & MarkUncertain
		next.NoResponses = r.NoResponses
		next.Unknowns = r.Unknowns
		next.Request = r.Request // may be the only copy until the event is done
	}
	// A worker is sending the stored request, which does not count as a new delivery.
	if r.Acknowledged() {
		next.Mark |= MarkAcknowledged | MarkInbox
		next.Deliveries, next.Payload, next.Tags = r.Deliveries, r.Payload, r.Tags
		next.Group, next.Tries, next.FailedAt = r.Group, r.Tries, r.FailedAt
		return next
	}
	if req.storable() && (req.Policy.KeepRequest || next.Request != nil && r.Payload != next.Payload) {
		next.Request = Seal(req.Request())
	} else if req.NoStore && req.itemDiffers(&item, r) {
		next.Request = nil // otherwise a retry would send the outdated payload
	}
	return next
}
