package config

import (
	"net"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"oncegate/delivery"
	"oncegate/transport/routing"
)

// ParseOrigin parses an http or https URL that has no path, query, fragment or credentials.
func ParseOrigin(text string) (origin *url.URL, ok bool) {
	u, err := url.Parse(text)
	if err != nil || !isWebScheme(u.Scheme) || u.Hostname() == "" {
		return nil, false
	}
	if strings.TrimSuffix(u.Path, "/") != "" || u.User != nil || u.RawQuery != "" || u.ForceQuery || u.Fragment != "" {
		return nil, false
	}
	return &url.URL{Scheme: u.Scheme, Host: u.Host}, true
}

func (l *loader) publicURL() *url.URL {
	u, ok := ParseOrigin(value(l.top.PublicURL))
	if !ok && l.top.PublicURL != nil {
		l.errorf("public_url", "must be your site's URL without a path, such as https://shop.example")
	}
	return u
}

func (l *loader) probes() (every time.Duration, further []*url.URL) {
	every = value(l.top.ProbeInterval)
	if every != 0 {
		between(l, "probe_interval", l.top.ProbeInterval, time.Second, 7*day)
	}
	for i, text := range l.top.ProbeURLs {
		u, ok := ParseOrigin(text)
		if !ok {
			l.errorf(item("probe_urls", i), "must be a URL without a path, such as https://www.shop.example")
		}
		further = append(further, u)
	}
	return every, further
}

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

// AsPublic sets the host and headers of a delivery that oncegate generates, so that it
// appears to have reached route r through public_url. Apps often reject other hosts and
// redirect plain HTTP. Call AsPublic before signing the delivery.
func (c *Config) AsPublic(d *delivery.Delivery, r *Route) {
	if c.PublicURL != nil {
		d.Host = r.Origin(c.PublicURL).Host
		d.Header.Set("X-Forwarded-Proto", c.PublicURL.Scheme)
	}
	if !r.Pattern.ServesHost(d.Host) {
		d.Host = r.Pattern.Hosts[0]
	}
}
