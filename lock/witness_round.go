package lock

import (
	"context"
	"slices"
	"time"
)

// doubtful returns the claims that a witness is to be asked about now.
func (q *acquisition) doubtful(p *Policy) (claims []*claim) {
	for _, c := range q.claims {
		if c.mine {
			continue
		}
		m, _ := c.means(p)
		if m == meansWitness && (c.lastWitness.version != c.rec.Version || time.Since(q.witnessed) >= witnessPause) {
			claims = append(claims, c)
		}
	}
	return claims
}

// witnessRound asks a witness about each of the claims once. Those whose wait is over stay for
// what it says within the time that is left. When all have gone it goes on for as long as that
// leads anywhere: a sender's few retries must be enough for a large batch.
func (f *flight) witnessRound(claims []*claim, req *Request, left time.Duration) {
	defer func() {
		f.acquisition.witnessed = time.Now()
		f.markWaited(f.acquisition.witnessed)
	}()
	var request []byte // taken while its delivery is still here
	if req.Request != nil && slices.ContainsFunc(claims, func(c *claim) bool { return c.rec.Request == nil }) {
		request = req.Request()
	}
	for _, c := range claims {
		start := time.Now()
		f.awaitWitness(c, request, req.Policy, left)
		// What writes nothing (retry, hold) is known to this flight alone, so its time does not
		// count: of members who can't wait at all none would ever come to hear it.
		retry := c.lastWitness.result == WitnessRetry
		if !retry {
			left -= time.Since(start)
		}
		if c.lastWitness.result == WitnessHold || f.g.shutdown.Err() != nil {
			return
		}
		goesOn := (retry || c.lastWitness.settles) && !f.g.isClosing()
		if !goesOn && left <= 0 && f.serve() == 0 {
			return
		}
	}
}

// awaitWitness waits until a witness has spoken, and serves the members once soon is over.
func (f *flight) awaitWitness(c *claim, request []byte, p *Policy, soon time.Duration) {
	answers := make(chan witnessAnswer, 1)
	rec := c.rec
	go func() { answers <- f.g.consultWitness(f.g.shutdown, &rec, request, p) }()
	if soon > 0 {
		timer := time.NewTimer(soon)
		defer timer.Stop()
		select {
		case c.lastWitness = <-answers:
			return
		case <-timer.C:
		}
	}
	for {
		if f.serve() == 0 { // nobody is left to send what was begun, and the round may be long
			f.acquisition.drop(f.g.deadline(), 0)
		}
		select {
		case c.lastWitness = <-answers:
			return
		case <-f.notified:
		}
	}
}

// A witnessPoller knows what need not be asked of witnesses in a round. It belongs to the
// goroutine of its Background.
type witnessPoller struct {
	// stopped says, by scope, which claim was asked about last when a round's time
	// was over; missing: all had been.
	stopped map[string]Cursor
	// useless holds the claims for which there is no witness (retry, hold): what it
	// says of a version comes from the configuration alone. At most MostUnfinished.
	useless map[Key]Version
}

// pollWitnesses asks about unknown claims, so that nobody need wait for the next
// delivery. Those whose request was not kept wait for one all the same: what to
// ask stands in it. What there is no time for comes first in the next round.
func (b *Background) pollWitnesses(ctx context.Context) error {
	k := &b.poller
	for scope, p := range b.o.Policies {
		if p.OnUnknown != WitnessUnknown {
			continue
		}
		f := Filter{Namespace: b.o.Namespace, Scope: scope, State: StateUnknown, RunsOver: true}
		err := b.pages(ctx, f, k.stopped[scope], func(records []Record) error {
			for i := range records {
				r := &records[i]
				if r.Role != RoleEvent || r.State != StateUnknown || r.Newer() || r.Request == nil || k.useless[r.Key] == r.Version {
					continue
				}
				if err := ctx.Err(); err != nil {
					return err
				}
				k.stopped[scope] = Cursor{Scope: r.Scope, Digest: r.Digest}
				k.note(r, b.g.consultWitness(ctx, r, nil, p))
			}
			return nil
		})
		if err != nil {
			return err
		}
		delete(k.stopped, scope)
	}
	return nil
}

// note takes in what a witness said of a claim.
func (k *witnessPoller) note(r *Record, s witnessAnswer) {
	if s.result != WitnessRetry && s.result != WitnessHold {
		return
	}
	if len(k.useless) >= MostUnfinished {
		clear(k.useless)
	}
	k.useless[r.Key] = r.Version
}
