package lock

import (
	"bytes"
	"context"
	"errors"
	"time"
)

// stillWaits looks at what the set waits for, alone: until that changes the others
// are of no interest, and they may be many and large.
func (q *acquisition) stillWaits(ctx context.Context, p *Policy) (bool, error) {
	c := q.awaited
	if c == nil || c.mine {
		return false, nil
	}
	before, sent := c.rec.Version, time.Now()
	records, err := q.g.read(ctx, []Key{c.item.Key})
	if err != nil {
		return false, err
	}
	c.rec, c.at, c.known = records[0], sent, true
	m, _ := c.means(p)
	return c.rec.Version == before && (m == meansWait || m == meansSettling), nil
}

// refresh reads the claims that were asked for before and may have changed. The
// first request of all is no read but a begin, so that a new event costs one
// round trip; unless nothing may begin.
func (q *acquisition) refresh(ctx context.Context, readOnly bool) error {
	var keys []Key
	var of []*claim
	for _, c := range q.claims {
		if !c.mine && (c.stale() || !c.known && (c.requested || readOnly)) {
			keys, of = append(keys, c.item.Key), append(of, c)
		}
	}
	if len(keys) == 0 {
		return nil
	}
	sent := time.Now()
	records, err := q.g.read(ctx, keys)
	if err != nil {
		return err
	}
	for i, c := range of {
		c.rec, c.at, c.known, c.requested = records[i], sent, true, true
	}
	return nil
}

// changes returns what is to be written for the acquisition to go on, and of which
// claims. Nothing is begun after one that is known to be in the way: it would have
// to be given back at once.
func (q *acquisition) changes(req *Request) (batch []Change, of []*claim) {
	free := !req.Follow && !q.closing
	for _, c := range q.claims {
		if c.mine {
			continue
		}
		var next Record
		switch m, _ := c.means(req.Policy); {
		case m == meansLapsed:
			next = lapsed(&c.rec, q.g.grace)
		case m == meansBegin && free:
			next = begun(&c.rec, c.item, req, q.token(req))
		case m == meansReplay:
			continue
		default:
			free = false
			continue
		}
		same := len(next.Request) > 0 && c.rec.Acknowledged() && bytes.Equal(next.Request, c.rec.Request)
		batch = append(batch, Change{Expect: c.rec.Version, Next: next, Seen: next.State == StateRunning, SameRequest: same, Drains: req.Due != nil})
		of = append(of, c)
	}
	return batch, of
}

// token returns the token of the attempt at hand, which it makes if need be.
func (q *acquisition) token(req *Request) Token {
	if q.hold == nil {
		q.hold = newAttempt(q.g, req)
	}
	return q.hold.token
}

// write makes the changes stand, or learns what stands instead. Begins whose
// reply never came have to be undone.
func (q *acquisition) write(ctx context.Context, req *Request, batch []Change, of []*claim) error {
	sent := time.Now()
	// Whoever dies from here on has sent nothing to the app. A begin that stands is
	// found lapsed when its lease is over, and counts as one that may have been sent:
	// the store can't tell the two apart.
	results, err := q.apply(ctx, req, batch)
	if errors.Is(err, ErrTooLarge) && q.g.withoutRequests(req, batch, of) {
		results, err = q.g.apply(ctx, batch)
	}
	if err != nil {
		var undos []*pendingWrite
		for i := range batch {
			of[i].known = false
			if batch[i].Next.State == StateRunning {
				undos = append(undos, undoOf(&batch[i], &of[i].rec, req.Policy))
			}
		}
		// Dead before this is in the journal: the begin, if it arrived, lapses as above.
		// Dead after it: the next process undoes it, by what stands then.
		q.g.pending.add(undos...)
		return err
	}
	for i, r := range results {
		c, stood := of[i], of[i].rec
		c.rec, c.at, c.known, c.requested = r.Standing, sent, true, true
		if !r.Applied(batch[i]) {
			continue
		}
		switch c.rec.State {
		case StateRunning:
			c.mine = true
			c.stood = nil
			if stood.Exists() {
				c.stood = new(stood)
			}
			q.hold.own(c, sent)
		case StateUnknown:
			q.g.observe(Event{Kind: EventLapsed, Scope: c.item.Key.Scope})
			q.g.countGrace(&batch[i].Next)
		}
	}
	return nil
}

// withoutRequests takes the requests off begins that are too large for the store, and
// reports whether there were any. What stood with one keeps that, which fits, unless it asks for
// something else.
func (g *Gate) withoutRequests(req *Request, batch []Change, of []*claim) (any bool) {
	for i := range batch {
		n, stood := &batch[i].Next, of[i].rec.Request
		if n.State != StateRunning || n.Request == nil || bytes.Equal(n.Request, stood) {
			continue
		}
		if req.Policy.RefuseMismatch && req.itemDiffers(&of[i].item, &of[i].rec) {
			stood = nil
		}
		n.Request, any = stood, true
		g.lightened(&n.Key)
	}
	return any
}
