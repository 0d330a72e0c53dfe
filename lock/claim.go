package lock

import (
	"time"
)

// A claim is what a flight knows of one item.
type claim struct {
	g           *Gate
	item        Item
	rec         Record
	known       bool          // rec is what stood when the store was asked last
	requested   bool          // the store was asked before
	mine        bool          // rec is running under the token of the attempt at hand, which then guards rec
	stood       *Record       // what that began over, until it may send; nil: nothing
	at          time.Time     // when the request that rec answers was sent
	lastWitness witnessAnswer // what a witness said last
}

// stale reports whether the claim was found done so long ago that an operator's verb may have
// returned since.
func (c *claim) stale() bool {
	return c.known && c.rec.State == StateDone && time.Since(c.at) >= MemoryTTL
}

// means says what the claim means for a delivery: what its record does, and
// where that is for a witness to say, what the witness said.
func (c *claim) means(p *Policy) (meaning, time.Duration) {
	m, until := c.meansAlone(p)
	if !p.ownerSilent(&c.rec) && !holderSilent(&c.rec) {
		return m, until
	}
	if m == meansBegin {
		// The grace is over by the store's clock; the store may have been away in it.
		if left := c.g.grace - c.g.contact.steady(); left > 0 {
			m, until = meansSettling, left
		}
	}
	if m == meansSettling {
		c.g.lookout(c.item.Key, until)
	}
	return m, until
}

func (c *claim) meansAlone(p *Policy) (meaning, time.Duration) {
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
