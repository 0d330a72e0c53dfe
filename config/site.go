package config

import (
	"net"
	"net/url"
	"strings"

	"oncegate/delivery"
)

// ParseOrigin parses an http or https URL that has no path, query, fragment or credentials.
func ParseOrigin(text string) (origin *url.URL, ok bool) {
	u, err := url.Parse(text)
	if err != nil || !IsWebScheme(u.Scheme) || u.Hostname() == "" {
		return nil, false
	}
	if strings.TrimSuffix(u.Path, "/") != "" || u.User != nil || u.RawQuery != "" || u.ForceQuery || u.Fragment != "" {
		return nil, false
	}
	return &url.URL{Scheme: u.Scheme, Host: u.Host}, true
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
