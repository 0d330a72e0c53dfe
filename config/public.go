package config

import (
	"net/url"
	"strings"
	"time"
)

// ParseOrigin parses an http or https URL that has no path, query, fragment or credentials.
func ParseOrigin(text string) (origin *url.URL, ok bool) {
	u, err := url.Parse(text)
	if err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Hostname() == "" ||
		strings.TrimSuffix(u.Path, "/") != "" || u.User != nil || u.RawQuery != "" || u.ForceQuery || u.Fragment != "" {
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
