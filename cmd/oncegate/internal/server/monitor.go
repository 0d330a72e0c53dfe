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
	// The replica that sends notifications evaluates the routes' health every notifyInterval.
	notifyInterval = 5 * time.Second
	// The others need it only for their metrics. An evaluation reads every heartbeat, so they wait
	// a second for each running replica, within these limits. The upper one is below the shortest
	// "for" of the alert rules, so that those alerts do not fire on a single evaluation.
	minMetricsInterval = 15 * time.Second
	maxMetricsInterval = 45 * time.Second
	// Evaluating the routes' health can read thousands of events. To limit the load on the
	// store, the pause between evaluations is at least restFactor times their duration, but at
	// most maxRest.
	restFactor = 20
	maxRest    = 2 * time.Minute
)

// A monitor keeps the latest health report for all routes, the notifier that announces its
// problems, and the results of this replica's attempts to reach the app.
type monitor struct {
	report   atomic.Pointer[health.Report]
	events   atomic.Pointer[admin.Census]
	notifier *notify.Notifier
	apps     appChecker
	lastTook time.Duration // the duration of the previous evaluation that could use the store
}

// startMonitor starts the background loops that check that the app is reachable, count large numbers
// of events, and evaluate the routes' health for metrics and notifications.
func (s *service) startMonitor(c *config.Config) {
	// An outage suspends all other notifications, so another replica's outage must not count here.
	// That replica reports it itself.
	svc := s.replicaAdmin(c)
	svc.OwnWritesOnly = true
	s.monitor.notifier = notify.New(svc.Shared(), s.fleet.ID(), s.log)
	s.work.Go(func() { s.watchApps(s.shutdown, svc) })
	s.work.Go(func() { s.recountEvents(s.shutdown, svc) })
	s.work.Go(func() {
		for {
			if wait := s.checkHealth(s.shutdown, svc); !sleep.For(s.shutdown, wait) {
				return
			}
		}
	})
}

// recountEvents keeps the count of unfinished events current while there are too many for a health
// check to read. It returns when ctx is done.
func (s *service) recountEvents(ctx context.Context, svc *admin.Service) {
	for sleep.For(ctx, notifyInterval) {
		if census := s.monitor.events.Load(); census != nil && census.Large {
			if err := svc.Recount(ctx); err != nil { // store outages are reported elsewhere
				s.log.Debug("cannot count unfinished events; will retry", "error", err)
			}
		}
	}
}

// checkHealth evaluates the routes' health, saves the report for the metrics, and passes it to
// the notifier. It returns the time until the next evaluation.
func (s *service) checkHealth(ctx context.Context, svc *admin.Service) time.Duration {
	began := time.Now()
	facts := health.Gather(ctx, svc)
	if ctx.Err() != nil {
		return 0 // discard the facts, because cancelled queries would be reported as a store outage
	}
	var rest time.Duration
	if !facts.StoreFailed() {
		rest = s.monitor.rest(time.Since(began))
	}
	report := health.Evaluate(facts)
	s.monitor.report.Store(report)
	s.monitor.events.Store(&facts.Events)
	// A database proxy that is an ordinary container starts after the sidecar, and stops before it.
	// At those times, a healthy store would be reported as unreachable.
	if !s.podIsStarting() && !s.podIsStopping() {
		s.monitor.notifier.Update(ctx, facts.Config, report)
	}
	return max(s.monitor.interval(facts), rest)
}

// rest records an evaluation's duration, and returns the shortest pause before the next one. The pause
// is long only after two slow evaluations in a row. A single one often precedes an outage.
func (m *monitor) rest(took time.Duration) time.Duration {
	usual := min(took, m.lastTook)
	m.lastTook = took
	return min(restFactor*usual, maxRest)
}

// interval returns the usual time between two evaluations of the routes' health.
func (m *monitor) interval(facts *health.Facts) time.Duration {
	if len(facts.Config.Notify) > 0 && !m.notifier.Standby() {
		return notifyInterval
	}
	var interval time.Duration
	for i := range facts.Replicas {
		if facts.Replicas[i].State == fleet.ReplicaUp {
			interval += time.Second
		}
	}
	return min(max(interval, minMetricsInterval), maxMetricsInterval)
}

// trackConfig adds each route's path and a fingerprint of its signature settings to the health
// data that replicas share, so that a change to either can be detected.
func (s *service) trackConfig(c *config.Config) {
	for _, r := range c.Routes {
		s.fleet.signals.Add(r.Name, &fleet.Signals{SecretsID: r.SecretsID, Path: r.Pattern.String(), Trials: health.NewTrials(c, r)})
		s.fleet.own.SetSecrets(r.Name, r.SecretsID)
	}
}

func (m *monitor) metrics() telemetry.Health {
	return telemetry.Health{States: m.observeStates, Failures: m.observeFailures, Warnings: m.observeWarnings, Events: m.observeEvents}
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
	// Give every route at least one time series, so that a metrics query for a healthy route's
	// problems returns 0 rather than no data. The choice of KindHeld is arbitrary.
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

// observeWarnings reports the warnings that cause a notification.
func (m *monitor) observeWarnings(observe telemetry.HealthObserver) {
	report := m.report.Load()
	if report == nil {
		return
	}
	for _, r := range report.Routes {
		observe(r.Name, string(health.KindUnverified), 0) // as in observeFailures
	}
	for _, p := range report.Notifiable() {
		if p.Warning {
			observe(p.Route, string(p.Kind), 1)
		}
	}
}

// observeEvents reports the number of events by scope and status. Scopes that are no longer
// configured are summed as _OTHER. It reports nothing while the store cannot be read.
func (m *monitor) observeEvents(observe telemetry.HealthObserver) {
	report := m.report.Load()
	census := m.events.Load()
	if report == nil || census == nil || report.Unread() {
		return
	}
	counts := map[string]map[admin.EventStatus]int64{"_OTHER": {}}
	for _, r := range report.Routes {
		counts[r.Scope] = map[admin.EventStatus]int64{admin.StatusHeld: 0}
	}
	for _, g := range census.Groups {
		byStatus, configured := counts[g.Scope]
		if !configured {
			byStatus = counts["_OTHER"]
		}
		byStatus[g.Status] += int64(g.Count)
	}
	for scope, byStatus := range counts {
		for status, n := range byStatus {
			observe(scope, string(status), n)
		}
	}
}
