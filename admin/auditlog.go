package admin

import (
	"context"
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
