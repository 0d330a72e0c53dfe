package config

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"oncegate/transport/routing"
)

// Disabled describes the parts of a configuration that [Load] left out because of errors. See
// [ForPages].
type Disabled struct {
	// Routes and Queues have only the fields that are needed to recognize their requests.
	Routes []*Route
	Queues []*Queue
	// Store is not nil if the store must not be opened.
	Store error
	// Errors has the first error of each disabled route or queue, by name. The key "" has the
	// first error in any other setting. The messages contain no secrets.
	Errors map[string]string

	causes Errors // all errors of the configuration
}

// disable turns off whatever depends on the settings in errs.
func (c *Config) disable(errs Errors) {
	c.Disabled.Errors = map[string]string{}
	c.Disabled.causes = errs
	for _, e := range errs {
		c.disableSection(e)
	}
	c.disableRoutes(errs)
}

// worsenedBy reports whether next has an error in a setting that is valid in c, or disables a
// route or queue that works in c.
func (c *Config) worsenedBy(next *Config) bool {
	isNew := func(e Error) bool { return !slices.ContainsFunc(c.Disabled.causes, e.sameSetting) }
	return slices.ContainsFunc(next.Disabled.causes, isNew) || slices.ContainsFunc(c.RoutesAndQueues(), next.Disabled.has)
}

// sameSetting reports whether two errors are about the same setting.
func (e Error) sameSetting(other Error) bool {
	if e.Route == "" {
		return e.File == other.File && e.setting == other.setting
	}
	// The route is disabled as a whole, so it does not matter which entry of a list is invalid.
	return listIndex.ReplaceAllString(e.setting, "") == listIndex.ReplaceAllString(other.setting, "")
}

// sectionsOfRoutes are the sections that affect one route or queue, or all of them if an error
// names none.
const sectionsOfRoutes = SectionProviders | SectionPaths | SectionMode | SectionUpstream | SectionSecrets | SectionRoutes

// disableSection turns off what e affects besides routes and queues.
func (c *Config) disableSection(e Error) {
	switch {
	case e.Route != "":
		return
	case e.Section.Has(SectionAgent):
		c.AgentKey = nil
		return
	case e.Section.Has(sectionsOfRoutes):
		c.Pages = nil
		return
	case e.Section.Has(SectionStore | SectionNamespace):
		c.disableStore(errors.New(e.String()))
	case e.Section.Has(SectionJobs):
		c.Claims = Claims{}
	case e.Section.Has(SectionPages):
		c.Pages = nil
	case e.Section.Has(SectionAdmin):
		c.AdminTokens = nil
	}
	c.Disabled.note("", e.String())
}

func (c *Config) disableStore(cause error) {
	c.Disabled.Store = cmp.Or(c.Disabled.Store, cause)
	c.Store = Store{} // a URL that was misread may have part of the password in its path
	c.EncryptionKeys = nil
	c.DeliveryLogRetention = 0
	if !visible64.MatchString(c.Namespace) {
		c.Namespace = DefaultNamespace
	}
}

// affects reports whether the route or queue r depends on the setting that e is about.
func (e Error) affects(r *Route) bool {
	switch {
	case e.Route != "":
		return e.Route == r.Name
	case e.Section.Has(SectionAgent):
		return r.Agent.On()
	}
	return e.Section.Has(sectionsOfRoutes)
}

// disableRoutes moves the routes and queues that errs affect to c.Disabled.
func (c *Config) disableRoutes(errs Errors) {
	invalid := map[string]Section{} // by route
	for _, e := range errs {
		invalid[e.Route] |= e.Section
		for _, r := range c.RoutesAndQueues() {
			if e.affects(r) {
				c.Disabled.note(r.Name, e.String())
			}
		}
	}
	for _, r := range c.Routes {
		if invalid[r.Name].Has(SectionMode | SectionUpstream) {
			r.Handling = HandleDirect // its deliveries must not, or cannot, be forwarded
		}
		if invalid[r.Name].Has(SectionUpstream) {
			r.Upstream = Upstream{}
		}
	}
	c.disableRelated()
	c.removeDisabled()
}

func (d *Disabled) note(name, message string) { d.Errors[name] = cmp.Or(d.Errors[name], message) }

func (d *Disabled) has(r *Route) bool { return d.Errors[r.Name] != "" }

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
func (c *Config) removeDisabled() {
	d := &c.Disabled
	for _, r := range c.Routes {
		if d.has(r) {
			d.Routes = append(d.Routes, c.standIn(r))
		}
	}
	for _, q := range c.Queues {
		if d.has(q.Route) {
			route := &Route{Name: q.Name, Path: q.Path, AlsoPage: q.AlsoPage, Handling: HandleDirect, Upstream: c.Upstream, Disabled: true}
			d.Queues = append(d.Queues, &Queue{Route: route, Host: q.Host})
		}
	}
	c.Routes = slices.DeleteFunc(c.Routes, d.has)
	c.Queues = slices.DeleteFunc(c.Queues, func(q *Queue) bool { return d.has(q.Route) })
}

// standIn returns the route that replaces r while r is disabled. A route that would have
// forwarded every delivery is turned off. Any other rejects its deliveries.
func (c *Config) standIn(r *Route) *Route {
	s := &Route{
		Name: r.Name, Scope: r.Scope, Path: r.Path, Pattern: r.Pattern, Methods: r.Methods, AlsoPage: r.AlsoPage,
		Statuses: r.Statuses, EmptyErrorBody: r.EmptyErrorBody,
		Upstream: r.Upstream, Handling: HandleOff, Disabled: true,
	}
	s.verifiesNothing = r.verifiesNothing // such a route lets page views through
	enforces := func(other *Route) bool {
		forwardsAll := other.Handling == HandleObserve || other.Handling == HandleOff || other.Run == RunTurns
		return !forwardsAll && overlap(r.Pattern, other.Pattern)
	}
	if slices.ContainsFunc(c.Routes, enforces) {
		s.Handling = HandleDirect
	}
	return s
}
