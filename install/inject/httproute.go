package inject

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"
)

// This file follows https://gateway-api.sigs.k8s.io/reference/spec/#httprouterule.

// maxRules is the number of rules that an HTTPRoute may have.
const maxRules = 16

// The types of an HTTPRoute's path match.
const (
	matchExact  = "Exact"
	matchPrefix = "PathPrefix"
	matchRegexp = "RegularExpression"
)

type httpRoute struct {
	*manifest `yaml:"-"`
	Parents   []parentRef `yaml:"parentRefs"`
	Hostnames []string
}

type parentRef struct {
	Name, Namespace, Port string
	SectionName           string `yaml:"sectionName"`
}

// An httpRule is one rule of an HTTPRoute.
type httpRule struct {
	route    *httpRoute
	node     *yaml.Node
	backends []backend // one for each item of backendRefs
}

// An httpMatch is one of a rule's alternative sets of conditions.
type httpMatch struct {
	rule *httpRule
	node *yaml.Node // empty if the rule has no matches, and therefore matches everything

	Path        struct{ Type, Value string }
	Method      string
	Headers     []fieldMatch
	QueryParams []fieldMatch `yaml:"queryParams"`
}

type fieldMatch struct{ Type, Name, Value string }

// httpMatches returns the matches of all HTTPRoutes, in the order of their rules.
func (e *editor) httpMatches() (all []*httpMatch, _ error) {
	for _, m := range e.ofKind("HTTPRoute") {
		route := &httpRoute{manifest: m}
		if err := m.decodeSpec(route); err != nil {
			return nil, err
		}
		if len(route.Hostnames) == 0 {
			route.Hostnames = []string{""}
		}
		for _, n := range find(m.node, "spec", "rules").Content {
			rule := &httpRule{route: route, node: n}
			for _, ref := range find(n, "backendRefs").Content {
				rule.backends = append(rule.backends, e.backendOf(m, ref))
			}
			nodes := find(n, "matches").Content
			if len(nodes) == 0 {
				nodes = []*yaml.Node{{Kind: yaml.MappingNode}}
			}
			for _, node := range nodes {
				match, err := rule.newMatch(node)
				if err != nil {
					return nil, err
				}
				all = append(all, match)
			}
		}
	}
	return all, nil
}

func (e *editor) backendOf(route *manifest, ref *yaml.Node) backend {
	name := find(ref, "name").Value
	if kind := find(ref, "kind").Value; kind != "" && kind != "Service" {
		return backend{name: kind + "/" + name}
	}
	from := &manifest{Metadata: metadata{Namespace: cmp.Or(find(ref, "namespace").Value, route.Metadata.Namespace)}}
	return e.backend(from, name, find(ref, "port").Value)
}

// newMatch decodes a match, and fills in the API's defaults.
func (r *httpRule) newMatch(n *yaml.Node) (*httpMatch, error) {
	m := &httpMatch{rule: r, node: n}
	if err := n.Decode(m); err != nil {
		return nil, fmt.Errorf("%s: %w", r.route, err)
	}
	m.Path.Type = cmp.Or(m.Path.Type, matchPrefix)
	m.Path.Value = cmp.Or(m.Path.Value, "/")
	for _, fields := range [][]fieldMatch{m.Headers, m.QueryParams} {
		for i := range fields {
			fields[i].Type = cmp.Or(fields[i].Type, matchExact)
		}
	}
	return m, nil
}

// app returns the app's Service if the rule sends requests to it directly, and otherwise nil.
func (r *httpRule) app() *manifest {
	for _, b := range r.backends {
		if b.app != nil {
			return b.app
		}
	}
	return nil
}

func (r *httpRule) reachesSidecar() bool {
	return slices.ContainsFunc(r.backends, func(b backend) bool { return b.sidecar })
}

// matches reports whether the match may apply to a request for t with the given path.
func (m *httpMatch) matches(t target, path string) bool {
	for _, f := range t.query {
		if slices.ContainsFunc(m.QueryParams, func(match fieldMatch) bool {
			return match.Type == matchExact && match.Name == f.name && match.Value != f.value
		}) {
			return false
		}
	}
	switch m.Path.Type {
	case matchExact:
		return m.Path.Value == path
	case matchPrefix:
		return isBelow(path, m.Path.Value)
	}
	if t.sharesPathWithPages() {
		return mayMatch(m.Path.Value, path)
	}
	return mayMatchBelow(m.Path.Value, path) // the new rule is a prefix
}

