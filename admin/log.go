package admin

import (
	"context"
	"slices"
	"time"

	"oncegate/lock"
	"oncegate/telemetry/deliverylog"
)

// A LogEntry is one decision that was made.
type LogEntry struct {
	At     time.Time   `json:"at"`              // when
	Verb   string      `json:"verb"`            // a decision's; of a route, off or on; of an inbox or a queue, pause, resume, drain or try; of a turn, free
	Who    string      `json:"who"`             // who decided
	Reason string      `json:"reason"`          // the reason that they gave
	Route  string      `json:"route"`           // the route that was switched, or the claim's scope
	Digest lock.Digest `json:"digest,omitzero"` // the claim's digest
	Key    string      `json:"key,omitempty"`   // its event key, unless it was forgotten
}

// Decisions returns the last decisions that evidence has, the newest first; those of the
// last while alone, unless that is 0. Its error is ErrQuery or the store's.
func (svc *Service) Decisions(ctx context.Context, within time.Duration, limit int) ([]LogEntry, error) {
	log := []LogEntry{}
	if err := (&Query{Limit: limit}).check(); err != nil || svc.Evidence == nil {
		return log, err
	}
	q := deliverylog.Query{Namespace: svc.Namespace, Decisions: true, Limit: limit}
	if within > 0 {
		q.Since = time.Now().Add(-within)
	}
	entries, err := svc.Evidence.Find(ctx, q)
	for _, e := range slices.Backward(entries) {
		log = append(log, LogEntry{At: e.First, Verb: e.Result, Who: e.Who, Reason: e.Why, Route: e.Route, Digest: e.Key.Digest, Key: e.Text})
	}
	return log, err
}
