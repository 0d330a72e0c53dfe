package lock

import (
	"context"
	"slices"
	"time"
)

// flush makes the writes, no two on one key. It returns those that have to wait
// for another's attempt to end, and, with the error, those not written when ctx
// was over. Releases of turns go along with the first round trip.
func (g *Gate) flush(ctx context.Context, writes []*pendingWrite, releases ...*release) (left []*pendingWrite, err error) {
	for len(writes) > 0 {
		if writes, left, err = g.resolveUndos(ctx, writes, left); err != nil {
			return append(left, writes...), err
		}
		if len(writes) == 0 {
			return left, nil
		}
		batch := make([]Change, len(writes))
		for i, d := range writes {
			batch[i] = d.due()
		}
		// Dead before the reply: the change may stand or not, and the journal, if it has
		// the write, sends it again. Its version is the same, so that it is found made.
		results, err := g.release(ctx, batch, releases)
		releases = nil
		if err != nil {
			return append(left, writes...), err
		}
		var again, stuck []*pendingWrite
		for i, r := range results {
			switch d := writes[i]; d.next(&r.Standing) {
			case stepAgain:
				again = append(again, d)
			case stepWaits:
				if d.standing.Lease <= 0 && !d.standing.Newer() {
					stuck = append(stuck, d)
				} else {
					left = append(left, d)
				}
			case stepLate:
				g.observe(Event{Kind: EventLate, Scope: d.key.Scope})
			}
		}
		if err := g.lapse(ctx, stuck); err != nil {
			return append(append(left, again...), stuck...), err
		}
		writes = append(again, stuck...)
	}
	return left, nil
}

// lightenLargest lightens the largest of the writes that can be, and reports whether
// there was one.
func (g *Gate) lightenLargest(writes []*pendingWrite) bool {
	var largest *pendingWrite
	for _, d := range writes {
		n := &d.change.Next
		if d.undo == nil && (n.Request != nil || n.AnswerBody != nil) && (largest == nil || d.change.Size() > largest.change.Size()) {
			largest = d
		}
	}
	if largest == nil || !largest.lighten() {
		return false
	}
	g.lightened(&largest.key)
	return true
}

// lightened tells that a claim is written without its request, or its answer's body.
func (g *Gate) lightened(k *Key) { g.observe(Event{Kind: EventLightened, Scope: k.Scope, Key: *k}) }

// lapse writes unknown for the attempts that these writes wait for, whose lease
// is over: nobody else may be looking.
func (g *Gate) lapse(ctx context.Context, stuck []*pendingWrite) error {
	if len(stuck) == 0 {
		return nil
	}
	batch := make([]Change, len(stuck))
	for i, d := range stuck {
		batch[i] = Change{Expect: d.standing.Version, Next: lapsed(&d.standing, g.grace)}
	}
	// Dead here: the attempt that stands in the way is unknown or still running; any
	// process goes on from either.
	results, err := g.apply(ctx, batch)
	if err != nil {
		return err
	}
	for i, r := range results {
		if r.Applied(batch[i]) {
			g.observe(Event{Kind: EventLapsed, Scope: stuck[i].key.Scope})
			g.countGrace(&batch[i].Next)
		}
	}
	return nil
}

// countGrace tells of a lapse that was written whose holder got time by it.
func (g *Gate) countGrace(next *Record) {
	if next.RunsUntil == g.grace {
		g.observe(Event{Kind: EventGrace, Scope: next.Scope})
	}
}

// resolveUndos turns the undos among the writes into changes, by what stands. Those
// that need none are done; all are left where the read fails.
func (g *Gate) resolveUndos(ctx context.Context, writes, left []*pendingWrite) (rest, stillLeft []*pendingWrite, err error) {
	if !slices.ContainsFunc(writes, func(d *pendingWrite) bool { return d.undo != nil }) {
		return writes, left, nil
	}
	var keys []Key
	var undos []*pendingWrite
	for _, d := range writes {
		if d.undo != nil {
			keys, undos = append(keys, d.key), append(undos, d)
		} else {
			rest = append(rest, d)
		}
	}
	records, err := g.read(ctx, keys)
	if err != nil {
		return rest, append(left, undos...), err
	}
	for i, d := range undos {
		if c, ok := d.undoing(&records[i]); ok {
			d.change = c
			rest = append(rest, d)
		}
	}
	return rest, left, nil
}

// renewPending renews the claims whose end the store did not take, where it is
// time, so that nobody takes over what has ended here.
func (g *Gate) renewPending(ctx context.Context, writes []*pendingWrite) error {
	var batch []Change
	var of []*pendingWrite
	for _, d := range writes {
		if c, ok := d.renewal(); ok {
			batch, of = append(batch, c), append(of, d)
		}
	}
	if len(batch) == 0 {
		return nil
	}
	sent := time.Now()
	results, err := g.apply(ctx, batch)
	if err != nil {
		return err
	}
	var again []*pendingWrite
	for i, r := range results {
		switch d := of[i]; {
		case r.Applied(batch[i]):
			d.change.Expect, d.renewed = r.Standing.Version, sent
			g.observe(Event{Kind: EventRenewed, Scope: d.key.Scope})
		case heldBy(&r.Standing, d.token) && r.Standing.Version != d.change.Next.Version: // else the next flush finds out
			d.change.Expect, again = r.Standing.Version, append(again, d)
		}
	}
	return g.renewPending(ctx, again)
}