// compare returns a positive number if m takes precedence over other, and 0 if they tie.
func (m *httpMatch) compare(other *httpMatch) int {
	rank := func(m *httpMatch) []int {
		exactness := 0
		if m.Path.Type == matchExact {
			exactness = 1
		}
		return []int{exactness, len(strings.TrimSuffix(m.Path.Value, "/")), min(len(m.Method), 1), len(m.Headers), len(m.QueryParams)}
	}
	return slices.Compare(rank(m), rank(other))
}

// implies reports whether a request that meets m's conditions also meets those of other. It
// ignores their paths.
func (m *httpMatch) implies(other *httpMatch) bool {
	return cmp.Or(other.Method, m.Method) == m.Method && isSubset(other.Headers, m.Headers) && isSubset(other.QueryParams, m.QueryParams)
}

// overlaps reports whether some request may reach both routes.
func (r *httpRoute) overlaps(other *httpRoute) bool {
	sharesParent := anyPair(r.Parents, other.Parents, func(a, b parentRef) bool { return r.covers(a, other, b) || other.covers(b, r, a) })
	sharesHost := anyPair(r.Hostnames, other.Hostnames, func(a, b string) bool { return coversHost(a, b) || coversHost(b, a) })
	return r == other || sharesParent && sharesHost
}

// includes reports whether every request that reaches other also reaches r.
func (r *httpRoute) includes(other *httpRoute) bool {
	for _, b := range other.Parents {
		if !slices.ContainsFunc(r.Parents, func(a parentRef) bool { return r.covers(a, other, b) }) {
			return false
		}
	}
	// A wildcard is not enough, because a Gateway prefers the route with the more specific host.
	return isSubset(other.Hostnames, r.Hostnames)
}

// covers reports whether r's parent a has all the listeners of other's parent b.
func (r *httpRoute) covers(a parentRef, other *httpRoute, b parentRef) bool {
	here, there := cmp.Or(a.Namespace, r.Metadata.Namespace), cmp.Or(b.Namespace, other.Metadata.Namespace)
	sameGateway := a.Name == b.Name && (here == there || here == "" || there == "")
	return sameGateway && cmp.Or(a.SectionName, b.SectionName) == b.SectionName && cmp.Or(a.Port, b.Port) == b.Port
}

func isSubset[T comparable](part, whole []T) bool {
	return !slices.ContainsFunc(part, func(item T) bool { return !slices.Contains(whole, item) })
}

func anyPair[T any](as, bs []T, f func(a, b T) bool) bool {
	return slices.ContainsFunc(as, func(a T) bool { return slices.ContainsFunc(bs, func(b T) bool { return f(a, b) }) })
}

// narrow returns a copy of m that matches only t. It returns m itself if that needs no change.
func (m *httpMatch) narrow(t target) (*httpMatch, error) {
	n := expanded(m.node)
	changed := false
	if !t.includes(m.Path.Value) || t.sharesPathWithPages() && m.Path.Type != matchExact {
		kind := matchPrefix
		if t.sharesPathWithPages() {
			kind = matchExact
		}
		field(n, "path", "type").SetString(kind)
		field(n, "path", "value").SetString(t.path)
		changed = true
	}
	for _, f := range t.query {
		if slices.ContainsFunc(m.QueryParams, func(match fieldMatch) bool { return match.Name == f.name }) {
			continue
		}
		param := new(yaml.Node)
		setText(field(param, "name"), f.name)
		setText(field(param, "value"), f.value)
		params := field(n, "queryParams")
		setItems(params, append(params.Content, param))
		changed = true
	}
	if !changed {
		return m, nil
	}
	return m.rule.newMatch(n)
}

