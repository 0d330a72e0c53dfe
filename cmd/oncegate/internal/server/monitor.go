package server

import (
	"context"
	"sync/atomic"
	"time"

	"oncegate/admin"
	"oncegate/admin/health"
	"oncegate/admin/notify"
	"oncegate/config"
	"oncegate/internal/sleep"
	"oncegate/telemetry"
	"oncegate/telemetry/fleet"
)

const (
	// How often the health is evaluated, with and without notification channels.
	notifyInterval  = 5 * time.Second
	metricsInterval = 15 * time.Second
	// An evaluation reads every unfinished event. To limit the load on the store, the next
	// one waits for at least restFactor times as long as it took, up to maxRest.
	restFactor = 20
	maxRest    = 2 * time.Minute
)

// A monitor has the latest health of the namespace, and this replica's view of the app.
type monitor struct {
	report   atomic.Pointer[health.Report]
	notifier *notify.Notifier
	apps     appChecker
}

// startMonitor starts evaluating the health for the metrics and the notifications.
func (s *service) startMonitor(svc *admin.Service) {
	s.monitor.notifier = notify.New(svc.Shared(), s.fleet.Self().ID, s.log)
	s.work.Go(func() { s.watchApps(s.shutdown, svc) })
	s.work.Go(func() {
		for {
			if wait := s.checkHealth(s.shutdown, svc); !sleep.For(s.shutdown, wait) {
				return
			}
		}
	})
}

// checkHealth evaluates the health once, and returns the time until the next evaluation.
func (s *service) checkHealth(ctx context.Context, svc *admin.Service) time.Duration {
	began := time.Now()
	facts := health.Gather(ctx, svc)
	if ctx.Err() != nil {
		return 0 // the cancelled queries would look like a store outage
	}
	wait := metricsInterval
	if len(facts.Config.Notify) > 0 {
		wait = notifyInterval
	}
	if !facts.StoreFailed {
		wait = max(wait, min(restFactor*time.Since(began), maxRest))
	}
	report := health.Evaluate(facts)
	s.monitor.report.Store(report)
	s.monitor.notifier.Update(ctx, facts.Config, report)
	return wait
}

// trackConfig tells the other replicas which secrets and paths are in use.
func (s *service) trackConfig(c *config.Config) {
	for _, r := range c.Routes {
		s.fleet.signals.Add(r.Name, &fleet.Signals{SecretsID: r.SecretsID, Path: r.Path})
	}
}

func (m *monitor) observeStates(observe telemetry.HealthObserver) {
	if report := m.report.Load(); report != nil {
		for _, r := range report.Routes {
			observe(r.Name, string(r.State), 1)
		}
	}
}

func (m *monitor) observeFailures(observe telemetry.HealthObserver) {
	report := m.report.Load()
	if report == nil {
		return
	}
	// Give each route one series even if it is healthy, so that sums are 0 and not absent.
	for _, r := range report.Routes {
		observe(r.Name, string(health.KindHeld), 0)
	}
	for _, p := range report.Failures() {
		route := p.Route
		if route != "" && report.Route(route) == nil {
			route = "_OTHER" // the scope is no longer configured
		}
		observe(route, string(p.Kind), 1)
	}
}
