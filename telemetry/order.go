package telemetry

import (
	"context"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"

	"oncegate/lock"
)

// An OrderResult is a special case that occurred while applying a route's ordering rules.
type OrderResult string

// Values of OrderResult.
const (
	OrderUnnamed        OrderResult = "unnamed"          // no rule matched an object
	OrderTooMany        OrderResult = "too_many_objects" // only the first objects were locked
	OrderUnstamped      OrderResult = "unstamped"        // the event's timestamp or version could not be read
	OrderOlderForwarded OrderResult = "older_forwarded"
	OrderOlderHeld      OrderResult = "older_held"
	OrderOlderDiscarded OrderResult = "older_discarded"
	OrderMerged         OrderResult = "merged" // a later notification was sent instead
)

// Ordered counts a delivery that was a special case for the route's ordering rules, such as
// an outdated event. route becomes a metric label, so it must come from the configuration.
func (t *Telemetry) Ordered(route string, result OrderResult) {
	t.ordered.Add(context.Background(), 1, orderLabels(route, result))
}

// SetOrder initializes the ordering counters of the given routes and object kinds to zero.
func (t *Telemetry) SetOrder(routes, kinds []string) {
	ctx := context.Background()
	for _, route := range routes {
		for _, result := range []OrderResult{OrderUnnamed, OrderTooMany, OrderUnstamped, OrderOlderForwarded, OrderOlderHeld, OrderOlderDiscarded, OrderMerged} {
			t.ordered.Add(ctx, 0, orderLabels(route, result))
		}
	}
	for _, kind := range kinds {
		for _, result := range []lock.ObjectLockResult{lock.ObjectLockTaken, lock.ObjectLockWaited, lock.ObjectLockBypassed, lock.ObjectLockRejected, lock.ObjectLockPostponed, lock.ObjectLockLost} {
			t.objectLocks.Add(ctx, 0, objectLockLabels(kind, "delivery", result))
		}
	}
}

// countObjectLock counts a request for an object lock. e.Scope is the kind of object, such
// as "customer". It comes from the configuration, so it cannot create unlimited label
// values.
func (t *Telemetry) countObjectLock(ctx context.Context, holder string, e lock.Event) {
	labels := objectLockLabels(e.Scope, holder, e.ObjectLockResult)
	t.objectLocks.Add(ctx, 1, labels)
	if e.ObjectLockResult == lock.ObjectLockWaited {
		t.objectLockWaits.Record(ctx, e.Took.Seconds(), labels)
	}
}

func orderLabels(route string, result OrderResult) metric.MeasurementOption {
	return metric.WithAttributes(attribute.String("route", route), attribute.String("result", string(result)))
}

func objectLockLabels(kind, holder string, result lock.ObjectLockResult) metric.MeasurementOption {
	return metric.WithAttributes(attribute.String("object", kind), attribute.String("holder", holder), attribute.String("result", string(result)))
}
