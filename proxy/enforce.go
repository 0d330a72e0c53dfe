package proxy

import (
	"context"
	"errors"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"oncegate/config"
	"oncegate/engine"
	"oncegate/engine/problem"
	"oncegate/telemetry/outcome"
	"oncegate/transport/forward"
	"oncegate/transport/httpserver"
	"oncegate/transport/inflight"
)

// An exchange is one delivery over HTTP, from its request to its response.
type exchange struct {
	h       *Handler
	w       *httpserver.DeadlineWriter
	req     *http.Request
	table   *table
	route   *engine.Route
	arrived time.Time
	remote  netip.Addr // the client's address, after trusted proxies

	// candidates are the routes that the delivery may belong to. Until its signature has been
	// checked, route is merely one of them.
	candidates []*engine.Route

	request    engine.Request // filled in step by step
	inspection inspection
	observed   observation // zero unless the delivery was forwarded in observe mode
	report     outcome.Outcome

	slot            inflight.Slot
	bodyBytes       int64 // what slot held after the body was read
	unauthenticated bool  // counted among the unauthenticated clients

	linger    bool // the response was sent while the body was still arriving
	truncated bool // the response was only partly written
}

// serveDelivery returns when the delivery is finished, even if the sender left earlier.
func (h *Handler) serveDelivery(w http.ResponseWriter, req *http.Request, t *table, r *engine.Route) {
	x := &exchange{h: h, w: httpserver.NewDeadlineWriter(w, h.responseTimeout), req: req, table: t, arrived: time.Now()}
	x.remote = httpserver.ClientAddr(t.Config.TrustedProxies, req.RemoteAddr, req.Header)
	x.request = engine.Request{Slot: &x.slot, Report: &x.report}
	x.candidates = candidatesFor(r.Endpoints, metaOf(req))
	x.setRoute(mostLenient(x.candidates, metaOf(req)))
	x.serve()
	if x.linger {
		httpserver.Linger(w, req.Body)
	}
	if x.truncated {
		panic(http.ErrAbortHandler) // tells the server to abort the response
	}
}

// serve handles the delivery according to the route's mode, and records the outcome.
func (x *exchange) serve() {
	x.h.deliveries.Add(1)
	defer x.h.deliveries.Done()
	ctx, span := x.h.tel.StartServer(x.req.Context(), x.req, x.route.Name)
	x.startReport()
	defer func() {
		x.endReport(ctx)
		tel := x.h.tel
		x.afterComparison(func(report *outcome.Outcome) {
			tel.Record(ctx, report)
			span.End(report.Status, report.Error)
		})
	}()

	if x.route.Handling == config.HandleTurns {
		x.takeTurn(ctx)
		return
	}
	if !slices.ContainsFunc(x.route.Endpoints, enforced) {
		x.observe(ctx)
		return
	}
	evictable, release := x.trackCapacity(ctx)
	defer release()
	defer x.releaseCapacity()
	x.enforce(evictable)
}

// enforce handles a delivery on a route in enforce mode, from the first checks to the
// response.
func (x *exchange) enforce(ctx context.Context) {
	if err := x.admit(); err != nil {
		x.reject(err)
		return
	}
	if err := x.read(); err != nil {
		x.reject(err)
		return
	}
	if err := x.verify(ctx); err != nil {
		x.reject(err)
		return
	}
	x.extractKey(ctx)
	if !enforced(x.route) {
		x.observeVerified(ctx)
		return
	}
	result := x.deliver(ctx)
	if deniedQuota(result.Err) {
		x.forwardOverQuota(ctx, result.Err)
		return
	}
	x.respond(result)
}

// admit runs the checks that do not need the body, and returns an error if the request must
// be rejected.
func (x *exchange) admit() error {
	if x.route.Verifier == nil && !x.countUnauthenticated() {
		return inflight.ErrOverload
	}
	return checkMeta(x.route.Route, metaOf(x.req))
}

// verify returns an error unless the delivery may reach the app.
func (x *exchange) verify(ctx context.Context) error {
	route, in := chooseEndpoint(ctx, x.candidates, x.request.Delivery)
	x.setRoute(route)
	x.inspection = in
	if x.inspection.auth == authNone {
		return x.unlessEvicted(x.inspection.err)
	}
	x.request.Authorized = true
	x.report.Verified = x.inspection.auth == authSignature
	x.forgetParsed()
	return nil
}

// extractKey finds out which events the delivery carries. It leaves any error in the
// inspection, because the route may still forward the delivery without a claim.
func (x *exchange) extractKey(ctx context.Context) {
	x.inspection.err = x.reserve()
	x.inspection = identify(ctx, x.route.Route, x.request.Delivery, x.route.Verifier, x.inspection)
	x.releaseDocument()
	x.request.Values = x.inspection.values
	x.request.Order = x.inspection.order
	x.request.Document = x.inspection.doc
}

// deliver hands the delivery to the engine.
func (x *exchange) deliver(ctx context.Context) engine.Result {
	if err := x.screenUnsigned(); err != nil {
		return engine.Reject(err)
	}
	switch {
	case x.inspection.err != nil:
		return x.fallBack(ctx, engine.Reject(x.inspection.err))
	case x.inspection.handshake != "":
		return x.deliverHandshake(ctx)
	}
	return x.deliverEvents(ctx)
}

// screenUnsigned rejects a delivery without a valid signature if the app might pass it to
// another route's handler.
func (x *exchange) screenUnsigned() error {
	if x.inspection.auth != authSignature && x.table.selectsOtherRoute(x.route, x.req, x.request.Delivery.Body) {
		return problem.ErrTarget
	}
	return nil
}

var errAppStarting = &forward.Error{Kind: forward.Unreached, Err: errors.New("the app is still starting")}

func (x *exchange) deliverEvents(ctx context.Context) engine.Result {
	if err := x.h.engine.TakeQuota(&x.request); deniedQuota(err) {
		return engine.Result{Err: err}
	} else if err != nil {
		return x.fallBack(ctx, engine.Reject(problem.GateError(err)))
	}
	var claim engine.Claimer = engine.Direct{}
	switch {
	case x.route.Handling == config.HandleInbox:
		claim = engine.ViaInbox{}
	case x.h.appStarting(ctx, x.route.Upstream):
		return engine.Reject(errAppStarting)
	}
	return x.fallBack(ctx, x.callEngine(ctx, claim))
}

func (x *exchange) deliverHandshake(ctx context.Context) engine.Result {
	if x.inspection.auth == authHandshake && !x.countUnauthenticated() {
		return engine.Reject(inflight.ErrOverload)
	}
	return x.callEngine(ctx, engine.Unclaimed{Outcome: outcome.Handshake})
}

// fallBack forwards a rejected delivery without a claim, if the route's policy asks for
// that and the delivery has capacity. Otherwise it returns result unchanged.
func (x *exchange) fallBack(ctx context.Context, result engine.Result) engine.Result {
	if result.Err == nil || result.Final || !x.slot.Admitted() {
		return result
	}
	if row := problem.Of(result.Err); !row.ForwardsOn(x.route.Route) {
		return result
	}
	x.report.Detail = result.Err.Error()
	return x.callEngine(ctx, engine.Unclaimed{Outcome: outcome.Unclaimed})
}

func (x *exchange) callEngine(ctx context.Context, claim engine.Claimer) engine.Result {
	x.request.Claim = claim
	return x.h.engine.Deliver(ctx, &x.request)
}
