package config

import (
	"slices"
	"strings"
	"time"
)

// compileDashboard compiles the dashboard's settings.
func (l *loader) compileDashboard(c *Config) {
	var ok bool
	if c.AdminURL, ok = ParseOrigin(value(l.top.AdminURL)); !ok && l.top.AdminURL != nil {
		l.errorf("admin_url", "must be the dashboard's URL without a path, such as https://oncegate.corp.example")
	}
	c.DashboardSessionLifetime = value(l.top.DashboardSessionLifetime)
	between(l, "dashboard_session_lifetime", l.top.DashboardSessionLifetime, time.Second, 30*day)
}

func (l *loader) dashboardURL(r *Route, text *string) string {
	switch {
	case text == nil && r.Provider == "stripe":
		return "https://dashboard.stripe.com/events/{key}"
	case text == nil:
		return ""
	}
	rest, secure := strings.CutPrefix(*text, "https://")
	// Senders control keys and tags, so placeholders must not affect the link's host.
	if host, _, _ := strings.Cut(rest, "/"); !secure || host == "" || strings.Contains(host, "{") {
		l.errorf("routes."+r.Name+".dashboard_url", "must be an https URL with a fixed host, such as https://pay.example/events/{key}")
	}
	return *text
}

// WithRoutesOff returns a copy of c in which the named routes have mode: off.
func (c *Config) WithRoutesOff(names []string) *Config {
	switched := *c
	switched.Routes = slices.Clone(c.Routes)
	for i, r := range c.Routes {
		if slices.Contains(names, r.Name) {
			off := *r
			off.Mode, off.WhenVerified, off.Inbox.On = ModeOff, false, false
			switched.Routes[i] = &off
		}
	}
	return &switched
}
