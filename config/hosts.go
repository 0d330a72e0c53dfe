package config

import (
	"net"
	"net/url"
	"regexp"
	"slices"

	"oncegate/transport/routing"
)

var hostname = regexp.MustCompile(`^([\w-]+(\.[\w-]+)*\.?|\[[0-9A-Fa-f:]+\])$`)

// hosts compiles a route's host setting.
func (l *loader) hosts(field string, names []string) (hosts []string) {
	if names != nil && len(names) == 0 {
		l.errorf(field, "is empty; list at least one host, or remove it to accept every host")
	}
	for i, name := range names {
		if !hostname.MatchString(name) {
			l.errorf(item(field, i), "must be an ASCII host name without a scheme, port or wildcard, such as shop.example")
		}
		hosts = append(hosts, routing.Hostname(name))
	}
	return hosts
}

// shareHost reports whether a and b list a common host, or both list no hosts. In either
// case, a request's host is not enough to choose between them.
func shareHost(a, b routing.Pattern) bool {
	inB := func(host string) bool { return slices.Contains(b.Hosts, host) }
	return len(a.Hosts)+len(b.Hosts) == 0 || slices.ContainsFunc(a.Hosts, inB)
}

// Origin returns the scheme and host at which the route is reached, given the site's public
// URL. If the route accepts the host of site, or site is nil, Origin returns site. Otherwise
// it substitutes the first name in the route's host setting.
func (r *Route) Origin(site *url.URL) *url.URL {
	if site == nil || r.Pattern.ServesHost(site.Host) {
		return site
	}
	origin := &url.URL{Scheme: site.Scheme, Host: r.Pattern.Hosts[0]}
	if port := site.Port(); port != "" {
		origin.Host = net.JoinHostPort(origin.Hostname(), port)
	}
	return origin
}
