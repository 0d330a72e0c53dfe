// Package reconcile compares a provider's list of events with the claims, and delivers the
// events that never arrived or never finished.
//
// # An event without a claim may have taken effect
//
// An event also has no claim if it arrived before oncegate was installed, arrived in observe
// mode, or bypassed oncegate. Delivering it again would cause a duplicate. An event
// therefore counts as missing only if the provider reports that its delivery failed, the
// route has been enforced since it was created, and the delivery log shows no unclaimed
// delivery. Other such events are uncertain, and are delivered only if an operator names them.
//
// # Deliveries go through oncegate
//
// Each event is re-signed and sent to a running oncegate with its original key. A
// simultaneous retry by the provider, or a second reconciliation, is therefore an ordinary
// duplicate, and on_unknown applies as usual.
package reconcile

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"oncegate/config"
	"oncegate/lock"
	"oncegate/lock/continuity"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/outcome"
)

// An Event is an event that the provider lists for the route's endpoint.
type Event struct {
	Key     string    `json:"key"`
	Type    string    `json:"type"`
	Created time.Time `json:"created"`

	// received, if not empty, is a reason to believe that the app may already have received
	// the event. unclear, if not empty, is the reason why the provider's data does not show
	// whether it did. Either one keeps the event from being classified as Missing.
	received, unclear string
	differs           string // why the webhook cannot be rebuilt from the API's data
	fetch             func(context.Context) (http.Header, []byte, error)
}

// A Status is the result of reconciling one event.
type Status string

const (
	Done       Status = "done"
	Running    Status = "running"
	Pending    Status = "pending"    // waiting in the inbox
	Held       Status = "held"       // held or dead in the inbox
	Missing    Status = "missing"    // never arrived
	Unfinished Status = "unfinished" // arrived, but failed or has an unknown outcome
	Uncertain  Status = "uncertain"  // not done, but may have reached the app without a claim
	Differs    Status = "differs"    // not done, and cannot be rebuilt from the API's data
	Delivered  Status = "delivered"  // Deliver received a 2xx response
	Failed     Status = "failed"     // Deliver received another response
)

// An Item is an event with its status.
type Item struct {
	Event
	Status Status `json:"status"`
	Detail string `json:"detail,omitempty"`
}

// A Reconciler reconciles one route. It is not safe for concurrent use.
type Reconciler struct {
	Config *config.Config
	Route  *config.Route
	API    API
	// Endpoint is the provider's ID for the webhook endpoint. If it is empty, the endpoint
	// is found by the route's public URL.
	Endpoint string
}

// List returns the provider's events that are no older than within, oldest first.
func (r *Reconciler) List(ctx context.Context, within time.Duration) ([]Event, error) {
	p, err := Lookup(r.Route.Provider)
	switch {
	case err != nil:
		return nil, err
	case r.Route.Mode != config.ModeEnforce:
		return nil, fmt.Errorf("route %s is not enforced, so there are no claims to compare with", r.Route.Name)
	case r.Route.CustomKey || r.Route.OnMismatch == config.MismatchRun:
		return nil, fmt.Errorf("route %s has a custom event key, which cannot be matched with the provider's event IDs", r.Route.Name)
	case within > r.Route.Retention:
		return nil, fmt.Errorf("--since exceeds the route's retention (%s), so events that are done could appear to be missing", r.Route.Retention)
	case within > p.Retention:
		return nil, fmt.Errorf("--since exceeds the %d days for which the provider lists events", p.Retention/day)
	}
	events, err := p.list(r, ctx, time.Now().Add(-within))
	if err != nil {
		return nil, err
	}
	// Providers list the newest event first. Reverse the list before the stable sort, so
	// that events with equal timestamps also end up oldest first.
	slices.Reverse(events)
	slices.SortStableFunc(events, func(a, b Event) int { return a.Created.Compare(b.Created) })
	return merged(events), nil
}

// merged returns one Event for each event key, because a provider may list every delivery
// separately. If any of an event's deliveries may have reached the app, the result keeps the
// reason in its received or unclear field.
func merged(events []Event) (unique []Event) {
	at := map[string]int{}
	for _, e := range events {
		if i, ok := at[e.Key]; !ok {
			at[e.Key], unique = len(unique), append(unique, e)
		} else {
			unique[i].received, unique[i].unclear = cmp.Or(unique[i].received, e.received), cmp.Or(unique[i].unclear, e.unclear)
		}
	}
	return unique
}

// Compare returns the status of each event without changing anything. deliveries is nil if
// there is no delivery log.
func (r *Reconciler) Compare(ctx context.Context, events []Event, store continuity.Store, deliveries deliverylog.Store) (items []Item, err error) {
	complete, err := continuity.CompleteFor(ctx, store, r.Config.Namespace, r.Route.Scope)
	if err != nil {
		return nil, err
	}
	since := time.Now().Add(-complete)
	for batch := range slices.Chunk(events, 100) {
		keys := make([]lock.Key, len(batch))
		for i, e := range batch {
			keys[i] = lock.KeyOf(r.Config.Namespace, r.Route.Scope, e.Key)
		}
		records, err := store.Read(ctx, keys)
		if err != nil {
			return nil, err
		}
		for i, e := range batch {
			if e.received == "" && records[i].State != lock.StateDone && deliveries != nil {
				if e.received, err = unclaimed(ctx, deliveries, keys[i]); err != nil {
					return nil, err
				}
			}
			if e.received == "" && e.Created.Before(since) {
				e.received = "the event may have run unrecorded; the route's claims are complete only since " + since.UTC().Format(time.RFC3339)
			}
			items = append(items, classify(e, &records[i]))
		}
	}
	return items, nil
}

// unclaimed returns an explanation if the delivery log shows that the event was forwarded
// without a claim, and "" otherwise.
func unclaimed(ctx context.Context, deliveries deliverylog.Store, key lock.Key) (string, error) {
	for _, result := range []outcome.Result{outcome.Observed, outcome.Unclaimed} {
		entries, err := deliveries.Find(ctx, deliverylog.Query{Namespace: key.Namespace, Scope: key.Scope, Digest: key.Digest, Result: string(result), Limit: 1})
		if err != nil || len(entries) > 0 {
			return "the event reached the app with the result " + string(result), err
		}
	}
	return "", nil
}

func classify(e Event, r *lock.Record) Item {
	switch {
	case r.State == lock.StateDone:
		return Item{e, Done, ""}
	case r.State == lock.StateRunning:
		return Item{e, Running, ""}
	case r.Acknowledged() && (r.State == lock.StateAccepted || r.State == lock.StateUnknown && r.Scheduled()):
		return Item{e, Pending, ""}
	case r.State == lock.StateDead:
		return Item{e, Held, "the event is a dead letter in the inbox; see `oncegate events show`"}
	case r.Acknowledged():
		return Item{e, Held, "the outcome of the inbox's last attempt is unknown; see `oncegate events show`"}
	case e.differs != "":
		return Item{e, Differs, e.differs}
	case r.State == lock.StateTombstone:
		return Item{e, Uncertain, "an operator erased the event's claim"}
	case e.received != "":
		return Item{e, Uncertain, e.received}
	case r.State == lock.StateReleased:
		return Item{e, Unfinished, "the last attempt failed"}
	case r.Exists():
		return Item{e, Unfinished, "the outcome of the last attempt is unknown"}
	case e.unclear != "":
		return Item{e, Uncertain, e.unclear}
	}
	return Item{e, Missing, ""}
}
