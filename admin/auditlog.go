package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"oncegate/lock"
	"oncegate/telemetry/deliverylog"
)

// A LogEntry is one entry in the audit log.
type LogEntry struct {
	At     time.Time   `json:"at"`              // the time of the action
	Action string      `json:"action"`          // an event action, or pause, resume or drain for an inbox or queue
	Who    string      `json:"who"`             // the operator
	Reason string      `json:"reason"`          // the operator's reason
	Route  string      `json:"route"`           // the affected route, or the event's scope
	Digest lock.Digest `json:"digest,omitzero"` // the SHA-256 of the event key
	Key    string      `json:"key,omitempty"`   // the event key, unless the event was forgotten
}

// Decisions returns the audit log, newest first. If within is not zero, it omits older
// entries. It returns ErrQuery or a store error.
func (svc *Service) Decisions(ctx context.Context, within time.Duration, limit int) ([]LogEntry, error) {
	log := []LogEntry{}
	if err := (&Query{Limit: limit}).check(); err != nil || svc.DeliveryLog == nil {
		return log, err
	}
	q := deliverylog.Query{Namespace: svc.Namespace, Decisions: true, Limit: limit}
	if within > 0 {
		q.Since = time.Now().Add(-within)
	}
	entries, err := svc.DeliveryLog.Find(ctx, q)
	for _, e := range slices.Backward(entries) {
		log = append(log, LogEntry{At: e.First, Action: e.Result, Who: e.Who, Reason: e.Why, Route: e.Route, Digest: e.Key.Digest, Key: e.Text})
	}
	return log, err
}

// auditDecision logs the decision for each event to which it was applied. If that fails, it sets
// their Outcome.Unlogged.
func (svc *Service) auditDecision(ctx context.Context, req *Decision, outcomes []Outcome) {
	applied := appliedOutcomes(outcomes)
	if len(applied) == 0 {
		return
	}
	var entries []deliverylog.Entry
	for _, o := range applied {
		entries = append(entries, svc.auditEntry(req, o))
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
	return deliverylog.NewDecision(deliverylog.Entry{Key: svc.keyOf(o), Route: o.Scope, Result: string(req.Action), Details: details})
}

func (svc *Service) keyOf(o *Outcome) lock.Key {
	return lock.Key{Namespace: svc.Namespace, Scope: o.Scope, Digest: o.Digest}
}

var errAuditLogOff = errors.New("the audit log is off, because delivery_log_retention is 0")

// writeAuditLog saves entries, even if the operator has disconnected.
func (svc *Service) writeAuditLog(ctx context.Context, entries []deliverylog.Entry) error {
	if svc.DeliveryLog == nil {
		return errAuditLogOff
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), followUpTimeout)
	defer cancel()
	if err := svc.DeliveryLog.Write(ctx, entries); err != nil {
		return fmt.Errorf("the audit log could not be written: %w", err)
	}
	return nil
}
