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

// A budget rate-limits the requests that oncegate sends to a provider in order to verify
// deliveries, such as downloads of public keys. Anyone can trigger these requests. After a
// client causes one that fails, its network is "suspect" for a while and uses a separate
// limiter, so that it cannot use up the allowance for genuine deliveries.
//
// Behind a proxy that is not in trusted_proxies, all clients appear to be in the same
// network.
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

// suspect records that the client at address from may have sent a forged delivery. For the
// duration suspectFor, its whole network uses the rate limiter for suspicious clients.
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
	// An unknown (zero) address yields the zero prefix, so all such clients count as one
	// network.
	p, _ := a.Prefix(bits)
	return p
}

// A rateLimiter is a token bucket, represented by the time at which it will be full again.
type rateLimiter time.Time

func (l *rateLimiter) spend(now time.Time) bool {
	spent := time.Time(*l)
	if spent.Before(now) {
		spent = now
	}
	if spent.Sub(now) >= fetchBurst*fetchEvery {
		return false
	}
	*l = rateLimiter(spent.Add(fetchEvery))
	return true
}
