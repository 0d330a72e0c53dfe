package admin

import (
	"context"
	"slices"

	"oncegate/telemetry/fleet"
)

// Signals returns what the replicas have observed about each route, queue and job scope.
// Errors come from the store.
func (svc *Service) Signals(ctx context.Context) (map[string]fleet.Signals, error) {
	if svc.Tracker != nil {
		// Save this replica's latest observations, so that the read below includes them.
		// Ignore an error, because the observations that are already in the store are still
		// useful.
		_ = svc.Tracker.Save(ctx, svc.Shared())
	}
	c := svc.Settings()
	var names []string
	for _, r := range c.RoutesAndQueues() {
		names = append(names, r.Name)
	}
	for _, s := range c.Claims.Scopes {
		names = append(names, s.Name)
	}
	return svc.Shared().Signals(ctx, names)
}

// RejectedDeliveries returns the verified deliveries that were rejected and have not been
// accepted since, newest first. Errors come from the store.
func (svc *Service) RejectedDeliveries(ctx context.Context) ([]fleet.RejectedDelivery, error) {
	signals, err := svc.Signals(ctx)
	all := []fleet.RejectedDelivery{}
	for name := range signals {
		all = append(all, signals[name].Rejected...)
	}
	slices.SortFunc(all, func(a, b fleet.RejectedDelivery) int { return b.Last.Compare(a.Last) })
	return all, err
}
