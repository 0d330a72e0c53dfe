// Package clientip says who sent a request, as far as the proxies in front of oncegate
// can be believed, and makes what goes to the app say it.
package clientip

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"oncegate/delivery/phpvars"
)

// Of returns the sender's address: the peer's, or, where that is a trusted
// proxy, the last address in X-Forwarded-For that is none.
func Of(trusted []netip.Prefix, peerAddr string, h http.Header) netip.Addr {
	peer, err := netip.ParseAddrPort(peerAddr)
	if err != nil {
		return netip.Addr{} // a unix socket has none
	}
	return peel(trusted, peer.Addr().Unmap(), h["X-Forwarded-For"])
}

// Proxies are those in front of oncegate, as far as they are known.
type Proxies struct {
	Trusted []netip.Prefix
	// HTTPS: what the app's senders ask for is HTTPS, for all that is known.
	HTTPS bool
	// Spoken: they speak the PROXY protocol, so that a peer may be a client itself.
	Spoken bool
}

// AsSent returns what a request looked like to its sender, for an app that is told
// in so many words (FastCGI): the address and port it came from, and whether it
// came over HTTPS. A trusted proxy says both; where it says nothing of the scheme,
// or nobody is said to be one, p.HTTPS does.
func (p Proxies) AsSent(peerAddr string, h http.Header) (addr string, https bool) {
	https = p.HTTPS
	if len(p.Trusted) == 0 {
		return peerAddr, https
	}
	peer, err := netip.ParseAddrPort(peerAddr)
	if err != nil {
		return peerAddr, https
	}
	at := peer.Addr().Unmap().WithZone("")
	if !contain(p.Trusted, at) {
		// The sender itself, and there is no TLS here; but what speaks the PROXY
		// protocol may have ended it.
		return peerAddr, https && p.Spoken
	}
	addr = peerAddr
	if client := peel(p.Trusted, at, h["X-Forwarded-For"]); client != at {
		addr = netip.AddrPortFrom(client, 0).String() // its port is not said
	}
	if stated := h["X-Forwarded-Proto"]; len(stated) > 0 {
		first, _, _ := strings.Cut(stated[0], ",") // as Symfony reads it
		https = strings.EqualFold(strings.TrimSpace(first), "https")
	}
	return addr, https
}

func contain(prefixes []netip.Prefix, a netip.Addr) bool {
	return slices.ContainsFunc(prefixes, func(p netip.Prefix) bool { return p.Contains(a) })
}

// peel walks X-Forwarded-For from its end, as far as the addresses are those of
// trusted proxies, and returns the first that is not. An entry that is no
// address ends the walk: what stands before it is hearsay.
func peel(trusted []netip.Prefix, peer netip.Addr, lines []string) netip.Addr {
	if len(lines) == 0 || !contain(trusted, peer) {
		return peer
	}
	addr := peer
	hops := strings.Split(strings.Join(lines, ","), ",")
	for i := len(hops) - 1; i >= 0 && contain(trusted, addr); i-- {
		hop := strings.TrimSpace(hops[i])
		next, err := netip.ParseAddr(hop)
		if err != nil {
			withPort, err := netip.ParseAddrPort(hop) // as Azure's Application Gateway writes it
			next = withPort.Addr()
			if err != nil {
				break
			}
		}
		addr = next.Unmap()
	}
	return addr
}

// Report makes the header lines of a request that goes to the app say who sent it, as
// far as that is known: h is the app's own copy, host what it was asked for.
//
// What a trusted proxy says of its client stands, and it alone: oncegate is in that
// proxy's place then, so that an app which trusts one hop finds the client as it did
// before. Any other peer's address is appended to X-Forwarded-For. And where it is
// known who the proxies are, the peer is the client, and what it says of another
// one, of its scheme and of the host it asked is not handed on.
//
// Over FastCGI there is no hop: PHP sees the peer in REMOTE_ADDR.
func Report(h http.Header, trusted []netip.Prefix, peerAddr, host string, hop bool) {
	for name := range h {
		if isLookalike(name) {
			delete(h, name)
		}
	}
	peer, err := netip.ParseAddrPort(peerAddr)
	if err != nil {
		return // a unix socket has none
	}
	addr := peer.Addr().Unmap().WithZone("")
	known := contain(trusted, addr)
	if !known && len(trusted) > 0 {
		disbelieve(h, host, addr)
	}
	before := h["X-Forwarded-For"]
	if known && len(before) > 0 || !hop {
		return
	}
	h["X-Forwarded-For"] = []string{strings.Join(append(before[:len(before):len(before)], addr.String()), ", ")}
}

// disbelieve takes out of h what only a proxy can know.
func disbelieve(h http.Header, host string, peer netip.Addr) {
	for name := range h {
		switch {
		case phpvars.SameHeader(name, "X-Forwarded-Proto"):
			h[name] = []string{"http"}
		case phpvars.SameHeader(name, "X-Forwarded-Host"):
			h[name] = []string{host}
		case phpvars.SameHeader(name, "X-Real-IP"):
			h[name] = []string{peer.String()}
		case isHearsay(name):
			delete(h, name)
		}
	}
}

// isLookalike reports whether a name is one of a proxy's only to a server that folds names, as
// X_Forwarded_For is. A proxy hands that on as its client sent it, so nobody is believed.
func isLookalike(name string) bool {
	odd := false
	for i := 0; i < len(name) && !odd; i++ {
		c := name[i]
		odd = !('a' <= c|0x20 && c|0x20 <= 'z' || c == '-' || '0' <= c && c <= '9')
	}
	return odd && (isHearsay(name) || phpvars.SameHeader(name, "X-Real-IP"))
}

func isHearsay(name string) bool {
	const prefix = "X-Forwarded-"
	if len(name) > len(prefix) && phpvars.SameHeader(name[:len(prefix)], prefix) {
		return true
	}
	return slices.ContainsFunc([]string{"Forwarded", "True-Client-IP", "X-Client-IP", "Client-IP", "X-Cluster-Client-IP", "CF-Connecting-IP", "X-Original-Forwarded-For", "Front-End-Https", "X-URL-Scheme"},
		func(other string) bool { return phpvars.SameHeader(name, other) })
}
