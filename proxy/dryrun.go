package proxy

import (
	"context"
	"errors"

	"oncegate/config"
	"oncegate/delivery"
	"oncegate/engine"
	"oncegate/engine/problem"
	"oncegate/keyextract"
	"oncegate/telemetry/outcome"
	"oncegate/transport/routing"
	"oncegate/verify"
	"oncegate/verify/explain"
)

// A DryRun describes what a route would do with a delivery, as far as that can be known
// without the store and the app.
type DryRun struct {
	// Passes is true if the request is not a delivery and would pass through.
	Passes bool
	// Trace describes the verification. It is nil if the route verifies nothing, or if the
	// delivery is an unsigned handshake.
	Trace *explain.Trace
	// VerifySkipped is true if verification needs a remote service that was not contacted. The
	// other fields then assume that the delivery is genuine.
	VerifySkipped bool
	// Handshake is the handshake's name, if the delivery is one.
	Handshake string
	// Found is what the route's selectors found, for at most MaxExplained items of a batch.
	// Values are the resulting keys and tags. Both are set even if the signature is invalid.
	Found  keyextract.Explanation
	Values keyextract.Values
	// Err is the reason why the delivery would not be claimed. It is nil for a handshake.
	Err error
	// Result and Status describe the response. Result is empty if it depends on the store.
	// Status is 0 if it depends on the app.
	Result outcome.Result
	Status int
}

// MaxExplained is the number of items of a batch that a DryRun explains.
const MaxExplained = 20

// Explain inspects a delivery and describes each step. The route's Verifier may fetch keys.
func Explain(ctx context.Context, r *config.Route, d *delivery.Delivery) (run DryRun) {
	run.Passes = r.Handling == config.HandleOff || !isDelivery(r, metaOfDelivery(d))
	if run.Passes {
		return run
	}
	if r.Run == config.RunTurns {
		return run // nothing is checked, and the response depends on the app
	}
	inspected := inspect(ctx, r, d, tracer{r.Verifier, &run})
	run.Handshake = inspected.handshake
	run.Values = inspected.values
	run.Err = inspected.err
	run.complete(ctx, r, d, &inspected)
	switch {
	case r.Handling == config.HandleObserve:
		run.Result = outcome.Observed
	case run.Err != nil:
		row := problem.Of(run.Err)
		run.Result = row.Kind
		run.Status = row.StatusOn(r)
		if inspected.auth != authNone && row.ForwardsOn(r) {
			run.Result = outcome.Unclaimed
			run.Status = 0
		}
	case run.Handshake != "":
		run.Result = outcome.Handshake
	case r.Handling == config.HandleInbox:
		run.Result = outcome.Accepted
		run.Status = r.Inbox.Response.Status
	}
	return run
}

// A tracer verifies a delivery, and saves the trace of its first call in a DryRun.
type tracer struct {
	verifier *verify.Verifier
	run      *DryRun
}

func (t tracer) Verify(ctx context.Context, d *delivery.Delivery) error {
	trace := explain.Verify(ctx, t.verifier, d)
	if t.run.Trace == nil {
		t.run.Trace = &trace
	}
	if errors.Is(trace.Err, verify.ErrOffline) {
		t.run.VerifySkipped = true
		return nil
	}
	return trace.Err
}

// complete fills in the steps that a failed inspection did not reach.
func (run *DryRun) complete(ctx context.Context, r *config.Route, d *delivery.Delivery, inspected *inspection) {
	if run.Trace == nil && r.Verifier != nil && inspected.auth != authHandshake {
		_ = tracer{r.Verifier, run}.Verify(ctx, d) // the trace records the error
	}
	if run.Handshake == "" && inspected.auth == authNone {
		// A dry run has no memory limit, so this cannot fail.
		run.Handshake, _ = matchHandshake(r, d, inspected.doc, false)
	}
	if r.Rules == nil || run.Handshake != "" {
		return
	}
	run.Found = r.Rules.Explain(inspected.doc, MaxExplained)
	if inspected.auth == authNone {
		run.Values, _ = r.Rules.Extract(inspected.doc) // Found explains any error
	}
}

// RoutesOf returns the routes that a delivery's URL matches. If there are several, its
// signature chooses among them.
func RoutesOf(c *config.Config, d *delivery.Delivery) (routes []*config.Route) {
	var table routing.Table[*config.Route]
	for _, route := range c.Routes {
		table.Add(engine.PatternOf(c, route), route)
	}
	found, ok := table.Find(routing.Request{Method: d.Method, Host: d.Host, Target: d.Target, Header: d.Header})
	if !ok {
		return nil
	}
	var endpoints []*engine.Route
	for _, r := range c.Endpoints(found) {
		endpoints = append(endpoints, &engine.Route{Route: r})
	}
	for _, r := range candidatesFor(endpoints, metaOfDelivery(d)) {
		routes = append(routes, r.Route)
	}
	return routes
}
