package config

import (
	"fmt"
	"log/slog"
	"net/url"
)

// String returns a one-line summary of c without secrets.
func (c *Config) String() string {
	return fmt.Sprintf("listen %s, upstream %s, store %s, %d routes", c.Listen, c.Upstream, c.Store, len(c.Routes))
}

// Format prints c.String for every verb, so that %#v cannot reveal secrets.
func (c *Config) Format(f fmt.State, _ rune) { fmt.Fprint(f, c.String()) }

// LogValue implements slog.LogValuer. It omits secrets.
func (c *Config) LogValue() slog.Value {
	routes := make([]string, len(c.Routes))
	for i, r := range c.Routes {
		routes[i] = r.String()
	}
	return slog.GroupValue(
		slog.String("listen", c.Listen), slog.String("health", c.Health), slog.String("admin", c.Admin),
		slog.String("state_dir", c.StateDir), slog.String("journal_dir", c.JournalDir), slog.String("upstream", c.Upstream.String()),
		slog.String("store", c.Store.String()), slog.String("namespace", c.Namespace), slog.Any("routes", routes),
	)
}

// String returns the route's name, mode and path.
func (r *Route) String() string { return fmt.Sprintf("%s %s %s", r.Name, r.ModeName(), r.Path) }

// LogValue implements slog.LogValuer.
func (r *Route) LogValue() slog.Value { return slog.StringValue(r.String()) }

// String returns the upstream's URL as it is written in the configuration.
func (up Upstream) String() string {
	s := up.Scheme + "://" + up.Address
	if up.Address != "" && up.Address[0] == '/' {
		s = map[string]string{"unix": "http+unix:", "fcgi": "fcgi+unix:"}[up.Scheme] + up.Address
	}
	if up.Root != "" {
		s += "?root=" + up.Root
	}
	return s
}

// String returns the store's URL or file path, without the user, password and query.
func (s Store) String() string {
	if s.Path != "" {
		return s.Kind + ":" + s.Path
	}
	u, err := url.Parse(s.URL)
	if err != nil {
		return s.Kind
	}
	return (&url.URL{Scheme: u.Scheme, Host: u.Host, Path: u.Path}).String()
}

// Format prints s.String for every verb, so that %#v cannot reveal the password.
func (s Store) Format(f fmt.State, _ rune) { fmt.Fprint(f, s.String()) }

// LogValue implements slog.LogValuer. It omits credentials.
func (s Store) LogValue() slog.Value { return slog.StringValue(s.String()) }
