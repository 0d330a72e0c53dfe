package inbox

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"oncegate/lock"
	"oncegate/lock/decision"
	"oncegate/telemetry"
	"oncegate/telemetry/fleet"
)

const (
	// A count is followed by a pause twenty times as long, or by busyCount; by idleCount where
	// nothing waits, and no route is an inbox.
	busyCount, idleCount = 2 * time.Second, time.Minute
	countPause           = 20
	// It is longer by this for each event: counting many is in the way of acknowledgements.
	pausePerEvent = 500 * time.Microsecond
	countTimeout  = 5 * time.Minute
)

func (in *Inbox) keepCounting() {
	for {
		select {
		case <-in.recount:
		default:
		}
		start := time.Now()
		ctx, cancel := context.WithTimeout(in.ctx, countTimeout)
		err := in.count(ctx)
		cancel()
		pause := countPause * time.Since(start)
		for _, s := range in.Status() {
			pause += time.Duration(s.Events) * pausePerEvent
		}
		if err != nil && in.ctx.Err() == nil {
			in.o.Log.Debug("the inbox is counted later", "error", err)
			pause = 0
		}
		if !in.sleep(max(min(pause, idleCount), busyCount), nil) {
			return
		}
		if err == nil && len(in.Status()) == 0 && !in.sleep(idleCount, in.recount) {
			return
		}
	}
}

func (in *Inbox) count(ctx context.Context) error {
	in.mu.Lock()
	clear(in.stored)
	in.mu.Unlock()
	counted, err := in.o.Store.Backlogs(ctx, in.o.Namespace)
	if err != nil {
		return err
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	for scope, b := range in.stored { // some of which were counted too, until the next time
		counted.Add(scope, lock.StateAccepted, b.Events, b.Bytes, 0)
	}
	in.backlogs = counted
	for scope := range counted {
		if d := in.dispatchers[scope]; d != nil {
			notify(d.wake)
		}
	}
	return nil
}

// Status describes, from memory, the scopes that are inboxes or hold events, by name.
func (in *Inbox) Status() map[string]telemetry.Inbox {
	in.mu.Lock()
	backlogs, dispatchers := maps.Clone(in.backlogs), maps.Clone(in.dispatchers)
	in.mu.Unlock()
	all := map[string]telemetry.Inbox{}
	for scope, b := range backlogs {
		all[scope] = telemetry.Inbox{Backlog: b}
	}
	for scope, d := range dispatchers {
		s := d.settings()
		if s == nil || !s.On && backlogs[scope].Events == 0 {
			continue
		}
		d.mu.Lock()
		all[scope] = telemetry.Inbox{
			Backlog: backlogs[scope], Routed: true, MaxEvents: s.MaxEvents, MaxBytes: s.MaxBytes,
			Paused: d.paused.Load(), Draining: d.draining.Load(),
			// With nothing to probe by, it would look open until the next event.
			BreakerOpen: d.breaker.IsOpen() && backlogs[scope].Events > backlogs[scope].Dead,
			Workers:     int64(len(d.working)), OutOfOrder: d.outOfOrder.Load(),
		}
		d.mu.Unlock()
	}
	return all
}

// Backlogs returns the last count, with what this process has stored since.
func (in *Inbox) Backlogs() lock.Backlogs {
	in.mu.Lock()
	defer in.mu.Unlock()
	return maps.Clone(in.backlogs)
}

// Workers is what other replicas are told of Status.
func (in *Inbox) Workers() map[string]fleet.Workers {
	all := map[string]fleet.Workers{}
	for scope, s := range in.Status() {
		if s.Routed {
			all[scope] = fleet.Workers{Busy: s.Workers, BreakerOpen: s.BreakerOpen}
		}
	}
	return all
}

// Unrouted counts, and returns the scopes that hold events which are not dead and have no
// route, sorted. It is called before Start.
func (in *Inbox) Unrouted(ctx context.Context) (scopes []string, err error) {
	if err := in.count(ctx); err != nil {
		return nil, err
	}
	for scope, s := range in.Status() {
		if !s.Routed && s.Events > s.Dead {
			scopes = append(scopes, scope)
		}
	}
	slices.Sort(scopes)
	return scopes, nil
}

// Drop makes the events of a scope's inbox dead, and returns how many. An attempt that runs, or
// was left so, is cut first.
func (in *Inbox) Drop(ctx context.Context, scope, who string) (int, error) {
	_, cutErr := in.decideAll(ctx, decision.Release, scope, lock.StateRunning, who)
	accepted, acceptedErr := in.decideAll(ctx, decision.Drop, scope, lock.StateAccepted, who)
	unknown, unknownErr := in.decideAll(ctx, decision.Drop, scope, lock.StateUnknown, who)
	return accepted + unknown, cmp.Or(cutErr, acceptedErr, unknownErr)
}

// decideAll says a verb of the inbox's events that are in one state, and returns of how many.
func (in *Inbox) decideAll(ctx context.Context, verb decision.Verb, scope string, state lock.State, who string) (decided int, err error) {
	filter := lock.Filter{Namespace: in.o.Namespace, Scope: scope, State: state}
	for after := (lock.Cursor{}); ; {
		records, err := in.o.Store.List(ctx, filter, after, 16*pollSize)
		if err != nil || len(records) == 0 {
			return decided, err
		}
		var decisions []decision.Decision
		for i := range records {
			r := &records[i]
			if r.Acknowledged() {
				decisions = append(decisions, decision.Decision{Verb: verb, Key: r.Key, Version: r.Version, Who: who, Why: "no route has its scope"})
			}
			after = lock.Cursor{Scope: r.Scope, Digest: r.Digest}
		}
		for _, result := range decision.Decide(ctx, in.o.Store, decisions) {
			if result.Err == nil {
				decided++
			} else if !errors.Is(result.Err, decision.ErrStale) {
				return decided, result.Err
			}
		}
	}
}
