package server

import (
	"slices"

	"oncegate/cmd/oncegate/internal/stores"
	"oncegate/config"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/outcome"
)

// openDeliveryLog opens the delivery log, if it is enabled, and starts the recorder.
func (s *service) openDeliveryLog(c *config.Config) error {
	store, err := stores.OpenDeliveryLog(c)
	if err != nil {
		return err
	}
	o := deliverylog.Options{Namespace: c.Namespace, Retention: c.DeliveryLogRetention, Log: s.log}
	if !c.Store.IsFile() {
		o.Server = hostName()
	}
	if store != nil {
		s.deliveryLog = store
		s.fleet.comparer = deliverylog.NewComparer(deliverylog.ComparerOptions{Store: store, Compares: s.mayHaveTenants, Found: s.skipped})
		o.Store = s.fleet.comparer
	}
	s.recorder = deliverylog.NewRecorder(o)
	return nil
}

// mayHaveTenants reports whether the named route's hosts and paths may lead to different handlers.
func (s *service) mayHaveTenants(route string) bool {
	return slices.ContainsFunc(s.current.Load().Routes, func(r *config.Route) bool { return r.Name == route && !r.ScopeShared })
}

// skipped reports a copy that a tenant may have missed. The route's health lists only the latest
// ones, so each is also logged.
func (s *service) skipped(skip *deliverylog.Skip) {
	e := &skip.Copy
	s.log.Warn("event was skipped at another address", "route", e.Route, "scope", e.Key.Scope, "key", outcome.Cut(e.Text),
		"ran_at", skip.Original.Address().String(), "skipped_at", e.Address().String())
	s.fleet.signals.AddSkip(skip)
	s.fleet.foundSkip.Store(true)
}

// closeDeliveryLog flushes and compares buffered entries within a time limit, and closes the log.
func (s *service) closeDeliveryLog() error {
	ctx, cancel := shutdownContext(deliveryLogStopTimeout)
	defer cancel()
	s.recorder.Close(ctx)
	if s.deliveryLog == nil {
		return nil
	}
	s.fleet.comparer.Stop(ctx)
	if s.fleet.foundSkip.Load() { // perhaps after the replica left the fleet
		s.saveSignals(ctx)
	}
	return s.deliveryLog.Close()
}
