package configfile

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"oncegate/config"
	"oncegate/transport/routing"
)

// disable turns off whatever depends on the settings in errs.
func disable(c *config.Config, errs Errors) {
	c.Disabled.Errors = map[string]string{}
	c.Disabled.Cause = errs.err()
	for _, e := range errs {
		disableSection(c, e)
	}
	disableRoutes(c, errs)
}

// isWorse reports whether next has an error in a setting that is valid in c, or disables a
// route or queue that works in c.
func isWorse(next, c *config.Config) bool {
	before, _ := errors.AsType[Errors](c.Disabled.Cause)
	after, _ := errors.AsType[Errors](next.Disabled.Cause)
	isNew := func(e Error) bool { return !slices.ContainsFunc(before, e.sameSetting) }
	return slices.ContainsFunc(after, isNew) || slices.ContainsFunc(c.RoutesAndQueues(), next.Disabled.Has)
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
func disableSection(c *config.Config, e Error) {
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
		disableStore(c, errors.New(e.String()))
	case e.Section.Has(SectionJobs):
		c.Claims = config.Claims{}
	case e.Section.Has(SectionPages):
		c.Pages = nil
	case e.Section.Has(SectionAdmin):
		c.AdminTokens = nil
	}
	noteDisabled(&c.Disabled, "", e.String())
}

func disableStore(c *config.Config, cause error) {
	c.Disabled.Store = cmp.Or(c.Disabled.Store, cause)
	c.Store = config.Store{} // a URL that was misread may have part of the password in its path
	c.EncryptionKeys = nil
	c.DeliveryLogRetention = 0
	if !visible64.MatchString(c.Namespace) {
		c.Namespace = DefaultNamespace
	}
}

// affects reports whether the route or queue r depends on the setting that e is about.
func (e Error) affects(r *config.Route) bool {
	switch {
	case e.Route != "":
		return e.Route == r.Name
	case e.Section.Has(SectionAgent):
		return r.Agent.On()
	}
	return e.Section.Has(sectionsOfRoutes)
}

// disableRoutes moves the routes and queues that errs affect to c.Disabled.
func disableRoutes(c *config.Config, errs Errors) {
	invalid := map[string]Section{} // by route
	for _, e := range errs {
		invalid[e.Route] |= e.Section
		for _, r := range c.RoutesAndQueues() {
			if e.affects(r) {
				noteDisabled(&c.Disabled, r.Name, e.String())
			}
		}
	}
	for _, r := range c.Routes {
		if invalid[r.Name].Has(SectionMode | SectionUpstream) {
			r.Handling = config.HandleDirect // its deliveries must not, or cannot, be forwarded
		}
		if invalid[r.Name].Has(SectionUpstream) {
			r.Upstream = config.Upstream{}
		}
	}
	disableRelated(c)
	removeDisabled(c)
}

// noteDisabled records why a route or queue is disabled, unless it already has a reason.
func noteDisabled(d *config.Disabled, name, message string) {
	d.Errors[name] = cmp.Or(d.Errors[name], message)
}

// disableRelated also disables whatever shares a URL or a scope with a disabled route. It would
// reject that route's deliveries as forged, or deliver its stored events under other rules.
func disableRelated(c *config.Config) {
	all := c.RoutesAndQueues()
	for before := 0; before != len(c.Disabled.Errors); {
		before = len(c.Disabled.Errors)
		for _, r := range all {
			related := func(other *config.Route) bool {
				return c.Disabled.Has(other) && (r.Scope == other.Scope || overlap(r.Pattern, other.Pattern))
			}
			if i := slices.IndexFunc(all, related); i >= 0 {
				noteDisabled(&c.Disabled, r.Name, c.Disabled.Errors[all[i].Name])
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
func removeDisabled(c *config.Config) {
	d := &c.Disabled
	for _, r := range c.Routes {
		if d.Has(r) {
			d.Routes = append(d.Routes, standIn(c, r))
		}
	}
	for _, q := range c.Queues {
		if d.Has(q.Route) {
			route := &config.Route{Name: q.Name, Path: q.Path, AlsoPage: q.AlsoPage, Handling: config.HandleDirect, Upstream: c.Upstream, Disabled: true}
			d.Queues = append(d.Queues, &config.Queue{Route: route, Host: q.Host})
		}
	}
	c.Routes = slices.DeleteFunc(c.Routes, d.Has)
	c.Queues = slices.DeleteFunc(c.Queues, func(q *config.Queue) bool { return d.Has(q.Route) })
}

// standIn returns the route that replaces r while r is disabled. A route that would have
// forwarded every delivery is turned off. Any other rejects its deliveries.
func standIn(c *config.Config, r *config.Route) *config.Route {
	s := &config.Route{
		Name: r.Name, Scope: r.Scope, Path: r.Path, Pattern: r.Pattern, Methods: r.Methods, AlsoPage: r.AlsoPage,
		Statuses: r.Statuses, EmptyErrorBody: r.EmptyErrorBody,
		Upstream: r.Upstream, Handling: config.HandleOff, Disabled: true,
	}
	s.VerifiesNothing = r.VerifiesNothing // such a route lets page views through
	enforces := func(other *config.Route) bool {
		forwardsAll := other.Handling == config.HandleObserve || other.Handling == config.HandleOff || other.Run == config.RunTurns
		return !forwardsAll && overlap(r.Pattern, other.Pattern)
	}
	if slices.ContainsFunc(c.Routes, enforces) {
		s.Handling = config.HandleDirect
	}
	return s
}
