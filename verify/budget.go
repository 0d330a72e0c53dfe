package verify

import (
	"net/netip"
	"time"
)

// Each rate limiter allows a burst of fetchBurst requests, then one every fetchEvery.
const (
	fetchBurst  = 50
	fetchEvery  = 200 * time.Millisecond
	suspectFor  = 10 * time.Minute
	maxSuspects = 4096
)

// A budget limits the outgoing requests that unauthenticated clients can trigger. A client
// that caused a failed lookup becomes a suspect and uses a separate rate limiter, so that it
// cannot block the provider's lookups. Clients are identified by network prefix. Behind an
// untrusted proxy, they all share one prefix.
type budget struct {
	clean, suspicious rateLimiter
	suspects          map[netip.Prefix]time.Time // when each suspicion expires
}

func (b *budget) spend(now time.Time, from netip.Addr) bool {
	if b.suspected(now, from) {
		return b.suspicious.spend(now)
	}
	return b.clean.spend(now)
}

func (b *budget) suspected(now time.Time, from netip.Addr) bool {
	return now.Before(b.suspects[network(from)])
}

// suspect marks the network of from as suspect after a failed lookup.
func (b *budget) suspect(now time.Time, from netip.Addr) {
	if b.suspects == nil || len(b.suspects) >= maxSuspects {
		b.suspects = map[netip.Prefix]time.Time{} // the rate limits still apply after this reset
	}
	b.suspects[network(from)] = now.Add(suspectFor)
}

// network returns the /24 or /48 prefix of a, since one attacker may control all of it.
func network(a netip.Addr) netip.Prefix {
	bits := 24
	a = a.Unmap()
	if a.Is6() {
		bits = 48
	}
	// All clients without an address share the zero prefix.
	p, _ := a.Prefix(bits)
	return p
}

// A rateLimiter is a token bucket, represented by the time at which it will be full again.
type rateLimiter time.Time

func (a *rateLimiter) spend(now time.Time) bool {
	spent := time.Time(*a)
	if spent.Before(now) {
		spent = now
	}
	if spent.Sub(now) >= fetchBurst*fetchEvery {
		return false
	}
	*a = rateLimiter(spent.Add(fetchEvery))
	return true
}
