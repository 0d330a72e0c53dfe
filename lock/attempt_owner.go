package lock

import (
	"context"
	"errors"
	"time"
)

// An Owner identifies an external client, such as a queue worker, that claims events and
// runs them itself. A client that gets no response may ask for the same claim again. The
// Gate recognizes the repeated request because the claim's [Token] starts with the client's
// Owner. The zero value means no owner.
type Owner [8]byte

// Owner returns the first half of the token. It is only meaningful if the token was created
// for an Owner.
func (t Token) Owner() Owner { return Owner(t[:]) }

// newToken returns a random token that starts with o, unless o is zero.
func (o Owner) newToken() Token {
	t := NewToken()
	if o != (Owner{}) {
		copy(t[:], o[:])
	}
	return t
}

// holds reports whether the claim r belongs to an attempt that the client o may continue.
// The claim must be running, or be unknown only because its lease expired or the client's
// connection broke.
func (o Owner) holds(r *Record) bool {
	silent := r.State == StateUnknown && (r.Reason == ReasonExpired || r.Reason == ReasonBroken)
	return r.Token.Owner() == o && (r.State == StateRunning || silent) && !r.Newer()
}

// BeginOwned is like Begin for a request with one item and an Owner. If the owner already
// holds the claim, through any process, it receives the same attempt again and repeated is
// true. An owner may only repeat a request if it has not started the work.
//
// Never settle a repeated attempt as unsent. The request may be a delayed copy, and the
// owner may already be working after a response to another copy.
func (g *Gate) BeginOwned(ctx context.Context, req *Request) (d Decision, repeated bool) {
	first := *req
	first.Wait = 0 // the owner must not wait for its own attempt
	d = g.beginOrAskAgain(ctx, &first)
	if d.Verdict != Busy && d.Verdict != Settling && d.Verdict != Held {
		return d, false
	}
	if req.Owner.holds(&d.Record) {
		switch a, err := g.reclaim(req, d.Record); {
		case err != nil:
			return unavailable(err), false
		case a != nil:
			return Decision{Verdict: Run, Attempt: a, Record: a.firstRecord()}, true
		}
	} else if req.Wait == 0 || d.Verdict == Held {
		return d, false
	}
	return g.beginOrAskAgain(ctx, req), false
}

var errUnwritten = errors.New("an earlier change to this claim has not been saved to the store yet")

// beginOrAskAgain calls Begin for an external client. It changes the verdict to Unavailable,
// which makes the client ask again, if this process is still retrying a write to the claim
// that does not mark the event done.
//
// That write may be giving up a claim that the same client requested earlier. Other workers
// may have skipped the event because of that claim, so if this client skipped it too, nobody
// would run it.
func (g *Gate) beginOrAskAgain(ctx context.Context, req *Request) Decision {
	d := g.Begin(ctx, req)
	if d.Verdict == Settling && !d.Record.Exists() && !g.pending.marksDone(req.Items[0].Key) {
		d = unavailable(errUnwritten)
	}
	return d
}

// reclaim returns the attempt recorded in r, with a fresh lease, to a client that has
// repeated its request for the claim. It returns nil if the attempt has ended in the
// meantime.
//
// The replica that handled the first request may believe that its write failed, and be about
// to undo the claim. reclaim prevents that by giving the claim a new token.
func (g *Gate) reclaim(req *Request, r Record) (*Attempt, error) {
	ctx, cancel := context.WithTimeout(context.Background(), g.timeout)
	defer cancel()
	for req.Owner.holds(&r) {
		next := r
		next.Version, next.Token = NewVersion(), req.Owner.newToken()
		next.State, next.Reason = StateRunning, ""
		next.Lease, next.RunsUntil = req.Policy.Lease, req.Policy.Lease+req.Policy.AppLimit
		// The claim became unknown because the client seemed to have crashed. The client is
		// alive and has not started the work, so do not count an unknown outcome.
		if r.State == StateUnknown {
			next.NoResponses--
			if !r.InDoubt() {
				next.Unknowns--
			}
			if r.Attempt == 1 {
				next.Mark &^= MarkUncertain
			}
		}
		change, sent := Change{Expect: r.Version, Next: next}, time.Now()
		results, err := g.apply(ctx, []Change{change})
		if err != nil {
			return nil, err
		}
		r = results[0].Current
		if results[0].Applied(change) {
			return g.adopt(&r, req.Policy, sent)
		}
	}
	return nil, nil
}
