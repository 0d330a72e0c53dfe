package server

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"oncegate/admin"
	"oncegate/admin/doctor"
	"oncegate/config"
	"oncegate/internal/sleep"
	"oncegate/telemetry/fleet"
)

const (
	appCheckInterval = 5 * time.Second
	appDialTimeout   = 5 * time.Second
)

// An appChecker tests whether the upstreams are reachable, so that oncegate notices an outage
// and the recovery even on a route without traffic.
//
// Normally it only opens a connection, which does not run the app. However, a web server
// accepts connections even if PHP-FPM is down. After a delivery gets a 502, 503 or 504, each
// check therefore also sends a test request, until the app responds to one.
type appChecker struct {
	// responded is when each upstream last served a test request. It needs no lock, because only
	// the goroutine that calls check uses it.
	responded map[config.Upstream]time.Time

	mu     sync.Mutex             // guards the failed map, which is replaced rather than modified
	failed map[string]fleet.Check // by the name of the route or queue
}

// watchApps checks the upstreams regularly until ctx is done.
func (s *service) watchApps(ctx context.Context, svc *admin.Service) {
	for s.Pod != WorkerPod && sleep.For(ctx, appCheckInterval) {
		c := s.current.Load()
		var routes []*config.Route
		if !s.draining.Load() { // the app may well stop first
			routes = c.RoutesAndQueues()
		}
		reading, cancel := context.WithTimeout(ctx, appCheckTimeout)
		// The signals show which routes recently got a 502, 503 or 504. If they cannot be read
		// from the store, the check still tests whether each upstream accepts connections.
		signals, _ := svc.Signals(reading)
		cancel()
		s.monitor.apps.check(ctx, c, routes, signals, s.awaitingApp.Load())
	}
}

// check tests whether the routes' upstreams are reachable, and saves the failures in a.failed. An
// upstream that several routes share is tested only once. starting is true if the app has never
// responded to this sidecar.
func (a *appChecker) check(ctx context.Context, c *config.Config, routes []*config.Route, signals map[string]fleet.Signals, starting bool) {
	if a.responded == nil {
		a.responded = map[config.Upstream]time.Time{}
	}
	needsRequest := map[config.Upstream]bool{}
	for _, r := range routes {
		gateway := signals[r.Name].Gateway
		failedSince := gateway.Failed() && gateway.At.After(a.responded[r.Upstream])
		needsRequest[r.Upstream] = needsRequest[r.Upstream] || failedSince || starting
	}
	failures := map[config.Upstream]error{}
	for u, request := range needsRequest {
		failures[u] = a.test(ctx, c, u, request)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	failed := map[string]fleet.Check{}
	for _, r := range routes {
		err := failures[r.Upstream]
		// A 503 can come from maintenance mode, from which a webhook may be exempt.
		mayWork := errors.Is(err, errAppUnavailable) && !signals[r.Name].Gateway.Failed()
		if err != nil && !mayWork && ctx.Err() == nil {
			failed[r.Name] = a.failed[r.Name].Merge(fleet.NewCheck(err.Error()))
		}
	}
	a.failed = failed
}

// test returns why u is unreachable, or nil if it is reachable. It opens a connection and, if
// request is true, also sends a test request.
func (a *appChecker) test(ctx context.Context, c *config.Config, u config.Upstream, request bool) error {
	if err := dialUpstream(ctx, u); err != nil {
		if system, ok := errors.AsType[*os.SyscallError](err); ok {
			return fmt.Errorf("%s: %w", u.Address, system.Err)
		}
		return err
	}
	if !request {
		return nil
	}
	began := time.Now()
	if err := checkUpstream(ctx, u, publicHost(c)); err != nil {
		return err
	}
	a.responded[u] = began
	return nil
}

func dialUpstream(ctx context.Context, u config.Upstream) error {
	ctx, cancel := context.WithTimeout(ctx, appDialTimeout)
	defer cancel()
	conn, err := doctor.Dial(ctx, u)
	if err == nil {
		conn.Close()
	}
	return err
}

// failures returns the failed checks, by the name of the route or queue.
func (a *appChecker) failures() map[string]fleet.Check {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.failed
}
