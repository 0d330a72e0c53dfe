package proxy

import (
	"context"
	"errors"

	"oncegate/config"
	"oncegate/delivery"
	"oncegate/keyextract"
	"oncegate/engine/problem"
	"oncegate/telemetry/outcome"
	"oncegate/transport/routing"
	"oncegate/verify"
	"oncegate/verify/explain"
)

// A DryRun is what a route would make of a delivery, as far as that can be
// told without store and app.
type DryRun struct {
	// Passes: the request is none of the route's deliveries, and passes through.
	Passes bool
	// Trace is what verification saw; nil where the route verifies nothing, or
	// the delivery is a handshake that comes without a signature.
	Trace *explain.Trace
	// Unjudged: whether it is genuine only others can tell, who were not asked. All
	// else is told as if it were.
	Unjudged bool
	// Handshake names the handshake that it is; empty: none.
	Handshake string
	// Found are the parts of the route's rules, of a batch those of its first
	// MaxExplained items, and Values what they make; also where the signature does
	// not hold.
	Found  keyextract.Explanation
	Values keyextract.Values
	// Err is why it is not claimed; nil where it would be, and for a handshake.
	Err error
	// Result is the answer's word and Status its status. Without a word it is for
	// the store to say: fresh, replay and so on. Status 0 is the app's own.
	Result outcome.Result
	Status int
}

// MaxExplained bounds the items of a batch of which a DryRun tells.
const MaxExplained = 20

// Explain judges a delivery, and says what there was to see. It asks others for what
// the route's Verifier asks them for.
func Explain(ctx context.Context, r *config.Route, d *delivery.Delivery) (run DryRun) {
	run.Passes = r.Mode == config.ModeOff || !delivers(r, headOfWhole(d))
	if run.Passes {
		return run
	}
	j := judge(ctx, r, d, tracer{r.Verifier, &run})
	run.Handshake, run.Values, run.Err = j.handshake, j.values, j.err
	run.complete(ctx, r, d, &j)
	switch {
	case r.Mode == config.ModeObserve:
		run.Result = outcome.Observed
	case run.Err != nil:
		row := problem.Of(run.Err)
		run.Result, run.Status = row.Word, row.StatusOn(r)
		if j.voucher != byNobody && row.ForwardsOn(r) {
			run.Result, run.Status = outcome.Unclaimed, 0
		}
	case run.Handshake != "":
		run.Result = outcome.Handshake
	case r.Inbox.On:
		run.Result, run.Status = outcome.Accepted, r.Inbox.Accept.Status
	}
	return run
}

// A tracer verifies a delivery, and notes in a DryRun what it saw the first time.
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
		t.run.Unjudged = true
		return nil
	}
	return trace.Err
}

// complete adds what a judgement that ended early has not come to.
func (run *DryRun) complete(ctx context.Context, r *config.Route, d *delivery.Delivery, j *judgement) {
	if run.Trace == nil && r.Verifier != nil && j.voucher != byShape {
		_ = tracer{r.Verifier, run}.Verify(ctx, d) // what it finds stands in the trace
	}
	if run.Handshake == "" && j.voucher == byNobody {
		// There is room for whatever was pasted.
		run.Handshake, _ = handshake(r, d, j.doc, false)
	}
	if r.Rules == nil || run.Handshake != "" {
		return
	}
	run.Found = r.Rules.Explain(j.doc, MaxExplained)
	if j.voucher == byNobody {
		run.Values, _ = r.Rules.Extract(j.doc) // for what there is of them; why not stands in Found
	}
}

// RouteOf returns the route that a request is on; nil: on none.
func RouteOf(c *config.Config, r routing.Request) *config.Route {
	var table routing.Table[*config.Route]
	for _, route := range c.Routes {
		table.Add(patternOf(c, route), route)
	}
	route, _ := table.Find(r)
	return route
}
