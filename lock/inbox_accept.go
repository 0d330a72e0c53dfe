package lock

import (
	"context"
	"errors"
	"time"
)

// AcceptOptions say on what terms a delivery is taken into the inbox.
type AcceptOptions struct {
	// Delay is how long after now its events are due.
	Delay time.Duration
	// Object puts a delivery of one event behind those that were accepted for the same object
	// before, in whatever scope. Visible ASCII. Empty: it waits for no other.
	Object string
	// Full says that there is no room: only what is stored already is accepted.
	Full bool
	// Dead, if not empty, is the reason why its events are given up from the start.
	Dead string
}

// ErrFull says that the inbox has no room for an event, or its object's queue has none.
var ErrFull = errors.New("the inbox is full")

// Accept stores a delivery's events with its request, for workers to deliver. The sender may
// be acknowledged on two verdicts: Replay, where all of them are done (without an Answer), and
// Accepted. An attempt that runs for a sender is waited for, as Begin does.
//
// An accept is never undone: after Unavailable it may stand, and the sender's next try finds
// that. Err may wrap ErrFull or ErrTooLarge then, and Record is set if no event was found to be new.
func (g *Gate) Accept(ctx context.Context, req *Request, o AcceptOptions) Decision {
	if !req.keeps() {
		return unavailable(ErrTooLarge)
	}
	if req.Guard.Text != "" {
		var err error
		if req, err = g.throughGuard(req); errors.Is(err, errHeld) {
			return Decision{Verdict: Held, RetryAfter: heldRetry}
		} else if err != nil {
			return unavailable(err)
		}
	}
	until := time.Now().Add(req.Wait)
	for {
		d := g.acceptOnce(req, &o)
		if d.Verdict != Busy || time.Until(until) < mostPoll {
			return d
		}
		select {
		case <-time.After(mostPoll):
		case <-ctx.Done():
			return d
		case <-g.closing:
			return d
		}
	}
}

// acceptOnce lets one of a storm of duplicates ask the store for all.
func (g *Gate) acceptOnce(req *Request, o *AcceptOptions) Decision {
	if d, ok := g.remembered(req); ok && d.Verdict != Unavailable {
		return d
	}
	id, first := setID(req.Items), false
	shared, _, _ := g.accepts.Do(string(id[:])+string(req.Payload[:]), func() (any, error) {
		first = true
		n := len(req.Items)
		a := &acceptance{req: req, options: o, request: Seal(req.Request()), stand: make([]Record, n), durable: make([]bool, n)}
		d, err := g.accept(g.deadline(), a)
		if err != nil {
			d = unavailable(err)
			if a.nothingNew() {
				d.Record = a.stand[0]
			}
		}
		return &d, nil
	})
	d := *shared.(*Decision)
	if !first {
		d.Stored = 0
	}
	return d
}

// An acceptance is one delivery on its way into the inbox.
type acceptance struct {
	req     *Request
	options *AcceptOptions
	request []byte   // sealed
	stand   []Record // by item; absent until the store says otherwise
	durable []bool   // by item: the store has said of what stands that it is applied
	stored  int
}

func (g *Gate) accept(ctx context.Context, a *acceptance) (d Decision, err error) {
	o := a.options
	if o.Object != "" {
		unlock, err := g.queues.lock(ctx, o.Object)
		if err != nil {
			return d, err
		}
		defer unlock()
	}
	q, err := a.read(ctx, g)
	if err != nil {
		return d, err
	}
	for range maxRounds {
		batch, of := a.changes(g.grace)
		if len(batch) == 0 {
			concluded := a.conclude()
			batch, of = a.confirmations()
			if concluded.Verdict != Accepted || len(batch) == 0 {
				return concluded, nil
			}
		} else if o.Full {
			return d, ErrFull
		}
		// Dead after this: the queue lists an event that never comes, which is struck.
		if next := &batch[0].Next; q != nil && next.Group == o.Object {
			if err := g.enqueue(ctx, q, next); err != nil {
				return d, err
			}
		}
		// Dead after this: the event is delivered, and its sender, who has no answer, comes
		// again and finds it stored.
		results, err := g.apply(ctx, batch)
		if err != nil {
			return d, err
		}
		for i, at := range of {
			a.stand[at], a.durable[at] = results[i].Standing, results[i].Applied(batch[i])
			if a.durable[at] && batch[i].Seen {
				a.stored++
			}
		}
	}
	return Decision{Verdict: Busy, RetryAfter: time.Second}, nil
}

