package lock

import (
	"context"
	"errors"
	"time"
)

// An Owner names a holder outside this process, which may not hear the answer to its
// begin, and ask again. It is the first half of the tokens of that holder's attempts.
// The zero Owner is nobody.
type Owner [8]byte

// Owner returns the owner that the token was made for, if it was made for one.
func (t Token) Owner() Owner { return Owner(t[:]) }

// newToken returns a token of the owner's that no attempt has had.
func (o Owner) newToken() Token {
	t := NewToken()
	if o != (Owner{}) {
		copy(t[:], o[:])
	}
	return t
}

// holds reports whether r is an attempt of the owner's that may go on: nobody has taken
// it over, and nobody has ended it but for want of news from its holder.
func (o Owner) holds(r *Record) bool {
	silent := r.State == StateUnknown && (r.Reason == ReasonLapsed || r.Reason == ReasonBroken)
	return r.Token.Owner() == o && (r.State == StateRunning || silent) && !r.Newer()
}

// BeginOwned is Begin for a request of one item that names its Owner. Where the owner
// holds the claim already, it is given the same attempt again, on any process, and
// repeated is true: by asking it says that it has not begun the work.
//
// A repeated attempt is never to be settled as unsent, for the question may be an old one,
// and its owner at work on the answer to another.
func (g *Gate) BeginOwned(ctx context.Context, req *Request) (d Decision, repeated bool) {
	first := *req
	first.Wait = 0 // nobody is to wait for itself
	d = g.beginOrAskAgain(ctx, &first)
	if d.Verdict != Busy && d.Verdict != Settling && d.Verdict != Held {
		return d, false
	}
	if req.Owner.holds(&d.Record) {
		switch a, err := g.reclaim(req, d.Record); {
		case err != nil:
			return unavailable(err), false
		case a != nil:
			return Decision{Verdict: Run, Attempt: a, Record: a.began()}, true
		}
	} else if req.Wait == 0 || d.Verdict == Held {
		return d, false
	}
	return g.beginOrAskAgain(ctx, req), false
}

var errUnwritten = errors.New("an earlier write of the claim waits for the store")

// beginOrAskAgain is Begin for an owner. What is pending may be the end or the undoing of its
// own begin, for which others have stood back: it is the one to ask again.
func (g *Gate) beginOrAskAgain(ctx context.Context, req *Request) Decision {
	d := g.Begin(ctx, req)
	if d.Verdict == Settling && !d.Record.Exists() && !g.pending.proves(req.Items[0].Key) {
		d = unavailable(errUnwritten)
	}
	return d
}

// reclaim begins the attempt that r stands for once more; nil where that has ended
// meanwhile. The token is new, so that the process which began it first is fenced: it
// may think that nobody has heard of its begin, and be about to undo it.
func (g *Gate) reclaim(req *Request, r Record) (*Attempt, error) {
	ctx, cancel := context.WithTimeout(context.Background(), g.timeout)
	defer cancel()
	for req.Owner.holds(&r) {
		next := r
		next.Version, next.Token = NewVersion(), req.Owner.newToken()
		next.State, next.Reason = StateRunning, ""
		next.Lease, next.RunsUntil = req.Policy.Lease, req.Policy.Lease+req.Policy.AppLimit
		if r.State == StateUnknown { // which was no ending after all
			next.Unanswered--
			if r.Attempt == 1 {
				next.Mark &^= MarkDoubt
			}
		}
		change, sent := Change{Expect: r.Version, Next: next}, time.Now()
		results, err := g.apply(ctx, []Change{change})
		if err != nil {
			return nil, err
		}
		r = results[0].Standing
		if results[0].Applied(change) {
			return g.adopt(&r, req.Policy, sent)
		}
	}
	return nil, nil
}
