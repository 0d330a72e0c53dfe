package config

import (
	"net"
	"net/netip"
	"net/url"
	"regexp"
	"strings"
)

// checkExposed warns of settings that let strangers in where few belong.
func (l *loader) checkExposed(c *Config) {
	if host, _, err := net.SplitHostPort(c.Admin); err == nil && !loopback(host) {
		l.warn("admin", "%s: other machines can reach the address where operators decide, and their tokens go over the network as they are; listen on 127.0.0.1, and come by ssh or kubectl port-forward",
			c.Admin)
	}
	if nearlyAll(c.TrustedProxies) {
		l.warn("trusted_proxies", "are so many addresses that anybody may be one: any sender can say that it is another, which the log believes; name the proxies that stand in front, and no more")
	}
}

var (
	ownV6   = []netip.Prefix{netip.MustParsePrefix("fc00::/7"), netip.MustParsePrefix("fe80::/10"), netip.MustParsePrefix("::1/128")}
	crowdV4 = 4 // bits: a sixteenth of all addresses
	crowdV6 = 12
)

// nearlyAll reports whether prefixes hold, one or all together, more addresses
// than a company's proxies have.
func nearlyAll(prefixes []netip.Prefix) bool {
	var v4, v6 float64 // parts of all addresses
	for i, p := range prefixes {
		if covered(p, prefixes[:i], prefixes[i+1:]) {
			continue
		}
		switch {
		case p.Addr().Is4():
			v4 += 1 / float64(uint64(1)<<p.Bits())
		case !inPrefixes(p, ownV6...):
			v6 += 1 / float64(uint64(1)<<min(p.Bits(), 63))
		}
	}
	return v4 >= 1/float64(uint64(1)<<crowdV4) || v6 >= 1/float64(uint64(1)<<crowdV6)
}

// covered reports whether a prefix adds nothing to others: it lies within one, and
// of two that are alike the first counts.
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

// urlPassword finds a URL with a password in a text.
var urlPassword = regexp.MustCompile(`[a-z][a-z0-9+.-]*://[^\s"'@/]*:[^\s"'@/]+@[^\s"']*`)

// holdsSecrets reports whether a file's text has secrets in it, rather than their
// variables or files: of those that the configuration has, or a password.
func (l *loader) holdsSecrets(text string) bool {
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
