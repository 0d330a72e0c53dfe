package proxy

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"time"

	"oncegate/delivery"
	"oncegate/keyextract"
	"oncegate/lock"
	"oncegate/proxy/internal/problem"
	"oncegate/queue/consume"
	"oncegate/telemetry/outcome"
	"oncegate/transport/forward"
	"oncegate/transport/inflight"
	"oncegate/verify/signing"
)

var errNoQueue = errors.New("the queue is no longer configured")

// noSlot ends a message's try whose claim was given back, as if it had not begun.
var noSlot response = new(refusal)

// Consume takes a queue's message the request flow, from its key on: its broker vouches for it.
func (h *Handler) Consume(ctx context.Context, m *consume.Request) consume.Result {
	f, err := h.admitMessage(m)
	if err != nil {
		return consume.Result{Verdict: consume.Unsent, Reason: err.Error()}
	}
	defer f.slot.Leave()
	behind, err := false, f.judgement.err
	if err == nil {
		behind, err = isBehind(h.gate, f.route.namespace, m)
	}
	var res response
	switch {
	case behind:
		return consume.Result{Verdict: consume.Held, Reason: "an earlier message of its object is parked"}
	case err != nil:
		res = refuse(err)
	default:
		f.appSlot = m.Slot
		res = f.claim(ctx)
		if res == noSlot {
			return consume.Result{Verdict: consume.Unsent}
		}
	}
	discard(res, f.route, f.delivery, f.out)
	// A message that waits asks again and again, which is no news and no duplicate.
	if f.out.Result != m.Recorded || f.out.Settle > 0 {
		m.Recorded = f.out.Result
		h.tel.Record(context.WithoutCancel(ctx), f.out)
	}
	return resultOfMessage(f.out, res, f.route.policy.OnUnknown)
}

// admitMessage judges a message, in the room that the inbox's workers have: a backlog takes
// none from senders. The caller leaves the slot.
func (h *Handler) admitMessage(m *consume.Request) (*forwarding, error) {
	t, d := h.table.Load(), new(m.Delivery)
	r := t.queueOf(m.Scope, d)
	if r == nil {
		return nil, errNoQueue
	}
	f := &forwarding{h: h, route: r, delivery: d, slot: new(inflight.Slot)}
	if !h.workers.Admit(f.slot, min(int64(len(d.Body)), r.MaxBody)) {
		return nil, inflight.ErrOverload
	}
	d.Arrived, d.Grow = time.Now(), t.growOf(f.slot)
	f.out = &outcome.Outcome{Route: r.Name, Provider: r.Provider, Scope: r.Scope, At: d.Arrived}
	f.judgement.voucher = byRoute
	switch j := &f.judgement; {
	case m.Fault != nil:
		j.err = fmt.Errorf("%w: %w", problem.ErrIncomplete, m.Fault)
	case int64(len(d.Body)) > r.MaxBody:
		j.err = problem.ErrTooLarge
	default:
		j.values, j.err = r.Rules.Extract(keyextract.Parse(d))
	}
	return f, nil
}

// isBehind reports whether a message has to wait for parked ones.
func isBehind(gate *lock.Gate, namespace string, m *consume.Request) (bool, error) {
	if m.Object == "" || m.NoneParked {
		return false, nil
	}
	behind, err := gate.HasQueued(namespace, objectOf(m))
	if err != nil {
		return false, fmt.Errorf("%w: %w", problem.ErrStore, err)
	}
	return behind, nil
}

// NoneParked is [consume.Handler]'s. A store's error is for each message's own try to report.
func (h *Handler) NoneParked(scope string, objects []string) bool {
	names := make([]string, len(objects))
	for i, object := range objects {
		names[i] = objectOf(&consume.Request{Scope: scope, Object: object})
	}
	for _, r := range h.table.Load().queues {
		if r.Scope == scope {
			parked, err := h.gate.HasQueued(r.namespace, names...)
			return err == nil && !parked
		}
	}
	return false
}

func objectOf(m *consume.Request) string {
	if m.Object == "" {
		return ""
	}
	return m.Scope + ":" + m.Object
}

