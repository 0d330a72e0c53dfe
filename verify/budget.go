package verify

import (
	"net/netip"
	"time"
)

// A budget bounds what is asked for because somebody named it who need not be a
// provider: by each of two allowances so many at once, and then one at a time.
const (
	fetchBurst  = 50
	fetchEvery  = 200 * time.Millisecond
	suspectFor  = 10 * time.Minute
	maxSuspects = 4096
)

// Who has made something up is served by an allowance that is not that of others,
// so that he can't spend what a provider needs which was never heard of before. He
// is known by his address, as far as a network has it; behind a proxy that is not
// trusted all are one.
type budget struct {
	clean, suspicious allowance
	suspects          map[netip.Prefix]time.Time // until when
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

// suspect notes that what was asked for from an address is not there.
func (b *budget) suspect(now time.Time, from netip.Addr) {
	if b.suspects == nil || len(b.suspects) >= maxSuspects {
		b.suspects = map[netip.Prefix]time.Time{} // the allowances hold all the same
	}
	b.suspects[network(from)] = now.Add(suspectFor)
}

// network is what one stranger may have all addresses of.
func network(a netip.Addr) netip.Prefix {
	bits := 24
	a = a.Unmap()
	if a.Is6() {
		bits = 48
	}
	// Without an address it is the zero prefix, which is all of those.
	p, _ := a.Prefix(bits)
	return p
}

// An allowance is spent up to this moment, which runs ahead of now by at most
// fetchBurst times fetchEvery.
type allowance time.Time

func (a *allowance) spend(now time.Time) bool {
	spent := time.Time(*a)
	if spent.Before(now) {
		spent = now
	}
	if spent.Sub(now) >= fetchBurst*fetchEvery {
		return false
	}
	*a = allowance(spent.Add(fetchEvery))
	return true
}
