package inject

import (
	"fmt"
	"net/url"
	"path"
	"slices"
	"strings"

	"oncegate/config"
	"oncegate/transport/routing"
)

// A target is a URL whose requests must reach the sidecar.
type target struct {
	owner  string // such as "route stripe"
	path   string
	prefix bool // the target includes everything below path, which ends in a slash
	// query is set only if it is needed to tell the target from the site's pages.
	query   []queryField
	hosts   []string // empty for every host
	methods []string
	// optional is true if the target need not be public.
	optional bool
}

type queryField struct{ name, value string }

// stripePlugin selects WooCommerce's Stripe plugin, which ignores requests for /wc-api/wc_stripe.
var stripePlugin = queryField{"wc-api", "wc_stripe"}

// targets returns the URLs of all routes and queues, and of pages that take an object lock.
func (e *editor) targets() (all []target, _ error) {
	add := func(t target, p routing.Pattern) error {
		found, err := t.at(p)
		all = append(all, found...)
		return err
	}
	for _, r := range e.config.Routes {
		t := target{owner: "route " + r.Name, hosts: r.Pattern.Hosts, methods: r.Methods}
		if err := add(t, r.Pattern); err != nil {
			return nil, err
		}
		t.optional = true
		for _, text := range r.Expected.AcceptURLs {
			if err := add(t, acceptedPattern(text)); err != nil {
				return nil, err
			}
		}
	}
	for _, page := range e.config.Pages {
		if page.Path == "" {
			return nil, fmt.Errorf("page %s has path_matches, which an Ingress cannot express; use --whole-site, or use --pods-only and route the paths yourself", page.Name)
		}
		if err := add(target{owner: "page " + page.Name, methods: page.Methods}, page.Pattern); err != nil {
			return nil, err
		}
	}
	return append(all, e.queueTargets(e.config.Queues)...), nil
}

// queueTargets returns the handlers of queues, for which the sidecar rejects public requests.
func (e *editor) queueTargets(queues []*config.Queue) (all []target) {
	for _, q := range queues {
		t := target{owner: "queue " + q.Name, path: routing.PatternFor(q.Path).Path, optional: true}
		if t.sharesPathWithPages() {
			e.warn("the handler of queue %s stays open to the public, because pages have the same path; give it its own path", q.Name)
			continue
		}
		all = append(all, t)
	}
	return all
}

// acceptedPattern converts an entry of accept_urls.
func acceptedPattern(text string) routing.Pattern {
	p, _, _ := strings.Cut(text, "?")
	if p, ok := strings.CutSuffix(p, "*"); ok {
		return routing.Pattern{Path: p, Prefix: true}
	}
	return routing.ParseURL(text, nil)
}

// at returns copies of t for the pattern p: one for each query that selects its handler.
func (t target) at(p routing.Pattern) ([]target, error) {
	if p.Path == "" {
		return nil, fmt.Errorf("the path of %s uses a variable that only the pod knows; write the path itself", t.owner)
	}
	if folder, _, inPath := strings.Cut(p.Path, "/wc-api/"); inPath && p.IsStripePlugin() {
		p = routing.ParseURL(folder+"/?"+stripePlugin.name+"="+stripePlugin.value, nil)
	}
	if p.Prefix && !strings.HasSuffix(p.Path, "/") {
		return nil, fmt.Errorf("the prefix %s of %s must end with a slash, because controllers match only whole path segments; change it, or use --whole-site", p.Path, t.owner)
	}
	t.path, _, _ = strings.Cut(p.Target(), "?")
	t.prefix = p.Prefix
	conditions := filter(p.Match, func(c routing.Condition) bool { return c.Query != "" })
	byQuery := slices.ContainsFunc(conditions, func(c routing.Condition) bool { return routing.MaySelectHandler(p.Path, c.Query) })
	if sharesScript(p) || !byQuery {
		if t.prefix && t.path == "/" {
			return nil, fmt.Errorf("%s matches every path, so all pages would pass through the sidecar; if you want that, use --whole-site", t.owner)
		}
		return []target{t}, nil
	}
	t.prefix = false
	all := []target{t}
	for _, c := range conditions {
		if len(c.In) == 0 {
			return nil, fmt.Errorf("%s accepts any value of %s, which controllers cannot all match; list the values, or use --whole-site", t.owner, c.Query)
		}
		var extended []target
		for _, t := range all {
			query := t.query
			for _, value := range c.In {
				t.query = append(slices.Clip(query), queryField{c.Query, value})
				extended = append(extended, t)
			}
		}
		if all = extended; len(all) > maxRules {
			return nil, fmt.Errorf("%s matches too many queries to list; use --whole-site", t.owner)
		}
	}
	return all, nil
}

// sharesScript reports whether p selects only some requests of a script such as admin-ajax.php.
// Such a script serves few pages, so all of its requests pass through the sidecar.
func sharesScript(p routing.Pattern) bool {
	isScript := path.Ext(p.Path) != "" && path.Base(p.Path) != "index.php"
	return isScript && slices.ContainsFunc(p.Match, func(c routing.Condition) bool { return c.Query != "" })
}

// String returns the target's path and query.
func (t target) String() string {
	var fields []string
	for _, f := range t.query {
		fields = append(fields, url.QueryEscape(f.name)+"="+url.QueryEscape(f.value))
	}
	return strings.TrimSuffix(t.path+"?"+strings.Join(fields, "&"), "?")
}

// sharesPathWithPages reports whether a prefix of the target's path would match the site's pages.
func (t target) sharesPathWithPages() bool {
	return len(t.query) > 0 || t.path == "/" || strings.TrimSuffix(t.path, "/") == "/index.php"
}

// sample returns the path of a typical request.
func (t target) sample() string {
	if t.prefix {
		return t.path + "_"
	}
	return t.path
}

// includes reports whether a rule for the given path is about the target, and not about more.
func (t target) includes(rulePath string) bool {
	if t.prefix {
		return isBelow(rulePath, t.path)
	}
	return strings.TrimSuffix(rulePath, "/") == strings.TrimSuffix(t.path, "/")
}

// mayUse reports whether the target's requests may have a host that a rule's host matches.
func (t target) mayUse(ruleHost string) bool {
	return len(t.hosts) == 0 || slices.ContainsFunc(t.hosts, func(host string) bool { return coversHost(ruleHost, host) })
}

// isBelow reports whether p starts with the whole path segments of prefix.
func isBelow(p, prefix string) bool {
	return strings.HasPrefix(p+"/", strings.TrimSuffix(prefix, "/")+"/")
}

// coversHost reports whether a rule's host matches every host that other does. Either may be a
// wildcard such as *.example, or empty for every host.
func coversHost(ruleHost, other string) bool {
	if suffix, ok := strings.CutPrefix(ruleHost, "*"); ok {
		return strings.HasSuffix(other, suffix)
	}
	return ruleHost == "" || ruleHost == other
}
