package server

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"oncegate/admin/health"
	"oncegate/config"
	"oncegate/engine"
	"oncegate/lock"
	"oncegate/lock/store/continuity"
	"oncegate/telemetry/fleet"
	"oncegate/telemetry/outcome"
)

// startGuard checks whether the store was restored from a backup or a key rule has changed.
// Either could make done events run again. A changed key rule stops new claims in its own scope
// only. If the store is down or slow, the check runs again before the first claim.
func (s *service) startGuard(ctx context.Context, c *config.Config) {
	s.guard = continuity.NewGuard(s.store, c.GuardedScopes(), continuity.Options{
		Namespace: c.Namespace, Dir: c.StateDir, Timeout: c.StoreTimeout, Log: s.log,
		Restored: func() { s.tel.Claim(lock.Event{Kind: lock.EventRecordLost}) },
	})
	ctx, cancel := context.WithTimeout(ctx, c.StoreTimeout)
	defer cancel()
	if err := s.guard.Verify(ctx); err != nil {
		s.log.Debug("could not check the store for a restore or a changed key rule", "error", err)
	}
}

// refusals returns the routes, queues and job scopes in which this replica claims no events until
// a person acts.
func (s *service) refusals() map[string]fleet.Refusal {
	c := s.current.Load()
	refusals := health.InvalidSettings(c)
	if s.guard.Copying() {
		refusals[""] = fleet.Refusal{
			Reason:   "A copy from another store has not finished, so oncegate claims no events.",
			NextStep: "Stop oncegate, and run `oncegate store copy` again.",
		}
	}
	for name, scope := range s.guard.Refused() {
		refusal := fleet.Refusal{
			Reason: "The key rule has changed, in the configuration or in the provider's preset, so oncegate claims no new events.",
			NextStep: fmt.Sprintf("Go back to the previous rule, or confirm the new one with `oncegate store accept-key '%s' %s`. "+
				"With the new rule, an earlier event runs again if it is redelivered.", name, scope.KeyRule),
			Warning: scope.Mode != continuity.Enforced,
		}
		for _, r := range c.RoutesAndQueues() {
			if r.Scope == name {
				refusals[r.Name] = withFallback(refusal, r)
			}
		}
		for _, jobs := range c.Claims.Scopes {
			if jobs.Name == name {
				refusals[name] = refusal
			}
		}
	}
	return refusals
}

// withFallback adds to a refusal that the route forwards the events that it cannot claim, if it does.
func withFallback(refusal fleet.Refusal, r *config.Route) fleet.Refusal {
	if r.Enforced() && r.OnStoreOutage == config.FallbackForward {
		refusal.Reason += " It forwards every delivery instead, so duplicates reach the app too."
	}
	return refusal
}

// guardStopTimeout limits how long shutdown waits for the continuity.Guard to update its
// checkpoint, which the next start uses to detect a store that was restored from a backup.
const guardStopTimeout = 500 * time.Millisecond

func (s *service) stopGuard() {
	ctx, cancel := shutdownContext(guardStopTimeout)
	defer cancel()
	s.guard.Stop(ctx)
}

// followModes passes each scope's new mode to the continuity.Guard after a reload. When a scope
// stops being enforced, it logs the held and unknown events that a redelivery would now run again.
func (s *service) followModes() {
	changed := make(chan struct{}, 1)
	s.engine.Subscribe(func(t *engine.Table) {
		s.guard.SetScopes(t.Config.GuardedScopes())
		select {
		case changed <- struct{}{}:
		default:
		}
	})
	s.work.Go(func() {
		logged := map[string]bool{} // by scope, including those that a reload has removed
		for {
			select {
			case <-changed:
			case <-s.shutdown.Done():
				return
			}
			scopes := s.engine.Table().Config.GuardedScopes()
			for _, name := range slices.AppendSeq(slices.Collect(maps.Keys(logged)), maps.Keys(scopes)) {
				unprotected := scopes[name].Mode != continuity.Enforced
				if unprotected && !logged[name] {
					s.logUnprotected(name)
				}
				logged[name] = unprotected
			}
		}
	})
}

func (s *service) logUnprotected(scope string) {
	ctx, cancel := context.WithTimeout(s.shutdown, s.current.Load().StoreTimeout)
	defer cancel()
	page, err := NewAdmin(s.store, s.store, s.current.Load).Unresolved(ctx, scope)
	if err != nil && s.shutdown.Err() == nil {
		s.log.Warn("could not list the held events of a scope that is not enforced", "scope", scope, "error", err)
	}
	for i := range page.Events {
		s.log.Warn("route is not enforced; an event that may have taken effect will run again if it is redelivered",
			"scope", scope, "key", outcome.Cut(page.Events[i].Key))
	}
	if page.More {
		s.log.Warn("more events are affected; see `oncegate events list --status held,unknown`", "scope", scope)
	}
}
