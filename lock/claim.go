package lock

import (
	"time"
)

// A claim is this process's copy of one event's record in the store.
type claim struct {
	g           *Gate
	item        Item
	rec         Record
	known       bool      // rec is from the latest store call
	requested   bool      // the store has been asked at least once
	mine        bool      // our attempt holds the claim, and its mutex guards rec
	previous    *Record   // the record before we claimed the event, if any; restored if we give the claim back
	at          time.Time // when the store call that returned rec was sent
	lastWitness witnessReply
	// previousWrite is used to check whether the app has processed other events since this
	// event last failed. If an earlier attempt got no response, it is the time of the
	// record's last write before we claimed it. Otherwise it is the time at which we claimed
	// it.
	previousWrite time.Time
}

// stale reports whether a done record was read so long ago that an operator may have changed
// it since. See CacheTTL.
func (c *claim) stale() bool {
	return c.known && c.rec.State == StateDone && time.Since(c.at) >= CacheTTL
}

// means returns what a delivery should do with the claim. Unlike decide, it uses the last
// witness result, and it gives an unresponsive lease holder time to report its outcome.
func (c *claim) means(p *Policy) (meaning, time.Duration) {
	m, until := c.meansIgnoringGrace(p)
	if !p.ownerSilent(&c.rec) && !holderSilent(&c.rec) {
		return m, until
	}
	if m == meansBegin {
		// The lease holder's time to report its outcome (the grace period) has ended, but a
		// store outage may have prevented the report. Take the claim over only after the
		// store has been reachable for a full grace period.
		if left := c.g.grace - c.g.contact.reachableFor(); left > 0 {
			m, until = meansSettling, left
		}
	}
	if m == meansSettling {
		c.g.probe(c.item.Key, until)
	}
	return m, until
}

func (c *claim) meansIgnoringGrace(p *Policy) (meaning, time.Duration) {
	m, until := decide(&c.rec, p)
	if m != meansWitness || c.lastWitness.version != c.rec.Version {
		return m, until
	}
	switch c.lastWitness.result {
	case WitnessRetry:
		as := *p
		as.OnUnknown = RetryUnknown
		return decide(&c.rec, &as)
	case WitnessHold:
		return meansHeld, 0
	}
	return m, until
}
