package admin

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"oncegate/lock"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/fleet"
	"oncegate/telemetry/outcome"
)

const (
	// deliveryLogTimeout limits each delivery log query, so that a slow log cannot block a
	// listing.
	deliveryLogTimeout = 3 * time.Second
	// eventsPerQuery is the maximum number of events that one delivery log query covers.
	eventsPerQuery = 100
)

func (svc *Service) entries(ctx context.Context, scope string, digest lock.Digest) ([]deliverylog.Entry, error) {
	return svc.DeliveryLog.Find(ctx, deliverylog.Query{Namespace: svc.Namespace, Scope: scope, Digest: digest, Limit: MaxTimeline})
}

// addDeliveryLog adds details from the delivery log to each event. It stops at the first
// error.
func (svc *Service) addDeliveryLog(ctx context.Context, events []Event, body bool) error {
	if svc.DeliveryLog == nil {
		return nil
	}
	for batch := range slices.Chunk(events, eventsPerQuery) {
		if err := svc.addBatchLog(ctx, batch, body); err != nil {
			return err
		}
	}
	return nil
}

// addBatchLog adds details from the delivery log to events, normally with a single query.
func (svc *Service) addBatchLog(ctx context.Context, events []Event, body bool) error {
	q := deliverylog.Query{Namespace: svc.Namespace, Limit: MaxTimeline}
	for i := range events {
		q.Digests = append(q.Digests, events[i].Digest)
	}
	limited, cancel := context.WithTimeout(ctx, deliveryLogTimeout)
	defer cancel()
	entries, err := svc.DeliveryLog.Find(limited, q)
	if err != nil {
		return err
	}
	if half := len(events) / 2; half > 0 && len(entries) == q.Limit {
		// The query reached its limit, so some events' entries may be missing. Query each half
		// of the events separately.
		if err := svc.addBatchLog(ctx, events[:half], body); err != nil {
			return err
		}
		return svc.addBatchLog(ctx, events[half:], body)
	}
	byEvent := map[lock.Key][]deliverylog.Entry{}
	for i := range entries {
		byEvent[entries[i].Key] = append(byEvent[entries[i].Key], entries[i])
	}
	for i := range events {
		key := lock.Key{Namespace: svc.Namespace, Scope: events[i].Scope, Digest: events[i].Digest}
		events[i].addLogEntries(byEvent[key], body)
	}
	return nil
}

func (e *Event) addLogEntries(entries []deliverylog.Entry, body bool) {
	deliveries := 0
	for i := range entries {
		entry := &entries[i]
		if entry.Kind == deliverylog.KindDelivery {
			deliveries += entry.Count
		}
		if entry.AppStatus != 0 && entry.Attempt == e.Attempt {
			e.AppStatus = entry.AppStatus
		}
		if e.WaitingFor != "" && entry.Attempt >= e.Attempt {
			e.LastError = cmp.Or(attemptError(entry, body), e.LastError)
		}
	}
	e.Deliveries = max(e.Deliveries, deliveries)
}

// attemptError returns a one-line description of the failed attempt in e, such as "500 Server
// Error". It quotes the app's response body only if body is true. If the PHP agent reported changes
// or an exception, or read the event's marker, attemptError describes that report instead. For all
// other entries, it returns "".
func attemptError(e *deliverylog.Entry, body bool) string {
	if a := e.Agent; a != nil {
		fromMarker := e.Kind == deliverylog.KindMarker || a.Earlier
		if fromMarker || a.Steps != "" || a.Exception != "" {
			return a.String()
		}
	}
	failures := []outcome.Result{outcome.Failed, outcome.Unknown, outcome.Unreached}
	if !slices.Contains(failures, outcome.Result(e.Result)) {
		return ""
	}
	if e.Result != string(outcome.Failed) || e.AppStatus == 0 {
		return e.Detail
	}
	status, message := strconv.Itoa(e.AppStatus)+" ", http.StatusText(e.AppStatus)
	if e.AppStatus == http.StatusOK {
		message = "(not a success on this route)" // "OK" would read like the body
	}
	if body && e.Response != nil {
		message = cmp.Or(e.Response.Summary, message)
	}
	return strings.TrimSpace(status + strings.TrimPrefix(message, status))
}

// Shared returns the registry through which the namespace's replicas share their status.
func (svc *Service) Shared() fleet.Registry {
	return fleet.Registry{Store: svc.Store, Namespace: svc.Namespace}
}
