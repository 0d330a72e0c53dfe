package config

import (
	"net"
	"net/netip"
	"net/url"
	"regexp"
	"strings"
)

// checkExposed warns about settings that expose the admin server or trust too many proxies.
func (l *loader) checkExposed(c *Config) {
	if host, _, err := net.SplitHostPort(c.Admin); err == nil && !IsLoopback(host) {
		l.warn("admin", "%s is reachable from other machines, and admin tokens are sent unencrypted; listen "+
			"on 127.0.0.1 and connect through ssh or kubectl port-forward",
			c.Admin)
	}
	if tooBroad(c.TrustedProxies) {
		l.warn("trusted_proxies", "covers so many addresses that clients can forge their IP address; list only the proxies in front of oncegate")
	}
}

var (
	privateV6   = []netip.Prefix{netip.MustParsePrefix("fc00::/7"), netip.MustParsePrefix("fe80::/10"), netip.MustParsePrefix("::1/128")}
	broadV4Bits = 4 // prefix length: a sixteenth of all addresses
	broadV6Bits = 12
)

// tooBroad reports whether prefixes together cover far more addresses than one
// organization's proxies could have.
func tooBroad(prefixes []netip.Prefix) bool {
	var v4, v6 float64 // fractions of the address space
	for i, p := range prefixes {
		if covered(p, prefixes[:i], prefixes[i+1:]) {
			continue
		}
		switch {
		case p.Addr().Is4():
			v4 += 1 / float64(uint64(1)<<p.Bits())
		case !inPrefixes(p, privateV6...):
			v6 += 1 / float64(uint64(1)<<min(p.Bits(), 63))
		}
	}
	return v4 >= 1/float64(uint64(1)<<broadV4Bits) || v6 >= 1/float64(uint64(1)<<broadV6Bits)
}

// covered reports whether the address range p lies within one of the ranges that are listed
// before or after it. An identical range counts only if it comes before p, so that the first
// of two duplicates is not reported as covered.
func covered(p netip.Prefix, before, after []netip.Prefix) bool {
	for _, other := range after {
		if p != other && inPrefixes(p, other) {
			return true
		}
	}
	return inPrefixes(p, before...)
}

func inPrefixes(p netip.Prefix, others ...netip.Prefix) bool {
	for _, o := range others {
		if o.Bits() <= p.Bits() && o.Contains(p.Addr()) {
			return true
		}
	}
	return false
}

// urlPassword matches a URL that contains a password.
var urlPassword = regexp.MustCompile(`[a-z][a-z0-9+.-]*://[^\s"'@/]*:[^\s"'@/]+@[^\s"']*`)

// containsSecrets reports whether text literally contains one of the loaded secrets or a URL
// with a password.
func (l *loader) containsSecrets(text string) bool {
	for _, secret := range l.hidden {
		if len(secret) >= 4 && strings.Contains(text, secret) {
			return true
		}
	}
	for _, found := range urlPassword.FindAllString(text, -1) {
		if u, err := url.Parse(found); err == nil && u.User != nil && !strings.Contains(u.User.String(), "$") {
			return true
		}
	}
	return false
}
