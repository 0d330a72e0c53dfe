package telemetry

import (
	"context"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"

	"oncegate/lock"
)

// An OrderResult says what a route's settings about order made of a delivery, where that was
// not just to run it in its turn.
type OrderResult string

// What an OrderResult can be.
const (
	OrderUnnamed        OrderResult = "unnamed"          // no rule names an object
	OrderTooMany        OrderResult = "too_many_objects" // it has turns on the first ones only
	OrderUnstamped      OrderResult = "unstamped"        // how new it is can't be read
	OrderOlderForwarded OrderResult = "older_forwarded"
	OrderOlderHeld      OrderResult = "older_held"
	OrderOlderDiscarded OrderResult = "older_discarded"
	OrderMerged         OrderResult = "merged" // a later notification was sent for it
)

// Ordered counts a delivery on a configured route.
func (t *Telemetry) Ordered(route string, result OrderResult) {
	t.ordered.Add(context.Background(), 1, orderLabels(route, result))
}

// SetOrder makes the counters of routes that name objects, and of kinds of object, appear as
// zero.
func (t *Telemetry) SetOrder(routes, kinds []string) {
	ctx := context.Background()
	for _, route := range routes {
		for _, result := range []OrderResult{OrderUnnamed, OrderTooMany, OrderUnstamped, OrderOlderForwarded, OrderOlderHeld, OrderOlderDiscarded, OrderMerged} {
			t.ordered.Add(ctx, 0, orderLabels(route, result))
		}
	}
	for _, kind := range kinds {
		for _, result := range []lock.TurnResult{lock.TurnTaken, lock.TurnWaited, lock.TurnOvertook, lock.TurnRefused, lock.TurnPostponed, lock.TurnLost} {
			t.turns.Add(ctx, 0, turnLabels(kind, "delivery", result))
		}
	}
}

// turn counts one. Its kind of object is one that a configuration has named.
func (t *Telemetry) turn(ctx context.Context, holder string, e lock.Event) {
	labels := turnLabels(e.Scope, holder, e.TurnResult)
	t.turns.Add(ctx, 1, labels)
	if e.TurnResult == lock.TurnWaited {
		t.turnWaits.Record(ctx, e.Took.Seconds(), labels)
	}
}

func orderLabels(route string, result OrderResult) metric.MeasurementOption {
	return metric.WithAttributes(attribute.String("route", route), attribute.String("result", string(result)))
}

func turnLabels(kind, holder string, result lock.TurnResult) metric.MeasurementOption {
	return metric.WithAttributes(attribute.String("object", kind), attribute.String("holder", holder), attribute.String("result", string(result)))
}
