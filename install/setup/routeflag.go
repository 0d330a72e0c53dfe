package setup

import (
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"oncegate/admin/doctor"
	"oncegate/config"
	"oncegate/config/configfile"
	"oncegate/install/setup/phpapp"
	"oncegate/transport/routing"
)

// fromFlag is the Source of a webhook that the user specified with --route.
const fromFlag = "--route"

// parseRoute parses the value of a --route flag. origins are the site's URLs.
func (p *Plan) parseRoute(route string, origins []*url.URL) (phpapp.Webhook, error) {
	name, location, ok := strings.Cut(route, "=")
	origin, path := configfile.CutOrigin(location)
	w := phpapp.Webhook{Path: path, Source: fromFlag}
	w.Provider, w.TakesTurns = configfile.CutTurns(name)
	if !ok || !strings.HasPrefix(path, "/") {
		return w, errors.New("--route must be PROVIDER=URL, with the URL that you gave the provider, such as --route 'stripe=/?give-listener=stripe'")
	}
	if _, err := p.providers.Get(w.Provider); err != nil && !w.TakesTurns {
		return w, fmt.Errorf("--route %s: unknown provider; use a name from `oncegate providers` or a provider file such as acme.yaml; "+
			"if the app verifies this sender itself, use --route %s:turns=URL to make its requests only take turns", name, name)
	}
	// An earlier run has checked its own routes, and the site's domain may have changed since.
	isNew := slices.ContainsFunc(p.given.Routes, func(given string) bool { return strings.HasSuffix(given, "="+location) })
	if origin == "" || !isNew {
		return w, nil
	}
	if p.isMultisite() {
		return w, fmt.Errorf("--route %s: every site of a WordPress multisite gets this route, so remove the site's address from the URL", name)
	}
	given, ok := config.ParseOrigin(origin)
	if !ok || !slices.ContainsFunc(origins, func(u *url.URL) bool { return strings.EqualFold(u.Hostname(), given.Hostname()) }) {
		return w, fmt.Errorf("--route %s: the URL does not belong to %s; check the app's folder, or name the site with --public", name, origins[0])
	}
	return w, nil
}

// replace returns hooks with w at the end, and without the webhooks that w replaces. w keeps the
// name of a replaced route, because the route's claims are stored under it.
func (p *Plan) replace(hooks []phpapp.Webhook, w phpapp.Webhook) []phpapp.Webhook {
	hooks = slices.DeleteFunc(hooks, func(earlier phpapp.Webhook) bool {
		if !replaces(w, earlier) {
			return false
		}
		p.moveEndpoints(earlier.Path, w.Path)
		return true
	})
	return append(hooks, w)
}

// replaces reports whether w is another spelling of an earlier webhook's URL, or covers that URL
// with a wildcard.
func replaces(w, earlier phpapp.Webhook) bool {
	if w.Path == earlier.Path {
		return true
	}
	if w.Source != fromFlag {
		return false
	}
	if prefix, _ := phpapp.Prefix(w.Path); prefix != "" {
		earlierPrefix, _ := phpapp.Prefix(earlier.Path)
		return earlierPrefix == prefix ||
			earlier.Source == fromFlag && earlier.Provider == w.Provider && strings.HasPrefix(earlier.Path, prefix)
	}
	if isWooCommerceStripe(w) && earlier.Path == phpapp.WooCommerceStripe {
		return true
	}
	pattern := routing.ParseURL(w.Path, nil)
	forms := append(pattern.EquivalentURLForms(), pattern.URLForm())
	return slices.ContainsFunc(forms, func(form routing.URLForm) bool { return form.Accepts(earlier.Path, nil) })
}

// moveEndpoints gives the routes for one path to another.
func (p *Plan) moveEndpoints(from, to string) {
	for _, where := range slices.Sorted(maps.Keys(p.Endpoints)) {
		site, ok := strings.CutSuffix(where, from)
		if !ok || strings.HasPrefix(site, "/") || from == to {
			continue
		}
		p.Endpoints[site+to] = append(p.Endpoints[site+to], p.Endpoints[where]...)
		delete(p.Endpoints, where)
	}
}

// skip reports that a webhook cannot get a route. That is an error if the user asked for the route.
func (p *Plan) skip(w phpapp.Webhook, problem, advice string) error {
	if w.Source == fromFlag {
		pattern := routing.ParseURL(w.Path, nil) // its text omits the values that may be secret
		return fmt.Errorf("nothing was changed, because the --route for %q cannot be installed: %s; %s", address(w.Hosts, pattern.String()), problem, advice)
	}
	p.note(doctor.Warning, "webhook", address(w.Hosts, w.Path), "skipped: "+problem, advice)
	return nil
}

// noteFixedValues warns about the parts of a pasted URL that may differ in the next delivery.
func (p *Plan) noteFixedValues(w phpapp.Webhook, route *config.Route) {
	if w.Source != fromFlag {
		return
	}
	pattern := route.Pattern
	var wildcards []string
	for _, field := range pattern.Query {
		if len(field.In) > 0 && field.In[0] != "" {
			wildcards = append(wildcards, field.Query+"=*")
		}
	}
	if wildcards != nil {
		p.note(doctor.Warning, "webhook", pattern.String(), "the URL has further query fields with fixed values",
			"if a value changes with each order or is secret, repeat the --route with "+strings.Join(wildcards, " or ")+" in its place")
	}
	parts := strings.FieldsFunc(pattern.String(), func(r rune) bool { return strings.ContainsRune("/?&=", r) })
	if i := slices.IndexFunc(parts, routing.LooksLikeID); i >= 0 {
		p.note(doctor.Warning, "webhook", pattern.String(), "if "+parts[i]+" changes with each order, the other orders' webhooks are NOT protected",
			"in that case, repeat the --route with * in its place")
	}
}
