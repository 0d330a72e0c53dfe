package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"oncegate/lock"
)

// MaxFailures is the number of failed requests in a row after which a bulk retry stops
// sending. If the app is still broken, each further attempt would risk another unknown outcome.
const MaxFailures = 10

// A Turn is what decides when, and whether, a bulk retry sends an event.
type Turn struct {
	Arrival   int64 // see Event.Arrival
	Decisions int   // see Event.Decisions
}

// arrival returns Event.Arrival.
func arrival(r *lock.Record) int64 { return (r.Clock - r.FirstSeen).Microseconds() }

// A Resend is one stored request of a bulk retry.
type Resend struct {
	Turn
	// Send retries the request's events, and returns their outcomes.
	Send func() []Outcome
	// Skip is called instead of Send if the retry has stopped.
	Skip func(why error)
}

var (
	errInterrupted = errors.New("the retry was interrupted")
	errAppFails    = fmt.Errorf("%d retries in a row failed; check the app, then retry again", MaxFailures)
)

// ResendInOrder sorts the requests and sends them one at a time. The oldest comes first, so that an
// old state does not overwrite a newer one. It skips the rest when ctx ends, or after MaxFailures
// failures in a row.
//
// Failures are counted separately for each value of Turn.Decisions. When a retry is run again, the
// events that it has already tried therefore do not keep the others from being tried.
func ResendInOrder(ctx context.Context, resends []Resend) {
	slices.SortStableFunc(resends, func(a, b Resend) int { return cmp.Compare(a.Arrival, b.Arrival) })
	failures := map[int]int{}
	for _, r := range resends {
		if ctx.Err() != nil {
			r.Skip(errInterrupted)
			continue
		}
		if failures[r.Decisions] >= MaxFailures {
			r.Skip(errAppFails)
			continue
		}
		switch outcomes := r.Send(); {
		case slices.ContainsFunc(outcomes, func(o Outcome) bool { return o.Failed() }):
			failures[r.Decisions]++
		case slices.ContainsFunc(outcomes, func(o Outcome) bool { return o.Succeeded() }):
			failures[r.Decisions] = 0
		}
	}
}

// Skipped returns the outcome of an event that was left unchanged for the given reason.
func Skipped(scope string, digest lock.Digest, why error) Outcome {
	return Outcome{Scope: scope, Digest: digest, Code: codeSkipped, Error: "skipped because " + why.Error()}
}

// CreditBatches corrects the outcomes of the events that have no stored request, but were sent in
// that of another event. In a large batch, only the last event stores the request.
func CreditBatches(outcomes []Outcome) {
	sentWith := map[lock.Cursor]*Outcome{}
	for i := range outcomes {
		for _, digest := range outcomes[i].Batch {
			sentWith[lock.Cursor{Scope: outcomes[i].Scope, Digest: digest}] = &outcomes[i]
		}
	}
	for i := range outcomes {
		o := &outcomes[i]
		sent := sentWith[lock.Cursor{Scope: o.Scope, Digest: o.Digest}]
		if !o.AwaitsDelivery() || sent == nil || sent.Run == nil {
			continue
		}
		o.RetryMethod = RetrySend
		o.NeedsResend = false
		o.Run = sent.Run
		o.Status = sent.Status
		o.Cause = sent.Cause
	}
}
