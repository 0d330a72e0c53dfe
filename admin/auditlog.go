package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"oncegate/internal/sleep"
	"oncegate/lock"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/outcome"
)

// auditDecision logs the decision for each event to which it was applied. If that fails, it sets
// their Outcome.Unlogged.
func (svc *Service) auditDecision(ctx context.Context, req *Decision, outcomes []Outcome) {
	applied := appliedOutcomes(outcomes)
	if len(applied) == 0 {
		return
	}
	var entries []deliverylog.Entry
	for _, o := range applied {
		o.audited = new(svc.auditEntry(req, o))
		entries = append(entries, *o.audited)
	}
	err := svc.writeAuditLog(ctx, entries)
	for _, o := range applied {
		if err != nil {
			o.Unlogged = err.Error()
		}
		if svc.Decided != nil {
			svc.Decided(*req, *o)
		}
	}
}

// auditResults completes the audit log's entries of the retries that were to send a stored request.
// If that fails, it sets their Outcome.Unlogged.
func (svc *Service) auditResults(ctx context.Context, outcomes []Outcome) {
	var sent []*Outcome
	var entries []deliverylog.Entry
	for i := range outcomes {
		o := &outcomes[i]
		if o.audited == nil || o.RetryMethod != RetrySend || o.Unlogged != "" {
			continue
		}
		if o.Status == StatusForgotten { // meanwhile, by another operator
			o.audited.Text = ""
		}
		o.audited.State = string(o.Status)
		o.audited.Ended = string(runResult(o.Run))
		if o.Run.endedAs(outcome.Failed) {
			o.audited.EndedWith = o.Run.Status
		}
		sent = append(sent, o)
		entries = append(entries, *o.audited)
	}
	if len(entries) == 0 {
		return
	}
	if err := svc.writeAuditLog(ctx, entries); err != nil {
		for _, o := range sent {
			o.Unlogged = err.Error()
		}
	}
}

// runResult returns how a retry of a stored request ended. run is nil if no attempt began.
func runResult(run *Run) RetryResult {
	if run == nil {
		return RetryNotSent
	}
	switch outcome.Result(run.Result) {
	case outcome.Fresh:
		return RetrySucceeded
	case outcome.Failed:
		return RetryFailed
	case outcome.Unknown:
		return RetryUnanswered
	}
	if run.Sent {
		return RetryFailed
	}
	return RetryNotSent
}

func appliedOutcomes(outcomes []Outcome) (applied []*Outcome) {
	for i := range outcomes {
		if outcomes[i].Applied() {
			applied = append(applied, &outcomes[i])
		}
	}
	return applied
}

func (svc *Service) auditEntry(req *Decision, o *Outcome) deliverylog.Entry {
	details := deliverylog.Details{Who: req.Who, Why: req.Reason}
	if req.Action != ActionForget {
		details.Text = o.Key
	}
	if o.RetryMethod != RetrySend { // otherwise, the attempt that follows decides the status
		details.State = string(o.Status)
	}
	switch o.RetryMethod {
	case RetrySend:
		details.Ended = string(RetryStarted)
	case RetrySchedule:
		details.Ended = string(RetryScheduled)
	case RetryNextDelivery:
		details.Ended = string(RetryAllowed)
	}
	return deliverylog.NewDecision(deliverylog.Entry{Key: svc.keyOf(o.Ref()), Route: o.Scope, Result: string(req.Action), Details: details})
}

// A bulkEntry is the audit log's entry for a retry of several events.
type bulkEntry struct {
	svc    *Service
	entry  deliverylog.Entry
	totals deliverylog.RetryTotals
	newer  int // the number of events' entries since the last write
}

// rewriteAfter is the number of events' entries after which a bulkEntry is written again. That keeps it
// near the top of the audit log, even if the replica crashes. A slow retry writes it after
// rewriteInterval instead, so that its totals stay current.
const (
	rewriteAfter    = 25
	rewriteInterval = time.Second
)

func (svc *Service) newBulkEntry(req *Decision) *bulkEntry {
	scope := req.Events[0].Scope
	if slices.ContainsFunc(req.Events, func(ref Ref) bool { return ref.Scope != scope }) {
		scope = ""
	}
	entry := deliverylog.NewDecision(deliverylog.Entry{
		Key: lock.Key{Namespace: svc.Namespace, Scope: scope}, Route: scope, Result: BulkRetry, Details: deliverylog.Details{Who: req.Who, Why: req.Reason},
	})
	return &bulkEntry{svc: svc, entry: entry, totals: deliverylog.RetryTotals{Selected: len(req.Events)}}
}

