package server

import (
	"maps"
	"sync"
	"time"

	"oncegate/config"
	"oncegate/lock"
)

// storeFigures holds the store's figures as they were last taken; nil where another
// replica takes them.
type storeFigures struct {
	mu    sync.Mutex // guards what follows
	taken *lock.Figures
	at    time.Time
}

// last returns them with ages as of now.
func (f *storeFigures) last() *lock.Figures {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.taken == nil {
		return nil
	}
	now := *f.taken
	now.Unknown = maps.Clone(now.Unknown)
	for scope, age := range now.Unknown {
		if age > 0 {
			now.Unknown[scope] = age + time.Since(f.at)
		}
	}
	return &now
}

func (f *storeFigures) set(taken *lock.Figures) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.taken, f.at = taken, time.Now()
}

// figuresEvery is how often figures are taken: in a store of many millions that
// takes seconds.
const figuresEvery = time.Minute

// startBackground begins the work that nobody waits for. While the store does not
// answer the figures stay what they were for a lease, and then there are none; store.up says so.
func (s *service) startBackground(c *config.Config) {
	o := lock.BackgroundOptions{
		Namespace: c.Namespace, Policies: s.engine.Witnessed(), RetryWindows: retryWindows(c), FiguresEvery: figuresEvery, Figures: s.figures.set,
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
	// A round has half the lease.
	o.Lease = max(o.Lease, leastLease)
	s.background = lock.StartBackground(s.gate, s.store, o)
}

// retryWindows are those of all scopes, by their names. Where a route is taken out of
// the way its claims are there as before, and what is unknown waits for somebody.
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

const leastLease = 10 * time.Second
