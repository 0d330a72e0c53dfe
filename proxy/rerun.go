package proxy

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

// Rerun takes a kept request the request flow, from the claim on: it was
// verified when it came. It is signed anew, where the scheme wants that and the
// key is held. The outcome says what its sender would have been answered.
func (h *Handler) Rerun(ctx context.Context, scope string, kept []byte) (outcome.Outcome, error) {
	t := h.table.Load()
	d, r, err := t.kept(scope, kept)
	if err != nil {
		return outcome.Outcome{}, err
	}
	if err := storedrequest.SignAnew(r.Verifier, d); err != nil {
		return outcome.Outcome{}, err
	}
	h.deliveries.Add(1)
	defer h.deliveries.Done()
	s := new(inflight.Slot)
	if !h.limiter.Admit(s, int64(len(d.Body))) {
		return outcome.Outcome{}, inflight.ErrOverload
	}
	defer s.Leave()
	d.Grow = s.Grow
	j := judgement{voucher: bySignature, doc: keyextract.Parse(d)}
	if j.values, err = r.Rules.Extract(j.doc); err != nil {
		return outcome.Outcome{}, fmt.Errorf("%w: %w", storedrequest.ErrUnsendable, err)
	}
	if j.order, err = r.Ordering.Read(j.doc); err != nil {
		return outcome.Outcome{}, fmt.Errorf("%w: %w", storedrequest.ErrUnsendable, err)
	}
	out := outcome.Outcome{Route: r.Name, Provider: r.Provider, Scope: r.Scope, At: d.Arrived, Detail: "rerun by an operator"}
	f := &forwarding{h: h, route: r, delivery: d, judgement: j, slot: s, out: &out}
	discard(f.claim(ctx), r, d, &out)
	h.tel.Record(context.WithoutCancel(ctx), &out)
	return out, nil
}

// CanRerun returns the events that a kept request carries, or says why it could not be
// sent as the one with this key.
func (h *Handler) CanRerun(key lock.Key, kept []byte) ([]lock.Key, error) {
	d, r, err := h.table.Load().kept(key.Scope, kept)
	if err != nil {
		return nil, err
	}
	return r.canRerun(key, d)
}

// canRerun looks for what was taken away of the request when its claim was done,
// and for what the route has come to read otherwise since.
func (r *route) canRerun(key lock.Key, d *delivery.Delivery) ([]lock.Key, error) {
	if err := storedrequest.SignAnew(r.Verifier, d); err != nil {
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
	if values.Guard != "" { // which may have made it another event's
		return []lock.Key{key}, nil
	}
	var events []lock.Key
	for _, text := range values.Keys {
		events = append(events, lock.KeyOf(r.namespace, r.Scope, text))
	}
	if !slices.Contains(events, key) {
		return nil, fmt.Errorf("%w: by the route's key rule, as it is now, it is another event", storedrequest.ErrUnsendable)
	}
	return events, nil
}

// kept finds a kept request's route, as routes stand now.
func (t *table) kept(scope string, kept []byte) (*delivery.Delivery, *route, error) {
	d, err := storedrequest.Parse(kept)
	if err != nil {
		return nil, nil, err
	}
	if r := t.queueOf(scope, d); r != nil {
		return d, r, nil
	}
	r, ok := t.routes.Find(routing.Request{Method: d.Method, Target: d.Target, Header: d.Header})
	if !ok || r.Scope != scope || r.Mode != config.ModeEnforce {
		return nil, nil, fmt.Errorf("%w: its path is no enforced route of scope %s any more", storedrequest.ErrUnsendable, scope)
	}
	return d, r, nil
}
