package engine

import (
	"context"
	"fmt"
	"slices"

	"oncegate/config"
	"oncegate/delivery"
	"oncegate/engine/storedrequest"
	"oncegate/keyextract"
	"oncegate/lock"
	"oncegate/telemetry/outcome"
	"oncegate/transport/inflight"
	"oncegate/transport/routing"
)

// Rerun delivers a stored request again for an operator, and returns the recorded outcome.
// The request was verified when it first arrived. It is signed again if the signature
// scheme requires that and the secret is available.
func (e *Engine) Rerun(ctx context.Context, scope string, stored []byte) (outcome.Outcome, error) {
	d, r, err := e.Table().parseForRerun(scope, stored)
	if err != nil {
		return outcome.Outcome{}, err
	}
	e.reruns.Add(1)
	defer e.reruns.Done()
	slot := new(inflight.Slot)
	if !e.limiter.Admit(slot, int64(len(d.Body))) {
		return outcome.Outcome{}, inflight.ErrOverload
	}
	defer slot.Leave()
	d.Grow = slot.Grow

	report := r.NewReport(d.Arrived)
	report.Detail = "rerun by an operator"
	req := &Request{Route: r, Delivery: d, Authorized: true, Document: keyextract.Parse(d), Claim: Direct{}, Slot: slot, Report: &report}
	req.Values, err = r.Rules.Extract(req.Document)
	if err == nil {
		req.Order, err = r.Ordering.Read(req.Document)
	}
	if err != nil {
		return outcome.Outcome{}, fmt.Errorf("%w: %w", storedrequest.ErrUnsendable, err)
	}
	req.Finish(e.Deliver(ctx, req))
	e.tel.Record(context.WithoutCancel(ctx), &report)
	return report, nil
}

// CanRerun checks that a stored request can be rerun as the event with the given key, and
// returns the keys of all events in it. A request cannot be rerun if something essential
// was redacted from it, or if the route's key rule has changed.
func (e *Engine) CanRerun(key lock.Key, stored []byte) ([]lock.Key, error) {
	d, r, err := e.Table().parseForRerun(key.Scope, stored)
	if err != nil {
		return nil, err
	}
	if r.Verifier != nil {
		if err := r.Verifier.Plausible(d.Header); err != nil {
			return nil, fmt.Errorf("%w: %w; what is a credential, or named by redact, is not kept of a done event's", storedrequest.ErrUnsendable, err)
		}
		if !r.Verifier.Bears(d) {
			return nil, fmt.Errorf("%w: the token that it is verified by is not kept of a done event's", storedrequest.ErrUnsendable)
		}
	}
	values, err := r.Rules.Extract(keyextract.Parse(d))
	if err != nil {
		return nil, fmt.Errorf("%w: %w; what is a credential, or named by redact, is not kept of a done event's", storedrequest.ErrUnsendable, err)
	}
	if values.Guard != "" { // the guard may have matched another event's key
		return []lock.Key{key}, nil
	}
	var events []lock.Key
	for _, text := range values.Keys {
		events = append(events, r.ClaimKey(text))
	}
	if !slices.Contains(events, key) {
		return nil, fmt.Errorf("%w: by the route's key rule, as it is now, it is another event", storedrequest.ErrUnsendable)
	}
	return events, nil
}

// parseForRerun parses a stored request, finds its current route and signs it again.
func (t *Table) parseForRerun(scope string, stored []byte) (*delivery.Delivery, *Route, error) {
	d, err := storedrequest.Parse(stored)
	if err != nil {
		return nil, nil, err
	}
	r := t.AddressMessage(scope, d)
	if r == nil {
		var ok bool
		r, ok = t.Routes.Find(routing.Request{Method: d.Method, Target: d.Target, Header: d.Header})
		if !ok || r.Scope != scope || r.Mode != config.ModeEnforce {
			return nil, nil, fmt.Errorf("%w: its path is no enforced route of scope %s any more", storedrequest.ErrUnsendable, scope)
		}
	}
	return d, r, storedrequest.SignAgain(r.Verifier, d)
}
