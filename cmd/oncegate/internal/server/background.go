package server

import (
	"context"
	"maps"
	"sync"
	"time"

	"oncegate/config"
	"oncegate/lock"
)

// A statsCache keeps the latest counts of the store's claims for the metrics. Only one
// replica collects these statistics, so the cache is empty on the others.
type statsCache struct {
	mu     sync.Mutex // guards the fields below
	latest *lock.Stats
	at     time.Time
}

// last returns the cached statistics, or nil if there are none. It adds the time since they
// were collected to the ages of unknown events, so that those ages are current.
func (f *statsCache) last() *lock.Stats {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.latest == nil {
		return nil
	}
	now := *f.latest
	now.Unknown = maps.Clone(now.Unknown)
	for scope, age := range now.Unknown {
		if age > 0 {
			now.Unknown[scope] = age + time.Since(f.at)
		}
	}
	return &now
}

func (f *statsCache) set(latest *lock.Stats) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.latest, f.at = latest, time.Now()
}

// statsInterval is how often the store's claims are counted for the metrics. It is long
// because counting millions of claims takes seconds.
const statsInterval = time.Minute

// startBackground starts expiring leases, purging old records, maintaining marker tables
// and collecting statistics.
//
// During a store outage, the last statistics are reported for one lease period and then
// dropped.
func (s *service) startBackground(c *config.Config) {
	o := lock.BackgroundOptions{
		Namespace: c.Namespace, Policies: s.engine.Witnessed(), RetryWindows: retryWindows(c), StatsEvery: statsInterval, Stats: s.stats.set,
		KeepDoneFor: keepDoneFor(c),
	}
	maps.Copy(o.Policies, s.claims.Policies())
	for _, r := range c.RoutesAndQueues() {
		if r.Mode != config.ModeEnforce {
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
	background := lock.StartBackground(s.gate, s.store, o)

	ctx, cancel := context.WithCancel(context.Background())
	var markers sync.WaitGroup
	markers.Go(func() { s.engine.MaintainMarkers(ctx, s.store, s.fleet.signals.SetAgent) })
	s.stopBackground = func() {
		cancel()
		markers.Wait()
		background.Close()
	}
}

// retryWindows returns how long senders keep retrying, by scope. It includes routes that are
// off, because their unknown events still need attention.
func retryWindows(c *config.Config) map[string]time.Duration {
	all := map[string]time.Duration{}
	for _, r := range c.RoutesAndQueues() {
		all[r.Scope] = max(all[r.Scope], r.RetryWindow())
	}
	for _, s := range c.Claims.Scopes {
		all[s.Name] = s.RetryWindow()
	}
	return all
}

// keepDoneFor returns, by scope, how long a stored request is kept after its event is done.
// It omits scopes that set no such period, and scopes in which any route keeps requests for
// as long as the claim.
func keepDoneFor(c *config.Config) map[string]time.Duration {
	all := map[string]time.Duration{}
	for _, r := range c.Routes {
		if r.KeepDoneFor > 0 {
			all[r.Scope] = r.KeepDoneFor
		}
	}
	for _, r := range c.RoutesAndQueues() {
		if r.StoreRequests == config.RecordFull || r.StoreRequests == config.RecordHeaders {
			delete(all, r.Scope)
		}
	}
	return all
}

const minLease = 10 * time.Second
