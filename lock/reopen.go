package lock

// Reopenings are an operator's unsaved decisions to run events again, by event. In each Change,
// Expect is the version that the operator saw, and Next is the claim as the decision releases it.
//
// Next is never written. The attempt begins directly from the expected version, so no other
// delivery can use the decision, and a crash cannot leave it behind. If the attempt has no effect,
// the claim that the operator saw is restored.
type Reopenings map[Key]Change

// apply returns r as the operator has reopened it. It returns r itself if the operator has not seen
// this version.
func (rs Reopenings) apply(r *Record) *Record {
	if c, ok := rs[r.Key]; ok && c.Expect == r.Version {
		return &c.Next
	}
	return r
}

// stale reports whether the operator has reopened the event k at another version than v.
func (rs Reopenings) stale(k Key, v Version) bool {
	c, ok := rs[k]
	return ok && c.Expect != v
}

// beginRetry is [Gate.Begin] for an operator's retry. It makes one lookup of its own, because the
// verdict that a line of duplicates shares does not apply to the reopened events.
func (g *Gate) beginRetry(req *Request) Decision {
	claims := newAcquisition(g, req.inOrder())
	d := claims.acquire(req)
	if d.Verdict != Run {
		defer claims.giveBackAll(g.client.Deadline())
		return claims.answer(d).to(req)
	}
	// Duplicates must wait for this attempt even if the store fails. Otherwise some routes would
	// forward them without a claim.
	place := g.leadLine(req, claims)
	d = place.share(d)
	place.lendTurn(d.Attempt)
	return d
}

// mustNotRelease reports whether c belongs to an operator's retry, and releasing it would lose
// what the earlier claim said about the event. The sender's next delivery could then run a done or
// held event unattended.
func (a *Attempt) mustNotRelease(c *acquiredClaim) bool {
	if a.req.Reopenings == nil || c.previous == nil {
		return false
	}
	return c.previous.State != StateReleased || c.previous.Cause.ByOperator()
}

// restores reports whether the outcome o leaves c as it was before an operator's retry.
func (a *Attempt) restores(c *acquiredClaim, o *Outcome) bool {
	if o.SentNothing() {
		return a.req.Reopenings != nil && c.previous != nil
	}
	return a.mustNotRelease(c) && knownEffect(&c.record, o) == effectNone
}

// restoreWrite returns the write that restores c after an operator's retry has ended with o. The
// caller must hold a.mu.
func (a *Attempt) restoreWrite(c *acquiredClaim, o *Outcome) *pendingWrite {
	next := undoneRecord(&c.record, c.previous, o.Cause, a.req.Policy.Retention)
	next.Operator.Count = c.record.Operator.Count // tells the next bulk retry that the event was tried
	if !o.SentNothing() {
		// The app has seen this attempt's number. The new token stops an earlier attempt from
		// writing its own number back.
		next.Attempt = c.record.Attempt
		next.Token = a.token
		if o.Detail != nil && next.State != StateDone {
			next.Detail = *o.Detail
		}
	}
	next.Normalize()

	w := a.finalWrite(c, next)
	// After a forced retry, the app may still be working on the earlier attempt.
	w.appUntil = c.acquiredAt.Add(next.MayRunFor)
	return w
}
