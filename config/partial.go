package config

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strings"

	"oncegate/internal/strictyaml"
	"oncegate/transport/routing"
)

// Disabled describes the parts of a configuration that [LoadPartial] left out.
type Disabled struct {
	// Routes and Queues have only the fields that are needed to recognize their requests.
	Routes []*Route
	Queues []*Queue
	// Store is not nil if the store must not be opened.
	Store error
	// Errors has the first error of each disabled route or queue, by name. The key "" has the
	// first error in any other setting. The messages contain no secrets.
	Errors map[string]string
}

// LoadPartial is like [Load], for a process that must serve the site's pages whatever else is
// wrong. It moves the parts that have errors to Config.Disabled, and adds the errors to
// Config.Warnings. It fails like Load if pages cannot be forwarded or cannot be told from
// webhooks.
func LoadPartial(o Options) (*Config, error) {
	l := &loader{options: o, set: map[string]string{}}
	c := l.load()
	knowsPaths := c != nil && l.knowsPaths(c)
	l.hideValues()
	l.errs.Sort()
	if len(l.errs) == 0 {
		return l.finish(c), nil
	}
	if !knowsPaths || len(l.errs) >= maxErrors { // a route whose error was dropped would look valid
		return nil, l.errs.Err()
	}
	c.Disabled.Errors = map[string]string{}
	for _, e := range l.errs {
		if !c.disable(l.settingOf(e), e.String()) {
			return nil, l.errs.Err()
		}
		l.warnings = append(l.warnings, e.String())
	}
	c.disableRelated()
	l.removeDisabled(c)
	return l.finish(c), nil
}

// pathSetting matches the settings that select a route's requests, and misspellings that begin
// like them.
var pathSetting = regexp.MustCompile(`^routes\.[^.]+\.(path|host|match)`)

// knowsPaths reports whether the requests of every route and queue can be recognized. Call it
// before sorting l.errs.
func (l *loader) knowsPaths(c *Config) bool {
	if len(c.Routes) != len(l.order) || len(c.Queues) != len(l.top.Queues) {
		return false
	}
	if slices.ContainsFunc(l.errs[:l.decodeErrors], func(e strictyaml.FieldError) bool { return pathSetting.MatchString(e.Field) }) {
		return false
	}
	// Compile the patterns again, because l also has errors for readable paths that conflict.
	var patterns loader
	for name, spec := range l.top.Routes {
		patterns.pattern(name, spec)
	}
	pathless := func(q *Queue) bool { return l.hasError("queues." + q.Name + ".path") }
	return len(patterns.errs) == 0 && !slices.ContainsFunc(c.Queues, pathless)
}

// envFileSetting stands for the --env-file in the result of settingOf.
const envFileSetting = "--env-file"

// settingOf returns the setting that e is about, such as "routes.stripe.secrets", even if a
// variable or a flag has set it.
func (l *loader) settingOf(e strictyaml.FieldError) string {
	switch e.File {
	case "", l.file:
	case l.options.EnvFile:
		return envFileSetting
	default:
		return "providers_dir"
	}
	field, _, _ := strings.Cut(e.Field, "[")
	for setting, by := range l.set {
		if by == field {
			return setting
		}
	}
	return field
}

// disable turns off whatever depends on an invalid setting. It returns false if pages may
// depend on the setting.
func (c *Config) disable(setting, message string) bool {
	top, rest, _ := strings.Cut(setting, ".")
	switch top {
	case "routes", "queues":
		name, inner, _ := strings.Cut(rest, ".")
		c.Disabled.note(name, message)
		c.distrustMode(name, inner)
		return name != ""
	case "agent_key_file":
		c.AgentKey = nil
		for _, r := range c.RoutesAndQueues() {
			if r.Agent.On() {
				c.Disabled.note(r.Name, message)
			}
		}
		return true
	case "mode", "public_url", "providers_dir", "presets", "objects":
		c.Pages = nil
		for _, r := range c.RoutesAndQueues() {
			c.Disabled.note(r.Name, message)
		}
		return true
	case "store", "namespace", "encryption_keys", envFileSetting: // that file may name the store
		c.Disabled.Store = cmp.Or(c.Disabled.Store, errors.New(message))
		c.Store = Store{} // a URL that was misread may have part of the password in its path
		c.Namespace = "default"
		c.EncryptionKeys = nil
		c.DeliveryLogRetention = 0
	case "scopes", "claims", "claims_tokens", "claims_users":
		c.Claims = Claims{}
	case "pages":
		c.Pages = nil
	case "admin_tokens":
		c.AdminTokens = nil
	case "notify", "admin_url":
		// The invalid values have already been left out.
	default:
		return false
	}
	c.Disabled.note("", message)
	return true
}

