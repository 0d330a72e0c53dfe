package server

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"oncegate/config"
)

// startWorkers has the inbox delivered, unless it holds events that nothing would deliver.
// Where the store is away, or slow to count, the metric alone tells of those.
func (s *service) startWorkers(ctx context.Context, c *config.Config) error {
	counting, cancel := context.WithTimeout(ctx, c.StoreTimeout)
	defer cancel()
	if s.DropRoutes {
		counting = ctx
	}
	unrouted, err := s.inbox.Unrouted(counting)
	switch {
	case err != nil && s.DropRoutes:
		return fmt.Errorf("--drop-routes: %w", err)
	case err != nil:
		s.log.Debug("the inbox is counted later", "error", err)
	case len(unrouted) > 0 && !s.DropRoutes:
		return fmt.Errorf("the inbox holds acknowledged events of scope %s, which no route has: their sender will not send them again; "+
			"put the route back (one that was renamed says scope: %s), or start with --drop-routes, which makes them dead",
			strings.Join(unrouted, ", "), unrouted[0])
	}
	for _, scope := range unrouted {
		n, err := s.inbox.Drop(ctx, scope, "serve --drop-routes")
		if err != nil {
			return fmt.Errorf("--drop-routes: scope %s: %w", scope, err)
		}
		s.log.Warn("events that no route would deliver are dead now", "scope", scope, "events", n)
	}
	if err := s.tel.ObserveInbox(s.inbox.Status); err != nil {
		return err
	}
	s.inbox.Start()
	return nil
}

// strandsNothing refuses a reload that takes the route from events that wait: nothing would
// deliver them, and the next start would fail.
func (s *service) strandsNothing(c *config.Config) error {
	for scope, status := range s.inbox.Status() {
		kept := slices.ContainsFunc(c.RoutesAndQueues(), func(r *config.Route) bool { return r.Scope == scope })
		if status.Routed && status.Events > status.Dead && !kept {
			return fmt.Errorf("the inbox holds acknowledged events of scope %s, which no route would have; "+
				"keep the route until it is drained (one that is renamed says scope: %[1]s)", scope)
		}
	}
	return nil
}