func (b *bulkEntry) count(ctx context.Context, outcomes []Outcome) {
	var skipped []deliverylog.Entry
	for _, o := range outcomes {
		o.CountIn(&b.totals.Counts)
		if o.audited != nil {
			b.newer++
		} else if !o.stopped && !o.Failed() {
			skipped = append(skipped, b.skippedEntry(&o))
		}
	}
	b.writeSkipped(ctx, skipped)
	if b.newer >= rewriteAfter || b.newer > 0 && time.Since(b.entry.Last) >= rewriteInterval {
		b.write(ctx, RetryStarted)
	}
}

// writeSkipped saves the entries of skipped events, unless only one event was selected.
func (b *bulkEntry) writeSkipped(ctx context.Context, entries []deliverylog.Entry) {
	if len(entries) == 0 || b.totals.Selected == 1 {
		return
	}
	var refs []Ref
	for _, e := range entries {
		refs = append(refs, Ref{Scope: e.Key.Scope, Digest: e.Key.Digest})
	}
	// Read the keys only now, so that an event that was forgotten during the retry stays forgotten.
	limited, cancel := context.WithTimeout(context.WithoutCancel(ctx), statusTimeout)
	defer cancel()
	next := 0
	for r, err := range b.svc.claims(limited, refs) {
		if err == nil {
			entries[next].Text = r.Text
			next++
		}
	}
	b.newer += len(entries)
	_ = b.svc.writeAuditLog(ctx, entries) // a retry goes on without the log
}

func (b *bulkEntry) skippedEntry(o *Outcome) deliverylog.Entry {
	result, why := RetryRejected, o.Error
	switch {
	case o.AlreadyDone():
		result, why = RetryAlreadyDone, "the event was finished after it was selected"
	case o.Code == codeStale:
		result = RetryChanged
	case o.Code == codeSkipped:
		result = RetryUnconfirmed
	case o.Needs == nil: // the error may name another event, whose key would then outlive a forget
		why = "rejected: the event could not be retried; preview a retry to see why"
	}
	details := deliverylog.Details{Who: b.entry.Who, Why: b.entry.Why, Ended: string(result), Detail: why}
	e := deliverylog.NewDecision(deliverylog.Entry{Key: b.svc.keyOf(o.Ref()), Route: o.Scope, Result: Skipped, Details: details})
	e.Kind = deliverylog.KindSkipped
	return e
}

// write saves the entry as the newest one, unless only one event was selected.
func (b *bulkEntry) write(ctx context.Context, result RetryResult) {
	if b.totals.Selected == 1 {
		return
	}
	b.newer = 0
	b.entry.Last = time.Now()
	b.entry.Ended = string(result)
	b.entry.Totals = new(b.totals)
	b.entry.Totals.Failed += b.totals.Unsent
	// A retry goes on without the log. The events' own entries report that in Outcome.Unlogged.
	err := b.svc.writeAuditLog(ctx, []deliverylog.Entry{b.entry})
	if err != nil && result != RetryStarted && b.svc.DeliveryLog != nil {
		b.svc.unsavedEnds.Store(b.entry.ID, b.entry)
	}
}

// SaveRetryEnds writes the final entries of the bulk retries that ended while the audit log was
// unavailable. It returns when ctx is done.
func (svc *Service) SaveRetryEnds(ctx context.Context) {
	for sleep.For(ctx, rewriteInterval) {
		for id, entry := range svc.unsavedEnds.Range {
			limited, cancel := context.WithTimeout(ctx, followUpTimeout)
			err := svc.DeliveryLog.Write(limited, []deliverylog.Entry{entry.(deliverylog.Entry)})
			cancel()
			if err == nil || errors.Is(err, deliverylog.ErrBadEntry) {
				svc.unsavedEnds.Delete(id)
			}
		}
	}
}

// whyNoAuditLog returns the reason for which svc.DeliveryLog is nil.
func (svc *Service) whyNoAuditLog() error {
	if svc.Settings().DeliveryLogRetention == 0 {
		return errors.New("the audit log is off, because delivery_log_retention is 0")
	}
	return errors.New("oncegate has not created an audit log on this host yet; use --admin to reach a running oncegate")
}

// writeAuditLog saves entries, even if the operator has disconnected.
func (svc *Service) writeAuditLog(ctx context.Context, entries []deliverylog.Entry) error {
	if svc.DeliveryLog == nil {
		return svc.whyNoAuditLog()
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), followUpTimeout)
	defer cancel()
	if err := svc.DeliveryLog.Write(ctx, entries); err != nil {
		return fmt.Errorf("the audit log could not be written: %w", err)
	}
	return nil
}
