package config

import (
	"slices"
	"strings"
	"time"
)

// compilePage reads the dashboard's settings.
func (l *loader) compilePage(c *Config) {
	var ok bool
	if c.AdminURL, ok = ParseOrigin(value(l.top.AdminURL)); !ok && l.top.AdminURL != nil {
		l.fault("admin_url", "must be the page's address without a path: https://oncegate.corp.example")
	}
	c.AdminSession = value(l.top.AdminSession)
	between(l, "admin_session", l.top.AdminSession, time.Second, 30*day)
}

func (l *loader) dashboardURL(r *Route, text *string) string {
	switch {
	case text == nil && r.Provider == "stripe":
		return "https://dashboard.stripe.com/events/{key}"
	case text == nil:
		return ""
	}
	rest, secure := strings.CutPrefix(*text, "https://")
	// A sender chooses keys and tags, and must not choose where a link leads.
	if host, _, _ := strings.Cut(rest, "/"); !secure || host == "" || strings.Contains(host, "{") {
		l.fault("routes."+r.Name+".dashboard_url", "must be an https URL with a fixed host, as in https://pay.example/events/{key}")
	}
	return *text
}

// WithRoutesOff returns the configuration as if the named routes said mode: off.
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