func (d *Disabled) note(name, message string) { d.Errors[name] = cmp.Or(d.Errors[name], message) }

func (d *Disabled) has(r *Route) bool { return d.Errors[r.Name] != "" }

// distrustMode treats the named route as enforced if its invalid setting is mode, or may be a
// misspelling of it.
func (c *Config) distrustMode(name, setting string) {
	setting, _, _ = strings.Cut(setting, ".")
	if _, known := findSetting(&routeSpec{}, setting); known && setting != "mode" {
		return
	}
	for _, r := range c.Routes {
		if r.Name == name {
			r.Mode = ModeEnforce
		}
	}
}

// disableRelated also disables whatever shares a URL or a scope with a disabled route. It would
// reject that route's deliveries as forged, or deliver its stored events under other rules.
func (c *Config) disableRelated() {
	all := c.RoutesAndQueues()
	for before := 0; before != len(c.Disabled.Errors); {
		before = len(c.Disabled.Errors)
		for _, r := range all {
			related := func(other *Route) bool {
				return c.Disabled.has(other) && (r.Scope == other.Scope || overlap(r.Pattern, other.Pattern))
			}
			if i := slices.IndexFunc(all, related); i >= 0 {
				c.Disabled.note(r.Name, c.Disabled.Errors[all[i].Name])
			}
		}
	}
}

// overlap reports whether two patterns have the same path and can match the same request.
func overlap(a, b routing.Pattern) bool {
	samePath := a.Path != "" && a.Prefix == b.Prefix && strings.EqualFold(a.Path, b.Path)
	return samePath && shareHost(a, b) && !routing.Exclusive(a.Match, b.Match)
}

// removeDisabled moves the routes and queues that have errors to c.Disabled.
func (l *loader) removeDisabled(c *Config) {
	d := &c.Disabled
	for _, r := range c.Routes {
		if d.has(r) {
			d.Routes = append(d.Routes, l.standIn(c, r))
		}
	}
	for _, q := range c.Queues {
		if d.has(q.Route) {
			route := &Route{Name: q.Name, Path: q.Path, AlsoPage: q.AlsoPage, Mode: ModeEnforce, Upstream: c.Upstream, Disabled: true}
			d.Queues = append(d.Queues, &Queue{Route: route, Host: q.Host})
		}
	}
	c.Routes = slices.DeleteFunc(c.Routes, d.has)
	c.Queues = slices.DeleteFunc(c.Queues, func(q *Queue) bool { return d.has(q.Route) })
}

// standIn returns the route that replaces r while r is disabled. A route that would have
// forwarded every delivery is turned off. Any other rejects its deliveries.
func (l *loader) standIn(c *Config, r *Route) *Route {
	s := &Route{
		Name: r.Name, Scope: r.Scope, Path: r.Path, Pattern: r.Pattern, Methods: r.Methods, AlsoPage: r.AlsoPage,
		Statuses: r.Statuses, EmptyErrorBody: r.EmptyErrorBody,
		Upstream: r.Upstream, Mode: ModeOff, Disabled: true,
	}
	s.verifiesNothing = r.verifiesNothing // such a route lets page views through
	enforces := func(other *Route) bool {
		return other.Mode != ModeObserve && other.Mode != ModeOff && overlap(r.Pattern, other.Pattern)
	}
	if slices.ContainsFunc(c.Routes, enforces) {
		s.Mode = ModeEnforce
	}
	if l.hasError("routes." + r.Name + ".upstream") {
		s.Mode = ModeEnforce
		s.Upstream = Upstream{}
	}
	return s
}
