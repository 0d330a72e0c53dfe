package routing

import (
	"net/http"
	"reflect"
	"slices"
	"strings"

	"oncegate/delivery"
)

// A distance ranks a pattern by how well it fits a request's host. Lower is better.
//
// A pattern for another host still matches as a last resort, because web servers send
// unknown hosts to a default site. Its route must then reject the request.
type distance int

const (
	sameHost distance = iota - 1
	anyHost
	otherHostEnforced
	otherHost
)

func (p *Pattern) distanceTo(host string) distance {
	switch {
	case len(p.Hosts) == 0:
		return anyHost
	case slices.Contains(p.Hosts, Hostname(host)):
		return sameHost
	case p.Enforced:
		return otherHostEnforced
	}
	return otherHost
}

// nearest returns the first entry that search finds. It searches the routes for the
// request's host first, then adds the routes for any host, and finally those for other
// hosts.
func (t *Table[R]) nearest(l *lookup, search func() *entry[R]) *entry[R] {
	if !t.usesHost {
		return search()
	}
	for l.reach = sameHost; l.reach <= otherHost; l.reach++ {
		l.implied = nil
		if e := search(); e != nil {
			return e
		}
	}
	return nil
}

// rivalOnOtherHost reports whether a request that matches found, a route for any host, also
// matches a protected route that only other hosts have. The web server may send the request
// to one of those sites.
func (t *Table[R]) rivalOnOtherHost(l lookup, found *entry[R], protected func(R) bool) bool {
	if !t.usesHost || len(found.Hosts) > 0 {
		return false
	}
	return slices.ContainsFunc(t.entries, func(e *entry[R]) bool {
		replaces := func(own *entry[R]) bool {
			return own.ServesHost(l.Host) && own.Path == e.Path && own.Prefix == e.Prefix && reflect.DeepEqual(own.Match, e.Match)
		}
		if !protected(e.route) || slices.ContainsFunc(t.entries, replaces) {
			return false
		}
		alone := l
		alone.only = &e.Pattern
		alone.reach = otherHost
		if p, ok := plain(l.path); ok && len(e.Match) == 0 && found.owns(p, &e.Pattern) {
			// The path is clearly found's own, so only the query can select e.
			return l.query != "" && t.findInQuery(&alone, p, func(*entry[R]) bool { return true }) != nil
		}
		return t.findTarget(&alone) != nil
	})
}

// UsesHost reports whether the route of a request can depend on its host.
func (t *Table[R]) UsesHost() bool { return t.usesHost }

// ServesHost reports whether the pattern allows the value of a Host header.
func (p *Pattern) ServesHost(host string) bool { return p.distanceTo(host) <= anyHost }

// Hostname returns the value of a Host header in lower case, without a port or a final dot.
func Hostname(host string) string {
	if i := strings.LastIndexByte(host, ':'); i > strings.LastIndexByte(host, ']') {
		host = host[:i]
	}
	return strings.ToLower(strings.TrimSuffix(host, "."))
}

// ForwardedHosts returns the hosts that an app behind a proxy may use instead of the Host
// header.
func ForwardedHosts(h http.Header) (hosts []string) {
	separator := func(r rune) bool { return r == ',' || r == ';' || r == ' ' || r == '\t' }
	for _, line := range delivery.HeaderLines(h, "X-Forwarded-Host") {
		hosts = append(hosts, strings.FieldsFunc(line, separator)...)
	}
	for _, line := range h["Forwarded"] {
		for pair := range strings.FieldsFuncSeq(line, separator) {
			if name, value, _ := strings.Cut(pair, "="); strings.EqualFold(name, "host") {
				hosts = append(hosts, strings.Trim(value, `"`))
			}
		}
	}
	return hosts
}