// routeHTTPRoutes sends t to the sidecar in each HTTPRoute that now sends it to the app. It copies
// each rule that does so, with its filters and other conditions, and narrows the copy to t.
func (e *editor) routeHTTPRoutes(t target, result *outcome) error {
	all, err := e.httpMatches()
	if err != nil {
		return err
	}
	all = filter(all, func(m *httpMatch) bool {
		concerned := m.matches(t, t.sample()) || t.includes(m.Path.Value) && m.matches(t, m.Path.Value)
		return concerned && slices.ContainsFunc(m.rule.route.Hostnames, t.mayUse)
	})
	var serving []*httpMatch // the matches that send t to the app
	narrowed := map[*httpMatch]*httpMatch{}
	for _, m := range all {
		n, err := m.narrow(t)
		if err != nil {
			return err
		}
		if e.skips(m.rule.route.manifest) || isShadowed(m, n, t, all) {
			continue
		}
		if m.rule.app() != nil {
			serving = append(serving, m)
			narrowed[m] = n
		} else if m.rule.reachesSidecar() && e.checking {
			if err := e.checkHTTPRule(m); err != nil {
				return err
			}
		}
		m.record(t, result)
	}
	for _, m := range serving {
		if err := e.checkHTTPRule(m); err != nil {
			return err
		}
		if err := e.checkPrecedence(m, t, all, narrowed); err != nil {
			return err
		}
	}
	for len(serving) > 0 {
		rule := serving[0].rule
		inRule := func(m *httpMatch) bool { return m.rule == rule }
		if err := e.copyRule(rule, t, filter(serving, inRule), narrowed); err != nil {
			return err
		}
		serving = slices.DeleteFunc(serving, inRule)
	}
	return nil
}

// rivals returns the matches in all that a Gateway may prefer to m for a request for t.
func (m *httpMatch) rivals(t target, all []*httpMatch) []*httpMatch {
	path := t.sample()
	if !m.matches(t, path) {
		path = m.Path.Value
	}
	return filter(all, func(other *httpMatch) bool {
		if other == m || !other.matches(t, path) || !other.rule.route.overlaps(m.rule.route) {
			return false
		}
		if m.Method != "" && other.Method != "" && m.Method != other.Method {
			return false
		}
		// A tie goes to the first rule of a route, and to the oldest route, which is unknown.
		losesTie := other.rule.route == m.rule.route && slices.Index(all, other) > slices.Index(all, m)
		order := other.compare(m)
		return order > 0 || order == 0 && !losesTie || other.Path.Type == matchRegexp
	})
}

// isShadowed reports whether another match takes all the requests for t that m matches. narrowed
// is the result of m.narrow.
func isShadowed(m, narrowed *httpMatch, t target, all []*httpMatch) bool {
	return slices.ContainsFunc(m.rivals(t, all), func(other *httpMatch) bool {
		certain := other.Path.Type != matchRegexp && (other.compare(m) > 0 || other.rule.route == m.rule.route)
		return certain && narrowed.implies(other) && other.rule.route.includes(m.rule.route)
	})
}

// record adds to result where m sends t.
func (m *httpMatch) record(t target, result *outcome) {
	if m.Method != "" && !slices.Contains(t.methods, m.Method) {
		return
	}
	if m.rule.app() != nil || m.rule.reachesSidecar() {
		result.routed = append(result.routed, m.rule.route.Hostnames...)
		return
	}
	text := fmt.Sprintf("%s answers it without a backend", m.rule.route)
	if len(m.rule.backends) > 0 {
		text = fmt.Sprintf("%s sends it to %s", m.rule.route, m.rule.backends[0].name)
	}
	for _, host := range m.rule.route.Hostnames {
		result.elsewhere[host] = text
	}
}

// checkPrecedence returns a doubt if the narrowed copy of m would take requests from a rival.
func (e *editor) checkPrecedence(m *httpMatch, t target, all []*httpMatch, narrowed map[*httpMatch]*httpMatch) error {
	if narrowed[m] == m {
		return nil
	}
	for _, rival := range m.rivals(t, all) {
		if rival.rule == m.rule || rival.rule.reachesSidecar() {
			continue
		}
		before := rival.compare(m)
		after := cmp.Or(narrowed[rival], rival).compare(narrowed[m])
		keepsOrder := after > 0 || after == 0 && before == 0
		if !keepsOrder || rival.Path.Type == matchRegexp {
			return &doubt{resource: m.rule.route.manifest, app: m.rule.app(),
				reason: fmt.Sprintf("cannot get a rule for %s, because it could take requests from a rule for %s in %s", t, rival.Path.Value, rival.rule.route)}
		}
	}
	return nil
}

