package lock

import (
	"context"
	"errors"
	"time"
)

// An Outcome describes how an attempt ended.
type Outcome struct {
	// State is StateDone, StateReleased or StateUnknown.
	State State
	// Reason is one of the Reason constants.
	Reason string
	// Responded is true if the app itself responded, which proves that it has stopped
	// working on the request. It only matters for StateUnknown.
	Responded bool
	// Unauthenticated is true if a released attempt may have come from an unauthenticated
	// client. So that such clients cannot fill the store, the claim is kept for at most an
	// hour and without its request. A claim with any [Mark], such as from an earlier unknown
	// outcome, is kept as usual.
	Unauthenticated bool
	// MarkerAbsent is true if the attempt confirmed that the event has no marker, which shows
	// that no earlier attempt committed. It applies only to StateReleased, and need not be set
	// if Reason is ReasonRolledBack.
	MarkerAbsent bool
	// Response is stored for replay. It is required for StateDone.
	Response *Response
	// RetryAfter is the minimum delay before an inbox worker's next attempt. If GiveUp is
	// true, workers make no further attempt.
	RetryAfter time.Duration
	GiveUp     bool
}

// A SettleResult reports whether an Outcome was saved.
type SettleResult uint8

const (
	// SettleSaved means that the outcome is in the store.
	SettleSaved SettleResult = iota
	// SettlePending means that the store did not respond in time. The Gate will write the
	// outcome later.
	SettlePending
	// SettleFenced means that the claim was taken over before the outcome was saved. A
	// failure is then ignored. A success still marks the event done, unless it is done
	// already or an operator has overruled the attempt.
	SettleFenced
)

// Settle ends the attempt and records its outcome. It must be called only once. It returns
// when the outcome is durable or the store timeout has passed.
func (a *Attempt) Settle(e Outcome) SettleResult {
	sent := time.Now()
	ctx := a.g.deadline()
	a.stop()
	if e.State == StateDone && !a.req.Policy.Owned {
		a.g.successes.add(a.req.Items[0].Key.Scope, a.firstByte)
	}
	left := a.write(ctx, &e)
	a.result = SettleSaved
	switch {
	case a.fenced:
		a.result = SettleFenced
	case len(left) > 0:
		a.result = SettlePending
	}
	// If we crash before the remaining writes reach the journal, the app's response is lost
	// and the claim becomes unknown. If we crash afterwards, the next process that uses the
	// journal directory sends them. In both cases the sender has no response yet and will
	// retry.
	a.g.pending.add(left...)
	if a.result == SettleSaved && e.State == StateDone {
		for _, c := range a.claims {
			c.at = sent
			a.g.cache.put(&c.rec, sent)
		}
	}
	a.mu.unlock()

	// From here on a crash loses nothing, because the outcome is in the store or the
	// journal. The sender's retry will find it.
	a.leave()
	return a.result
}

// State returns the state of the delivery's first claimed event after Settle, or StateNone
// if the store did not respond.
func (a *Attempt) State() State { return a.firstRecord().State }

// leave stops counting the attempt as in flight and wakes the deliveries that wait for it.
func (a *Attempt) leave() {
	a.ended = time.Now()
	close(a.settled)
	a.flight.endDormant(a)
	for _, c := range a.claims {
		a.g.wake(c.item.Key.Digest)
	}
	a.g.inFlight.Add(-1)
	a.g.wg.Done()
}

// write saves the outcome in every claim and returns the writes that did not finish. The
// caller must hold a.mu.
func (a *Attempt) write(ctx context.Context, e *Outcome) (left []*pendingWrite) {
	writes := make([]*pendingWrite, len(a.claims))
	first, share := a.first(), a.batchOutcome(e)
	for i, c := range a.claims {
		part := share
		if c == first {
			part = e
		}
		writes[i] = a.settleWrite(c, part)
	}
	// If we crash before these writes, every claim becomes unknown even if the app
	// responded. A batch can take several round trips, so a crash can also leave some claims
	// settled while the others become unknown.
	releases := a.locks.end(e)
	left, err := a.g.flush(ctx, writes, releases...) // why some are left was reported
	a.g.releaseLater(releases)
	for errors.Is(err, ErrTooLarge) && a.g.shrinkLargest(left) {
		left, err = a.g.flush(ctx, left)
	}
	for i, d := range writes {
		if d.fenced {
			d.reported = true
			a.fence()
		}
		if len(left) > 0 {
			held := a.claims[i].rec
			d.held = &held
		}
		a.claims[i].rec = d.current
	}
	return left
}

// maxBatchResponseBytes limits the total size of the response bodies that are stored for the
// events of one batch.
const maxBatchResponseBytes = 16 << 20

// batchOutcome returns the outcome to store for the second and later events of a batch.
// Normally each event stores the full response, because the sender may regroup events into
// different batches. If the copies would exceed maxBatchResponseBytes, the returned outcome
// has no response body. A repeat of the same batch still gets the body, from its first
// event.
func (a *Attempt) batchOutcome(e *Outcome) *Outcome {
	if e.State != StateDone || len(a.claims)*len(e.Response.Body) <= maxBatchResponseBytes {
		return e
	}
	stub := *e.Response
	stub.Body, stub.Stub = nil, true
	return &Outcome{State: e.State, Reason: ReasonOversized, Responded: e.Responded, Response: &stub}
}

// unauthenticatedRetention is the longest that a released claim is kept if its delivery may
// have come from an unauthenticated client. See Outcome.Unauthenticated.
const unauthenticatedRetention = time.Hour

// settledRecord returns the record of c, updated with the outcome e. The caller must hold a.mu.
func settledRecord(c *claim, e *Outcome, a *Attempt) Record {
	next := c.rec
	next.Version = NewVersion()
	next.State, next.Reason = e.State, e.Reason
	next.Lease, next.RunsUntil = 0, 0
	next.Retain = a.req.Policy.Retention
	switch e.State {
	case StateDone:
		e.Response.Put(&next)
		next.Request = nil
		if keep := a.req.Policy.KeepDone; keep != nil && a.req.storable() {
			next.Request = Seal(keep(a.req.Request()))
		}
	case StateReleased:
		if e.Unauthenticated && next.Mark == 0 {
			next.Request, next.Retain = nil, min(next.Retain, unauthenticatedRetention)
		}
	case StateUnknown:
		next.Retain = 0
		if !e.Responded {
			next.RunsUntil = a.appLeft()
			next.NoResponses++
		}
		if !next.InDoubt() {
			next.Mark |= MarkUncertain
			a.countUnknown(&next, c, e)
		}
		if next.Request == nil && a.req.storable() {
			next.Request = Seal(a.req.Request())
		}
	}
	next.settleTransaction(e)
	if e.Reason == ReasonWaiting {
		next.postpone()
	} else if next.Acknowledged() && e.State != StateDone {
		next.FirstSeen += time.Since(a.leaseFrom)
		a.req.Policy.afterFailure(&next, e)
	}
	next.Normalize()
	return next
}

// settleWrite returns the write that settles one claim.
func (a *Attempt) settleWrite(c *claim, e *Outcome) *pendingWrite {
	d := &pendingWrite{
		key: c.item.Key, token: a.token,
		change:  Change{Expect: c.rec.Version, Next: settledRecord(c, e, a)},
		lease:   a.req.Policy.Lease,
		renewed: a.leaseFrom,
	}
	if left := a.appLeft(); left > 0 {
		d.appUntil = time.Now().Add(left)
	}
	if a.req.Policy.ownerSilent(&d.change.Next) {
		d.grace = a.g.grace
	}
	return d
}