// read looks before the first write where that must not be tried blindly, and returns the
// object's queue, if there is an object.
func (a *acceptance) read(ctx context.Context, g *Gate) (*queue, error) {
	object := a.options.Object
	if object == "" && !a.options.Full {
		return nil, nil
	}
	var keys []Key
	for _, item := range a.req.Items {
		keys = append(keys, item.Key)
	}
	if object != "" {
		keys = append(keys, KeyOf(keys[0].Namespace, QueueScope, object))
	}
	records, err := g.read(ctx, keys)
	copy(a.stand, records)
	if err != nil || object == "" {
		return nil, err
	}
	q := &queue{namespace: keys[0].Namespace, object: object}
	return q, q.decode(&records[len(a.stand)])
}

// changes returns what is still to be written, and for which items.
func (a *acceptance) changes(grace time.Duration) (batch []Change, of []int) {
	for i := range a.stand {
		switch r := &a.stand[i]; {
		case r.Newer(), r.Role != RoleEvent, r.State == StateDone, isStored(r), a.req.mismatch(r):
		case r.State != StateRunning:
			batch, of = append(batch, Change{Expect: r.Version, Next: a.accepted(r, &a.req.Items[i]), Seen: true}), append(of, i)
		case r.Lease <= 0:
			batch, of = append(batch, Change{Expect: r.Version, Next: lapsed(r, grace)}), append(of, i)
		}
	}
	return batch, of
}

// confirmations returns changes that change nothing, for the items that were found stored. What
// an accept that timed out has left can be read, though no standby has it.
func (a *acceptance) confirmations() (batch []Change, of []int) {
	for i := range a.stand {
		if r := &a.stand[i]; !a.durable[i] && !r.Newer() && isStored(r) {
			batch, of = append(batch, Change{Expect: NewVersion(), Next: Record{Key: a.req.Items[i].Key, Version: r.Version}}), append(of, i)
		}
	}
	return batch, of
}

// nothingNew reports whether each event was found stored, or may have had its effect. Forwarded
// without a claim it would run twice; but a batch with a new one must not be lost for that.
func (a *acceptance) nothingNew() bool {
	for i := range a.stand {
		switch a.stand[i].State {
		case StateNone, StateReleased, StateTombstone:
			return false
		}
	}
	return true
}

// isStored reports whether r is acknowledged, with a request that can be read.
func isStored(r *Record) bool {
	request, err := Unseal(r.Request)
	return r.Acknowledged() && request != nil && err == nil
}

// accepted returns the record that takes the place of r, which may be absent.
func (a *acceptance) accepted(r *Record, item *Item) Record {
	next := *r
	next.Key, next.Text, next.Version = item.Key, item.Text, NewVersion()
	// A holder whose lease has lapsed is fenced, or its next write would erase all this.
	next.Token = NewToken()
	next.Request, next.Payload, next.Tags = a.request, a.req.payload(item), a.req.Tags
	next.Deliveries++
	next.Reschedule()
	next.Mark |= MarkInbox
	next.Group, next.ReadyAt = a.options.Object, r.FirstSeen+a.options.Delay
	next.Due = next.delayLeft()
	if r.State != StateUnknown {
		next.State, next.Reason = StateAccepted, ReasonStored
		if a.options.Dead != "" {
			next.State, next.Reason = StateDead, a.options.Dead
		}
	} else if a.req.Policy.holds(r) {
		next.Due = Never
	}
	return next
}

// conclude says what the records, which need no more writes, mean together.
func (a *acceptance) conclude() Decision {
	d := Decision{Verdict: Replay, Record: a.stand[0], Stored: a.stored}
	for i := range a.stand {
		r := &a.stand[i]
		d.Differs = d.Differs || a.req.itemDiffers(&a.req.Items[i], r)
		switch {
		case r.Newer(), r.Role != RoleEvent:
			return Decision{Verdict: Held, Record: *r, RetryAfter: heldRetry}
		case a.req.mismatch(r):
			return Decision{Verdict: Mismatch, Record: *r, Differs: true}
		case isStored(r):
			d.Verdict = Accepted
		case r.State != StateDone:
			return Decision{Verdict: Busy, Record: *r, RetryAfter: r.Lease}
		}
	}
	return d
}
