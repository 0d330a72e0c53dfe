package admin

import (
	"oncegate/config"
	"oncegate/lock"
	"oncegate/lock/inbox"
)

// A LaterDelivery is what happens to a further delivery of an event. It assumes that the delivery
// is genuine, that the store works, and that the inbox is neither full nor draining.
type LaterDelivery string

// The values of Event.LaterDelivery.
const (
	LaterRuns          LaterDelivery = "runs"           // it reaches the app, directly or through the inbox
	LaterWaits         LaterDelivery = "waits"          // it waits for an attempt that is running, or may still be
	LaterReplayed      LaterDelivery = "replayed"       // it receives the stored response
	LaterRejected      LaterDelivery = "rejected"       // it receives an error until an operator decides
	LaterPassesThrough LaterDelivery = "passes_through" // it reaches the app, because the route ignores claims
	LaterInInbox       LaterDelivery = "in_inbox"       // it is acknowledged, and the event keeps waiting in the inbox
	LaterNotExpected   LaterDelivery = "not_expected"   // the event is a broker's dead letter, or no route has its scope
)

// laterDelivery returns what happens to a further delivery of the event r. r may be absent, or a
// record that has not been written yet, but it must have its key.
func (svc *Service) laterDelivery(r *lock.Record) LaterDelivery {
	scope, route := svc.scope(r.Scope), svc.weakestRoute(r.Scope)
	switch {
	case scope.orphaned:
		return LaterNotExpected
	case route != nil && !route.Claims():
		return LaterPassesThrough
	case route != nil && !route.UsesKeys():
		return LaterRuns // a notification is never a duplicate
	}

	// A direct route also hands a delivery to the inbox if the event is already there.
	policy := scope.claimPolicy()
	verdict := policy.Foresee(r)
	if verdict == lock.Accepted || route != nil && route.Handling == config.HandleInbox {
		verdict = inbox.Foresee(policy, r)
	}
	switch {
	case verdict == lock.Replay:
		return LaterReplayed
	case verdict == lock.Accepted:
		return LaterInInbox
	case verdict == lock.Held:
		return LaterRejected
	case r.DeadAtBroker():
		return LaterNotExpected
	case verdict == lock.Run:
		return LaterRuns
	}
	return LaterWaits
}

// weakestRoute returns the route that decides how well a scope is protected, or nil if the scope has
// no route. A route that takes no claims lets the duplicates of all the scope's events through.
func (svc *Service) weakestRoute(scope string) *config.Route {
	routes := svc.routesOf(scope)
	for _, r := range routes {
		if !r.Claims() {
			return r
		}
	}
	if len(routes) == 0 {
		return nil
	}
	return routes[0]
}