// checkHTTPRule returns a doubt if m's rule, or a copy of it, may not bring webhooks to the sidecar intact.
func (e *editor) checkHTTPRule(m *httpMatch) error {
	rule, route := m.rule, m.rule.route
	d := &doubt{resource: route.manifest, app: rule.app()}
	if m.Path.Type == matchRegexp {
		d.reason = fmt.Sprintf("has the regular expression %s, which each controller ranks in its own way", m.Path.Value)
		d.remedy = "If a path of the type PathPrefix would do, use that instead."
		return d
	}
	filters := find(rule.node, "filters").Content
	for i, ref := range find(rule.node, "backendRefs").Content {
		filters = slices.Concat(filters, find(ref, "filters").Content)
		b := rule.backends[i]
		if b.app == nil && !b.sidecar && find(ref, "weight").Value != "0" {
			d.reason = fmt.Sprintf("sends some requests to %s, which has no sidecar", b.name)
			d.remedy = "If that is another version of the app, add its workload with --workload."
			return d
		}
	}
	for _, f := range filters {
		middleware := e.rewritingMiddleware("-" + find(f, "extensionRef", "name").Value + "@")
		if middleware != nil || len(find(f, "urlRewrite", "path").Content) > 0 {
			d.reason = "has a filter that changes the path, which could deliver webhooks to the wrong handler"
			return d
		}
	}
	// Policies, such as authentication, can attach to a rule by its name, which a copy cannot have.
	if name := find(rule.node, "name").Value; name != "" && rule.app() != nil {
		for _, other := range e.others {
			if !e.skips(other) && attachesTo(find(other.node, "spec"), route.Metadata.Name, name) {
				d.reason = fmt.Sprintf("has the rule %s, to which %s applies, but it would not apply to a copy of the rule", name, other)
				return d
			}
		}
	}
	return nil
}

// attachesTo reports whether a policy's spec targets the named rule of the named route.
func attachesTo(spec *yaml.Node, route, rule string) bool {
	refs := append([]*yaml.Node{find(spec, "targetRef")}, find(spec, "targetRefs").Content...)
	return slices.ContainsFunc(refs, func(ref *yaml.Node) bool {
		return find(ref, "name").Value == route && find(ref, "sectionName").Value == rule
	})
}

// copyRule inserts, before a rule, a copy that sends the narrowed forms of the given matches to the
// sidecar. A match that needed no narrowing moves to the copy.
func (e *editor) copyRule(rule *httpRule, t target, matches []*httpMatch, narrowed map[*httpMatch]*httpMatch) error {
	route := rule.route
	copied := expanded(rule.node)
	for i, ref := range find(copied, "backendRefs").Content {
		if app := rule.backends[i].app; app != nil {
			field(ref, "name").SetString(app.webhookServiceName())
			setNumber(field(ref, "port"), webhookPort)
		}
	}
	var nodes []*yaml.Node
	original := find(rule.node, "matches")
	hadMatches := len(original.Content) > 0
	for _, m := range matches {
		n := narrowed[m]
		nodes = append(nodes, n.node)
		original.Content = slices.DeleteFunc(original.Content, func(old *yaml.Node) bool { return old == n.node })
		e.describeRoute(route.manifest, route.Hostnames, t, rule.app(), n.Path.Type == matchPrefix)
	}
	setItems(field(copied, "matches"), nodes)
	if hadMatches && len(original.Content) == 0 {
		*rule.node = *copied
		return nil
	}
	rules := find(route.node, "spec", "rules")
	if len(rules.Content) >= maxRules {
		return &doubt{resource: route.manifest, app: rule.app(), reason: fmt.Sprintf("would have more than the %d rules that Kubernetes allows", maxRules),
			remedy: "Use a second HTTPRoute with the same parents and hosts."}
	}
	if name := find(copied, "name").Value; name != "" {
		remove(copied, "name")
		e.note("%s: the copy of rule %s has no name, so a policy for that name outside the input does not apply to it", route, name)
	}
	rules.Content = slices.Insert(rules.Content, slices.Index(rules.Content, rule.node), copied)
	return nil
}