// resultOfMessage says what a delivery's outcome means to its consumer.
func resultOfMessage(out *outcome.Outcome, res response, onUnknown lock.UnknownPolicy) consume.Result {
	r := consume.Result{Verdict: consume.Unsent, Reason: string(out.Result) + ": " + out.Detail}
	switch out.Result {
	case outcome.Fresh:
		// A sender is answered all the same. But a message can wait, and is the only thing that
		// would bring the event back, should the journal go with its host.
		r.Verdict = consume.Done
		if own, ok := res.(*relay); ok && own.settled != lock.SettleStands {
			r.Verdict = consume.Busy
		}
	case outcome.Replay, outcome.Waited, outcome.Accepted:
		r.Verdict = consume.Duplicate
	case outcome.Busy, outcome.Settling:
		r.Verdict = consume.Busy
	case outcome.Held:
		r.Verdict = consume.Held
	case outcome.Unkeyed, outcome.Malformed, outcome.Mismatch:
		r.Verdict = consume.Refused
	case outcome.Failed, outcome.Unknown:
		r.Verdict = consume.Failed
		if out.State == lock.StateUnknown.String() && onUnknown != lock.RetryUnknown {
			r.Verdict = consume.InDoubt
		}
	}
	switch res := res.(type) {
	case *relay:
		r.Reason, r.RetryAfter = fmt.Sprint("the app answered ", res.status), retryAfterOf(res.header)
		r.Rejected = problem.BlamesContent(res.status)
		if r.Verdict == consume.Failed && problem.BlamesApp(res.status) && out.State == lock.StateReleased.String() {
			r.Verdict = consume.Deferred
		}
	case *refusal:
		if errors.Is(res.err, lock.ErrSealed) { // done, and nobody wants the answer
			r.Verdict = consume.Duplicate
		}
	}
	return r
}

// Park stores a queue's message in the inbox; see [consume.Handler].
func (h *Handler) Park(ctx context.Context, m *consume.Request, refused bool) (stored bool, err error) {
	f, err := h.admitMessage(m)
	if err != nil {
		return false, err
	}
	defer f.slot.Leave()
	if !refused && f.judgement.err != nil {
		return false, f.judgement.err
	}
	values, o := f.judgement.values, lock.AcceptOptions{Object: objectOf(m), Full: h.inbox.Full(m.Scope)}
	if refused {
		values.Keys = []string{refusedKey(f.delivery)}
		o.Object, o.Dead = "", lock.ReasonUnreadable
	}
	ask := f.route.claimRequest(f.delivery, values)
	d := h.gate.Accept(ctx, ask, o)
	h.inbox.Stored(&d)
	switch {
	case d.Verdict == lock.Mismatch && !refused:
		return h.Park(ctx, m, true)
	case d.Verdict != lock.Accepted && d.Verdict != lock.Replay:
		return false, problem.DecisionError(&d, ask)
	case d.Stored > 0:
		f.out.Result, f.out.Key, f.out.Tags, f.out.Payload, f.out.Detail = outcome.Accepted, values.Keys[0], values.Tags, ask.Payload, "parked"
		h.tel.Record(context.WithoutCancel(ctx), f.out)
	}
	return d.Stored > 0, nil
}

const refusedPrefix = "refused-"

// refusedKey is the placeholder under which a message is parked that has no key, or another
// event's. Nothing runs under it, for no duplicate would find it.
func refusedKey(d *delivery.Delivery) string {
	place := cmp.Or(d.Header.Get(delivery.MessageHeader), rand.Text())
	return fmt.Sprintf("%s%x", refusedPrefix, sha256.Sum256(append([]byte(place+"\n"), d.Body...)))
}

// queueOf returns the queue of this scope that a message came by, or else another, and
// addresses the message to its handler. Nil: the scope is no queue's.
func (t *table) queueOf(scope string, d *delivery.Delivery) (found *route) {
	for _, r := range t.queues {
		if r.Scope == scope && (found == nil || r.Name == d.Header.Get(delivery.QueueHeader)) {
			found = r
		}
	}
	if found == nil {
		return nil
	}
	// The Gate may still be reading the header of an earlier try.
	d.Target, d.Host, d.Header = found.Path, found.queue.Host, maps.Clone(d.Header)
	d.Header.Set("Content-Type", found.queue.ContentType)
	if d.Header[delivery.SchemaHeader] != nil {
		d.Header.Set("Content-Type", "application/octet-stream")
	}
	return found
}

// completeMessage adds to the header of a message's attempt what oncegate says itself. That
// comes after the key was read, so that no rule takes an ID of oncegate's for the publisher's.
func (r *route) completeMessage(header http.Header, d *delivery.Delivery) error {
	for name, values := range d.Header {
		if forward.Reserved(name) {
			header[name] = values
		}
	}
	sum := sha256.Sum256([]byte(header.Get(eventLine)))
	id := "msg_" + hex.EncodeToString(sum[:16])
	for _, attribute := range [...][2]string{{"Ce-Specversion", "1.0"}, {"Ce-Id", id}, {"Ce-Source", r.Scope}, {"Ce-Type", "oncegate.message"}} {
		if header[attribute[0]] == nil {
			header[attribute[0]] = []string{attribute[1]}
		}
	}
	if r.queue.Signer == nil {
		return nil
	}
	header.Set("Webhook-Id", id)
	lines, err := signing.Sign(r.queue.Signer, &delivery.Delivery{Method: d.Method, Target: d.Target, Header: header, Body: d.Body}, time.Now())
	maps.Copy(header, lines)
	return err
}
