// Package reconcile compares what a provider says that it sent with the claims, and
// delivers what never came or never finished.
//
// # No claim does not mean no effect
//
// An event has no claim either if it came before oncegate did, while its route was
// observed, or by a way round; to deliver it would be the duplicate that oncegate is
// there to prevent. So an event is missing only if its provider says that it was not
// taken, and evidence knows of no delivery without a claim. All others are in doubt, and
// are delivered only when a person names them.
//
// # Through the Gate
//
// An event is signed anew and sent to a running oncegate like any delivery, under its own
// key. So a retry of the provider's at the same moment, or a second reconcile, makes no
// second run, and an outcome that is unknown follows on_unknown.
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
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/outcome"
)

// An Event is one that the provider has for the route's endpoint.
type Event struct {
	Key     string    `json:"key"`
	Type    string    `json:"type"`
	Created time.Time `json:"created"`

	// taken says how it is known that the app has had it, and unclear why the provider
	// can't tell. Both are empty where the provider says that it was not delivered.
	taken, unclear string
	differs        string // why the API's copy is not what the webhook would be
	fetch          func(context.Context) (http.Header, []byte, error)
}

// A Status is what has become of an event.
type Status string

// The statuses.
const (
	Done       Status = "done"
	Running    Status = "running"
	Accepted   Status = "accepted"   // it is in the inbox, which will deliver it
	Held       Status = "held"       // it is in the inbox, held or dead, until a person decides
	Missing    Status = "missing"    // it never came
	Unfinished Status = "unfinished" // it came, and is released or unknown
	InDoubt    Status = "doubt"      // it is not done, but may have reached the app without a claim
	Differs    Status = "differs"    // it is not done, and can't be made again from the API's copy
	Delivered  Status = "delivered"  // by Deliver, and is done now, or in the inbox
	Failed     Status = "failed"     // Deliver got no 2xx
)

// An Item is an event with what has become of it.
type Item struct {
	Event
	Status Status `json:"status"`
	Detail string `json:"detail,omitempty"`
}

// A Reconciler reconciles one route. It is not for concurrent use.
type Reconciler struct {
	Config *config.Config
	Route  *config.Route
	API    API
	// Endpoint names the webhook at the provider. Empty: the one at the route's public address.
	Endpoint string
}

// List returns the provider's events of the last while, the oldest first.
func (r *Reconciler) List(ctx context.Context, within time.Duration) ([]Event, error) {
	p, err := Lookup(r.Route.Provider)
	switch {
	case err != nil:
		return nil, err
	case r.Route.Mode != config.ModeEnforce:
		return nil, fmt.Errorf("route %s is not enforced, so there are no claims to compare with", r.Route.Name)
	case r.Route.KeyHandmade || r.Route.OnMismatch == config.MismatchRun:
		return nil, fmt.Errorf("route %s has a key of its own making, which the provider's list does not show", r.Route.Name)
	case within > r.Route.Retention:
		return nil, fmt.Errorf("--since goes beyond the route's retention (%s), after which a done event looks like one that never came", r.Route.Retention)
	case within > p.Keeps:
		return nil, fmt.Errorf("--since goes beyond the %d days that the provider lists", p.Keeps/day)
	}
	events, err := p.list(r, ctx, time.Now().Add(-within))
	if err != nil {
		return nil, err
	}
	slices.Reverse(events) // they come newest first, and many share a second
	slices.SortStableFunc(events, func(a, b Event) int { return a.Created.Compare(b.Created) })
	return merged(events), nil
}

// merged makes one of an event that was sent several times. A doubt about any is one about all.
func merged(events []Event) (unique []Event) {
	at := map[string]int{}
	for _, e := range events {
		if i, ok := at[e.Key]; !ok {
			at[e.Key], unique = len(unique), append(unique, e)
		} else {
			unique[i].taken, unique[i].unclear = cmp.Or(unique[i].taken, e.taken), cmp.Or(unique[i].unclear, e.unclear)
		}
	}
	return unique
}

// Compare says what has become of each event. It writes nothing. kept is nil where there
// is no evidence.
func (r *Reconciler) Compare(ctx context.Context, events []Event, store lock.Store, kept deliverylog.Store) (items []Item, err error) {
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
			if e.taken == "" && records[i].State != lock.StateDone && kept != nil {
				if e.taken, err = unclaimed(ctx, kept, keys[i]); err != nil {
					return nil, err
				}
			}
			items = append(items, judge(e, &records[i]))
		}
	}
	return items, nil
}

// unclaimed says so if oncegate has let the app have an event without a claim.
func unclaimed(ctx context.Context, kept deliverylog.Store, key lock.Key) (string, error) {
	for _, result := range []outcome.Result{outcome.Observed, outcome.Unclaimed} {
		entries, err := kept.Find(ctx, deliverylog.Query{Namespace: key.Namespace, Scope: key.Scope, Digest: key.Digest, Result: string(result), Limit: 1})
		if err != nil || len(entries) > 0 {
			return "it reached the app as " + string(result), err
		}
	}
	return "", nil
}

func judge(e Event, r *lock.Record) Item {
	switch {
	case r.State == lock.StateDone:
		return Item{e, Done, ""}
	case r.State == lock.StateRunning:
		return Item{e, Running, ""}
	case r.Acknowledged() && (r.State == lock.StateAccepted || r.State == lock.StateUnknown && r.Scheduled()):
		return Item{e, Accepted, ""}
	case r.Acknowledged():
		return Item{e, Held, "it is " + r.State.String() + " in the inbox: see oncegate claims show"}
	case e.differs != "":
		return Item{e, Differs, e.differs}
	case r.State == lock.StateTombstone:
		return Item{e, InDoubt, "an operator had it forgotten"}
	case e.taken != "":
		return Item{e, InDoubt, e.taken}
	case r.Exists():
		return Item{e, Unfinished, "its claim is " + r.State.String()}
	case e.unclear != "":
		return Item{e, InDoubt, e.unclear}
	}
	return Item{e, Missing, ""}
}
