package health

import (
	"slices"

	"oncegate/config"
)

// outage returns a problem if the store is unusable or no replica is running.
func (f *Facts) outage() []Problem {
	const checkDatabase = "Check the database, and run `oncegate doctor` for more details."
	p := Problem{Kind: KindStore, Detail: f.StoreError}
	switch {
	case f.UnsafeStore != nil:
		p.Reason = "oncegate does not use the store, because " + f.UnsafeStore.Error()
		p.NextStep = "Fix the database's settings, or accept the risk and restart oncegate."
	case f.DiskFull && (f.StoreFailed() || len(f.running()) == 0):
		p.Reason = "The store's disk is full, so oncegate cannot record events."
		p.NextStep = "Free some space on the disk that contains `state_dir`, but delete nothing in that folder."
	case f.Unread && f.StoreFailed():
		p.Reason = "The store is unreachable or unusable, so oncegate cannot record events."
		p.NextStep = checkDatabase
	case f.StoreFailed():
		p.Reason = "The store can be read, but oncegate cannot record events in it."
		p.NextStep = "Check whether the database is full, read-only or has an unsafe setting, and run `oncegate doctor` for more details."
	case len(f.running()) == 0:
		p.Kind = KindStopped
		p.Reason = "oncegate is not running, or has stopped responding."
		p.NextStep = "Read oncegate's log, run `oncegate doctor`, and start oncegate again."
	default:
		return nil
	}
	return []Problem{p}
}

// applyOutage describes what happens to a route's deliveries while the store cannot be used. It
// returns those of the shared failures that make the route fail.
func (f *Facts) applyOutage(route *Route, shared []Problem) []Problem {
	isOutage := func(p Problem) bool { return p.Kind == KindStore }
	if !slices.ContainsFunc(shared, isOutage) {
		return shared
	}
	route.Outage = f.outageEffect(route)
	if route.State != Off && route.State != Observing {
		return shared
	}
	// The route does not need the store, but this is no time to enforce it.
	route.Reason = route.Outage
	route.NextStep = ""
	route.ReadyToEnforce = false
	return slices.DeleteFunc(slices.Clone(shared), isOutage)
}

func (f *Facts) outageEffect(route *Route) string {
	switch {
	case route.Type == TypeQueue:
		return "Messages wait at the broker until the store is back."
	case route.Type == TypeJobs:
		return "Workers cannot claim jobs until the store is back."
	case route.State == Off:
		return "The mode is off, so deliveries and their duplicates reach the app, even without the store."
	case route.State == Observing:
		return "The mode is observe, so deliveries and their duplicates reach the app, even without the store."
	}
	i := slices.IndexFunc(f.Config.Routes, func(r *config.Route) bool { return r.Name == route.Name })
	if i < 0 {
		return "" // the route's settings are invalid, which is a problem of its own
	}
	switch r := f.Config.Routes[i]; {
	case r.Handling == config.HandleTurns:
		return "Requests reach the app without taking turns until the store is back."
	case r.OnStoreOutage == config.FallbackForward:
		return "Deliveries are forwarded without a claim until the store is back, so duplicates reach the app."
	case r.NeverRetries:
		return "Deliveries are rejected with a 503 until the store is back. The provider does not retry, so redeliver them then."
	}
	return "Deliveries are rejected with a 503 until the store is back, so that the provider retries them."
}
