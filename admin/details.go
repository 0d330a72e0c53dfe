package admin

import (
	"cmp"
	"context"
	"maps"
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

// entriesOf returns the newest MaxTimeline log entries of each event, oldest first. After an error,
// it returns those of some events.
func (svc *Service) entriesOf(ctx context.Context, keys []lock.Key) (map[lock.Key][]deliverylog.Entry, error) {
	byEvent := map[lock.Key][]deliverylog.Entry{}
	if svc.DeliveryLog == nil {
		return byEvent, nil
	}
	for batch := range slices.Chunk(keys, eventsPerQuery) {
		if err := svc.readEntries(ctx, batch, byEvent); err != nil {
			return byEvent, err
		}
	}
	return byEvent, nil
}

// readEntries adds the events' entries to byEvent, normally with a single query.
func (svc *Service) readEntries(ctx context.Context, keys []lock.Key, byEvent map[lock.Key][]deliverylog.Entry) error {
	q := deliverylog.Query{Namespace: svc.Namespace, Limit: MaxTimeline}
	found := map[lock.Key][]deliverylog.Entry{}
	for _, key := range keys {
		if _, known := byEvent[key]; !known {
			found[key] = nil
			q.Digests = append(q.Digests, key.Digest)
		}
	}
	switch {
	case len(found) == 0:
		return nil
	case len(keys) == 1:
		q.Scope = keys[0].Scope
	}
	limited, cancel := context.WithTimeout(ctx, deliveryLogTimeout)
	defer cancel()
	entries, err := svc.DeliveryLog.Find(limited, q)
	if err != nil {
		return err
	}
	if half := len(keys) / 2; half > 0 && len(entries) == q.Limit {
		// The query reached its limit, so some events' entries may be missing. Query each half
		// of the events separately.
		if err := svc.readEntries(ctx, keys[:half], byEvent); err != nil {
			return err
		}
		return svc.readEntries(ctx, keys[half:], byEvent)
	}
	for _, e := range entries {
		if others, wanted := found[e.Key]; wanted {
			found[e.Key] = append(others, e)
		}
	}
	maps.Copy(byEvent, found)
	return nil
}

// addDeliveryLog adds details from the delivery log to each event. It stops at the first
// error.
func (svc *Service) addDeliveryLog(ctx context.Context, events []Event, body bool) error {
	keys := make([]lock.Key, len(events))
	for i := range events {
		keys[i] = events[i].claim.Key
	}
	entries, err := svc.entriesOf(ctx, keys)
	for i := range events {
		svc.addEntries(&events[i], entries[keys[i]], body)
	}
	return err
}

// describe returns the event with the given claim, which may be absent, and log entries.
func (svc *Service) describe(key lock.Key, claim *lock.Record, entries []deliverylog.Entry, body bool) Event {
	l := loggedEvent{*claim, entries}
	l.claim.Key = key
	e := svc.event(new(l.record()), time.Now())
	svc.addEntries(&e, entries, body)
	return e
}

// addEntries adds to e what its log entries show. If body is true, e.LastError may quote the app's
// response.
func (svc *Service) addEntries(e *Event, entries []deliverylog.Entry, body bool) {
	e.countDeliveries(entries)
	e.countRuns(runsOf(entries, svc.routesOf(e.Scope)), isComplete(entries))
	for i := range entries {
		entry := &entries[i]
		if entry.NoClaim && entry.First.Before(e.FirstSeen) {
			e.FirstSeen = entry.First.Truncate(time.Millisecond)
		}
		if e.Status == StatusAbsent && (entry.ReachedApp() || entry.Run != "") {
			e.AppStatus = appStatus(entry)
			e.LastError = attemptError(entry, body)
			continue
		}
		if entry.AppStatus != 0 && entry.Attempt == e.Attempt {
			e.AppStatus = entry.AppStatus
		}
		if e.WaitingFor != "" && entry.Attempt >= e.Attempt {
			e.LastError = cmp.Or(attemptError(entry, body), e.LastError)
		}
	}
}

// appStatus returns the HTTP status of the app's response in e, or 0 if there was none.
func appStatus(e *deliverylog.Entry) int {
	if outcome.Result(e.Result).ReachedUnclaimed() {
		return cmp.Or(e.AppStatus, e.Status) // a streamed response is logged only as the sender got it
	}
	return e.AppStatus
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
	code := appStatus(e)
	crashed := strings.HasPrefix(e.Detail, outcome.CrashDetail)
	switch result := outcome.Result(e.Result); {
	case result == outcome.Unknown, result == outcome.Unreached, result == outcome.Failed && code == 0:
		return e.Detail
	case result != outcome.Failed && !result.ReachedUnclaimed(), e.Run == outcome.RunSucceeded:
		return ""
	case result != outcome.Failed && code < http.StatusMultipleChoices && !crashed:
		return ""
	}
	status, message := strconv.Itoa(code)+" ", http.StatusText(code)
	if crashed {
		message = "(" + outcome.CrashDetail + ")"
	} else if code == http.StatusOK {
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
