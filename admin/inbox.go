package admin

import (
	"context"
	"maps"
	"slices"

	"oncegate/config"
	"oncegate/lock"
	"oncegate/queue/inbox"
	"oncegate/telemetry/fleet"
)

// An Inbox is what one scope has acknowledged and not done, and how its delivery goes.
type Inbox struct {
	Scope  string   `json:"scope"`            // what its events are kept under
	Routes []string `json:"routes,omitempty"` // the routes that have the scope, or the queue; without one nothing is delivered

	Events    int64   `json:"events"`    // all that it holds; above 10,000 a running oncegate tells its last count
	Accepted  int64   `json:"accepted"`  // those that are stored, and wait for their next attempt
	Running   int64   `json:"running"`   // those of which an attempt is under way
	Unknown   int64   `json:"unknown"`   // those whose last attempt may have taken effect
	Dead      int64   `json:"dead"`      // those that are given up
	Bytes     int64   `json:"bytes"`     // about what their requests take
	Overdue   float64 `json:"overdue"`   // for how many seconds the earliest has been due
	Unreached float64 `json:"unreached"` // for how many seconds one has waited whose last attempt did not reach the app; by a sample

	MaxEvents int64 `json:"max_events"` // from how many on deliveries are refused
	MaxBytes  int64 `json:"max_bytes"`  // from how many bytes on they are
	Full      int64 `json:"full"`       // per cent of the nearer of these limits

	Paused      *fleet.Note `json:"paused,omitempty"`       // events are stored, and none is delivered
	Draining    *fleet.Note `json:"draining,omitempty"`     // no more are stored, and what is there is delivered
	Replicas    int         `json:"replicas"`               // how many that are up have workers for it
	BreakerOpen []string    `json:"breaker_open,omitempty"` // the hosts of those at which everything fails, so that they try one event at a time
}

// longBacklog is from how many events on an operator's question does not read them all.
const longBacklog = 10_000

// longBacklogs returns the last count, where that is known to be long.
func (svc *Service) longBacklogs() lock.Backlogs {
	if svc.Counted == nil {
		return nil
	}
	counted, sum := svc.Counted(), int64(0)
	for _, b := range counted {
		sum += b.Events
		if sum > longBacklog {
			return counted
		}
	}
	return nil
}

// Inboxes returns, by name, the scopes that are inboxes or hold events. Its error is the store's.
func (svc *Service) Inboxes(ctx context.Context) (_ []Inbox, err error) {
	backlogs := svc.longBacklogs()
	if backlogs == nil {
		if backlogs, err = svc.Catalog.Backlogs(ctx, svc.Namespace); err != nil {
			return nil, err
		}
	}
	scopes, all := slices.Collect(maps.Keys(backlogs)), []Inbox{}
	for _, r := range svc.Settings().Routes {
		if r.Inbox.On {
			scopes = append(scopes, r.Scope)
		}
	}
	if len(scopes) == 0 {
		return all, nil
	}
	slices.Sort(scopes)
	replicas := svc.Status(ctx).Up()
	for _, scope := range slices.Compact(scopes) {
		on, err := inbox.Switches(ctx, svc.Shared(), scope)
		if err != nil {
			return nil, err
		}
		in := svc.inboxOf(scope, backlogs[scope], replicas)
		in.Paused = on[inbox.Pause]
		if !svc.drainLoses(scope) { // else it is older than the route's settings, and ignored
			in.Draining = on[inbox.Drain]
		}
		if in.Accepted > 0 && in.Events <= longBacklog {
			if in.Unreached, err = svc.unreached(ctx, scope); err != nil {
				return nil, err
			}
		}
		all = append(all, in)
	}
	return all, nil
}

func (svc *Service) drainLoses(scope string) bool {
	return slices.ContainsFunc(svc.routesOf(scope), (*config.Route).DrainLoses)
}

// unreached finds an app that is gone behind a quiet inbox: a few events open no breaker, are
// never overdue, and spend no try.
func (svc *Service) unreached(ctx context.Context, scope string) (longest float64, _ error) {
	records, err := svc.Catalog.List(ctx, lock.Filter{Namespace: svc.Namespace, Scope: scope, State: lock.StateAccepted, Why: lock.ReasonUnsent}, lock.Cursor{}, 64)
	for i := range records {
		longest = max(longest, *seconds(records[i].FirstSeen - records[i].ReadyAt))
	}
	return longest, err
}

func (svc *Service) inboxOf(scope string, b lock.Backlog, replicas []fleet.Replica) Inbox {
	in := Inbox{
		Scope: scope, Events: b.Events, Accepted: b.Accepted, Running: b.Events - b.Accepted - b.Unknown - b.Dead,
		Unknown: b.Unknown, Dead: b.Dead, Bytes: b.Bytes, Overdue: *seconds(b.Overdue),
	}
	for i, r := range svc.routesOf(scope) {
		in.Routes = append(in.Routes, r.Name)
		if i == 0 { // as the workers have it
			in.MaxEvents, in.MaxBytes = r.Inbox.MaxEvents, r.Inbox.MaxBytes
			in.Full = max(100*b.Events/max(1, in.MaxEvents), 100*b.Bytes/max(1, in.MaxBytes))
		}
	}
	for _, r := range replicas {
		workers, has := r.Workers[scope]
		if has {
			in.Replicas++
		}
		if workers.BreakerOpen {
			in.BreakerOpen = append(in.BreakerOpen, r.Host)
		}
	}
	return in
}
