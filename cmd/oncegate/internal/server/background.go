package server

import (
	"context"
	"sync"
	"time"

	"oncegate/config"
	"oncegate/lock"
	"oncegate/lock/janitor"
)

// startBackground starts expiring leases, purging old records and maintaining the agent's tables.
func (s *service) startBackground(c *config.Config) {
	o := janitor.Options{Namespace: c.Namespace, Policies: s.engine.MarkerPolicies()}
	o.Purged = s.tel.Purged
	o.Failed = s.tel.MaintenanceFailed
	o.StoreLost = func() { s.claimEvent(lock.Event{Kind: lock.EventRecordLost}) }
	for _, r := range c.RoutesAndQueues() {
		if !r.Enforced() {
			continue
		}
		if o.Lease == 0 || r.Lease < o.Lease {
			o.Lease = r.Lease
		}
	}
	// One replica does the background work under a lease of its own, and each round of that
	// work must finish within half of the lease. Set a minimum, so that a route with a very
	// short lease cannot leave too little time.
	o.Lease = max(o.Lease, minLease)
	background := janitor.Start(s.gate, s.store, o)

	ctx, cancel := context.WithCancel(context.Background())
	var markers sync.WaitGroup
	markers.Go(func() { s.engine.MaintainMarkers(ctx, s.store, s.fleet.setAgent) })
	s.stopBackground = func() {
		cancel()
		markers.Wait()
		background.Close()
	}
}

const minLease = 10 * time.Second
