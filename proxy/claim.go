package proxy

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"time"

	"oncegate/config"
	"oncegate/delivery"
	"oncegate/delivery/formparts"
	"oncegate/delivery/phpvars"
	"oncegate/engine/storedrequest"
	"oncegate/keyextract"
	"oncegate/lock"
	"oncegate/proxy/internal/problem"
	"oncegate/queue/consume"
	"oncegate/telemetry/outcome"
	"oncegate/transport/inflight"
)

// A forwarding takes a delivery, its judgement and its outcome to the claim and to the app. Its
// methods are the steps of that way.
type forwarding struct {
	h     *Handler
	route *route
	slot  *inflight.Slot

	delivery  *delivery.Delivery
	judgement judgement
	out       *outcome.Outcome

	// Without either of these, whoever brought it waits for the app.
	toInbox bool           // its sender is answered once it is stored
	due     *lock.DueEvent // what a worker has taken it from the inbox for

	appSlot consume.Slot // a message's; nil: it needs none
}

// claim asks the Gate and does what it says.
func (f *forwarding) claim(ctx context.Context) response {
	if f.route.RunsLatest() && f.due == nil {
		if res := f.admitNotification(ctx); res != nil {
			return res
		}
	}
	values := f.judgement.values
	ask := f.route.claimRequest(f.delivery, values)
	if v := f.judgement.order; v != nil {
		ask.Turns = v.Turns()
		if f.due == nil { // else the delay was the event's first due time
			ask.Delay = v.Delay
		}
	}
	start := time.Now()
	d := f.begin(ctx, ask)
	noteDecision(f.out, &d, time.Since(start))
	noteMismatch(f.out, f.route.Route, d.Verdict, values.Torn)
	if d.Record.Text != "" && len(values.Keys) == 1 {
		values.Keys[0] = d.Record.Text // a guard may have made it another event's
	}
	f.out.Key, f.out.MoreKeys = values.Keys[0], values.Keys[1:]
	f.out.Payload, f.out.Tags = ask.Payload, values.Tags
	switch d.Verdict {
	case lock.Run:
		return f.attempt(ctx, d.Attempt, ask)
	case lock.Replay:
		return replayOf(&d, f.slot)
	case lock.Accepted:
		return &acknowledgement{d.Answer, d.Stored == 0 || len(ask.Items) == 1 && d.Record.Deliveries > 1}
	}
	return &refusal{err: problem.DecisionError(&d, ask), retryAfter: d.RetryAfter, final: d.Record.Exists()}
}

// replayOf answers from the stored answer, if there is room for it.
func replayOf(d *lock.Decision, s *inflight.Slot) response {
	if size := int64(len(d.Answer.Body)); size > leastAnswer {
		if err := s.Grow(size); err != nil {
			refused := refuse(err)
			refused.final = true // the event is done
			return refused
		}
	}
	if d.Waited {
		return &replay{outcome.Waited, d.Answer}
	}
	return &replay{outcome.Replay, d.Answer}
}

// follow makes of a delivery whose attempt was fenced a duplicate, for what is
// left of its wait. It never becomes another attempt.
func (f *forwarding) follow(ctx context.Context, ask *lock.Request) response {
	again := *ask
	again.Follow = true
	again.Wait = max(0, f.route.Wait-time.Since(f.delivery.Arrived))
	d := f.h.gate.Begin(ctx, &again)
	if d.Verdict == lock.Replay {
		return replayOf(&d, f.slot)
	}
	return &refusal{err: problem.DecisionError(&d, &again), retryAfter: d.RetryAfter, final: true}
}

// guardPrefix keeps the digests of guards apart from those of event keys, whose
// text holds no space.
const guardPrefix = " guard "

// maxKept bounds what the events of one batch keep of its request, all together.
const maxKept = 64 << 20

func tooLargeToKeep(d *delivery.Delivery, events int) bool {
	return events > 1 && events*len(d.Body) > maxKept
}

// policyOf returns what a route says about its claims, as the Gate takes it.
func policyOf(r *config.Route, w lock.Witness) *lock.Policy {
	p := &lock.Policy{
		Lease: r.Lease, AppLimit: r.AppLimit, Retention: r.Retention, Attempts: r.Attempts,
		RefuseMismatch: r.OnMismatch == "refuse", RefuseUndone: r.RefuseUndone,
		KeepRequest: r.Record == "unsettled" || r.Record == "full",
	}
	switch r.OnUnknown {
	case "hold":
		p.OnUnknown = lock.HoldUnknown
	case "witness":
		p.OnUnknown, p.Witness = lock.WitnessUnknown, w
		p.WitnessAnswer = &lock.Answer{Status: r.Witness.Status, Body: []byte(r.Witness.Body)}
	}
	p.KeepDone = storedrequest.KeepDone(r)
	return p
}

// claimRequest makes of a delivery's values what the Gate is asked. The waiting time
// that is left counts from the delivery's arrival.
func (r *route) claimRequest(d *delivery.Delivery, v keyextract.Values) *lock.Request {
	d.Batch = len(v.Keys) > 1
	ask := &lock.Request{
		Policy:  r.policy,
		Payload: r.payload(d),
		Tags:    v.Tags,
		Wait:    max(0, r.Wait-time.Since(d.Arrived)),
		// A claim that becomes unknown takes its request along, so that it can be run
		// again. Each event of a batch would keep all of it.
		Request: func() []byte { return storedrequest.Marshal(d) },
		Unkept:  tooLargeToKeep(d, len(v.Keys)) || r.KeepsNoRequest(),
	}
	for i, key := range v.Keys {
		item := lock.Item{Key: lock.KeyOf(r.namespace, r.Scope, key), Text: key}
		if v.Sums != nil {
			item.Payload = v.Sums[i]
		}
		ask.Items = append(ask.Items, item)
	}
	if v.Guard != "" {
		ask.Guard = lock.Item{Key: lock.KeyOf(r.namespace, r.Scope, guardPrefix+v.Guard), Text: v.Guard}
	}
	return ask
}

// payload is the digest by which a differing payload is told: of the raw bytes. Where the
// route's kind of key covers a client's whole request, it is of method and target too, and not of
// a form's boundary, which is made anew for each try.
func (r *route) payload(d *delivery.Delivery) (sum lock.Digest) {
	if r.DoubleSubmit != nil && !r.KeyHandmade {
		return sum // the key says it all, and a plain digest would let a password be guessed
	}
	if !r.MismatchCoversTarget {
		return sha256.Sum256(d.Body)
	}
	h := sha256.New()
	framed := func(texts ...[]byte) {
		for _, text := range texts {
			h.Write(binary.BigEndian.AppendUint64(nil, uint64(len(text))))
			h.Write(text)
		}
	}
	framed([]byte(d.Method), []byte(d.Target))
	parts := partsOf(d)
	for _, part := range parts {
		framed(part.Head, part.Value)
	}
	if parts == nil {
		h.Write(d.Body)
	}
	h.Sum(sum[:0])
	return sum
}

// partsOf returns those of a multipart form that can be read in one way only; else nil.
func partsOf(d *delivery.Delivery) []formparts.Part {
	types := d.Header["Content-Type"]
	if len(types) != 1 || phpvars.MediaType(types[0]) != "multipart/form-data" {
		return nil
	}
	boundary := formparts.Boundary(types[0])
	if boundary == "" {
		return nil
	}
	parts, _ := formparts.Split(d.Body, boundary) // beside an error there are none
	return parts
}
