package configfile

import (
	"net/url"
	"regexp"
	"slices"
	"time"

	"oncegate/config"
	"oncegate/transport/routing"
)

func (l *loader) publicURL() *url.URL {
	u, ok := config.ParseOrigin(value(l.top.PublicURL))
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
		u, ok := config.ParseOrigin(text)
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
