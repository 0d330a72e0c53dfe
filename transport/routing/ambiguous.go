package routing

import (
	"slices"
	"strings"

	"oncegate/delivery"
)

// Ambiguous reports whether different apps would assign the request to different routes.
// Such a request could pass one route's verification and then run another route's handler.
func (t *Table[R]) Ambiguous(r Request) bool {
	l := lookup{Request: r}
	l.path, l.query = cutTarget(r.Target)
	_, isPlain := plain(l.path)
	byQuery := l.query != "" && t.usesQuery
	if isPlain && !byQuery {
		return false
	}
	found := t.find(&l)
	other := func(e *entry[R]) bool { return found != nil && e != nil && e.number != found.number }
	if p, ok := unresolved(unescapeAll(l.path)); ok && other(t.find(&lookup{Request: r, path: p})) {
		return true
	}
	if found != nil && byQuery && t.selectsAnother(r, found) {
		return true
	}
	// WordPress and similar apps give the query precedence over the path.
	atRoot := lookup{Request: r, path: "/", query: l.query}
	e := t.nearest(&atRoot, func() *entry[R] { return bestMatch(&atRoot, t.siteWide) })
	return other(e) && slices.ContainsFunc(e.Match, func(c Condition) bool { return slices.Contains(pathFields, c.Query) })
}

// selectsAnother reports whether the query of a request that matches found also selects another
// route's handler by other fields. Two plugins of one app may then both run.
func (t *Table[R]) selectsAnother(r Request, found *entry[R]) bool {
	l := lookup{Request: r}
	_, l.query = cutTarget(r.Target)
	return slices.ContainsFunc(t.entries, func(e *entry[R]) bool {
		if e.number == found.number || !Independent(e.Match, found.Match) {
			return false
		}
		return e.ServesHost(r.Host) && l.score(e.Match) > noMatch && e.matchesPath(r)
	})
}

// MayReachOther reports whether a request that matches one route could run the handler of
// another route for which protected returns true.
//
// It is stricter than Ambiguous, and is meant for routes that accept unauthenticated
// requests. On those routes, rejecting a legitimate request does less harm than allowing a
// bypass.
func (t *Table[R]) MayReachOther(r Request, protected func(R) bool) bool {
	l := lookup{Request: r}
	l.path, l.query = cutTarget(r.Target)
	first, byPath := l, l
	byPath.byPath = true
	found := t.find(&first)
	rival := func(e *entry[R]) bool {
		return found != nil && e != nil && e.number != found.number && protected(e.route) && e.ServesHost(r.Host)
	}
	if found != nil {
		if t.rivalByPath(l, found, rival) || t.rivalOnOtherHost(l, found, protected) {
			return true
		}
	}
	if l.query == "" && len(t.impliedFields) == 0 {
		return false
	}
	all := interpretations(l.path)
	if rival(t.find(&byPath)) {
		return true
	}
	if l.query != "" && t.findInQuery(&l, all[0], rival) != nil {
		return true
	}
	l.addImpliedFields(t.impliedFields, all)
	return slices.ContainsFunc(t.entries, func(e *entry[R]) bool {
		return rival(e) && l.score(e.Match) > noMatch && !t.isException(&l, found.number, e) && e.matchesPath(r)
	})
}

// rivalByPath reports whether an app might read the path as belonging to a route other than
// found. Only routes for which rival returns true count. All of them are tried, because the
// app may match routes in a different order than oncegate.
func (t *Table[R]) rivalByPath(l lookup, found *entry[R], rival func(*entry[R]) bool) bool {
	one, isPlain := plain(l.path)
	if isPlain && one == found.Path {
		return false
	}
	_, served := cutDocumentRoot(one)
	if isPlain && found.Prefix && !served && !strings.Contains(one, ".") {
		return false
	}
	var all, stripped []string
	for _, e := range t.entries {
		if !rival(e) {
			continue
		}
		// Skip a route that has the same path as found, or that matches every path. The path
		// cannot tell such routes apart, so MayReachOther compares their conditions instead.
		samePath := e.Path == found.Path && e.Prefix == found.Prefix
		siteWideByQuery := e.siteWide() && !e.Prefix
		bothSiteWide := e.siteWide() && found.siteWide()
		if samePath || siteWideByQuery || bothSiteWide {
			continue
		}
		if isPlain && !found.Prefix && found.owns(one, &e.Pattern) {
			continue // the path is clearly found's own, even if Symfony could strip a prefix from it
		}
		if all == nil {
			all, stripped = slices.Compact(interpretations(l.path)), t.strippedPaths(l.path)
		}
		l.only = &e.Pattern
		for _, p := range all {
			matches := t.findPath(&l, p) != nil || t.findByPrefix(&l, p) != nil || bestMatch(&l, t.siteWide) != nil
			if matches && !found.owns(p, l.only) {
				return true
			}
		}
		for i, p := range stripped {
			if t.findStripped(&l, stripped[i:i+1]) != nil && !found.owns(p, l.only) {
				return true
			}
		}
	}
	return false
}

// owns reports whether a path that matches both p and other clearly belongs to p. For
// example, /hooks/github belongs to the route with exactly that path, rather than to the
// prefix /hooks/. An index.php segment or a leading directory such as /public is ignored,
// unless it lies under other's path.
func (p *Pattern) owns(path string, other *Pattern) bool {
	own, wider := p.Path, other.Path
	if p.IgnoreCase {
		path, own, wider = strings.ToLower(path), strings.ToLower(own), strings.ToLower(wider)
	}
	folder, rest, ok := strings.Cut(path, "/"+controller+"/")
	if ok && path != own {
		if folder == "" || !matchesPrefix(strings.ToLower(folder), strings.ToLower(wider)) {
			path = folder + "/" + rest
		}
	}
	if !strings.HasPrefix(path, wider) && !strings.HasPrefix(path, own) {
		path, _ = cutDocumentRoot(path)
	}
	if !p.Prefix {
		return path == own || slices.Contains(aliases(own), path)
	}
	rest, ok = strings.CutPrefix(path+"/", own)
	if !ok || !other.Prefix || !strings.HasPrefix(own, wider) {
		return false
	}
	// If the path continues after a script name, as in /x.php/hooks/, the script may route
	// by that remainder. The path is then ambiguous if the remainder contains the last
	// segment of other's path.
	end := scriptEnd(rest, 0)
	name := wider[strings.LastIndexByte(strings.TrimSuffix(wider, "/"), '/')+1:]
	return end < 0 || end == len(rest)-1 || !strings.Contains(strings.ToLower(rest[strings.IndexByte(rest, '.'):]), strings.ToLower(name))
}

// isException reports whether the numbered route is a deliberate special case of wider, a
// more general route. For example, a route for ?wc-api=paypal is a special case of one for
// any wc-api value. The request must also have only one value for each query field that
// wider tests, so that the app cannot pick another.
func (t *Table[R]) isException(l *lookup, route int, wider *entry[R]) bool {
	accepts := func(c *Condition) bool {
		return slices.ContainsFunc(t.entries, func(e *entry[R]) bool {
			return e.number == route && slices.ContainsFunc(e.Match, func(own Condition) bool {
				return own.Query == c.Query && slices.ContainsFunc(own.In, func(v string) bool { return c.scoreValue(v) > noMatch })
			})
		})
	}
	return !slices.ContainsFunc(wider.Match, func(c Condition) bool { return c.Query != "" && !(accepts(&c) && l.hasSingleValue(c.Query)) })
}

// hasSingleValue reports whether all values of a field in the path and query normalize to
// the same value.
func (l *lookup) hasSingleValue(name string) bool {
	var values []string
	for _, field := range l.implied {
		if field[0] == name {
			values = append(values, field[1])
		}
	}
	for field := range fieldsOf(l.query) {
		if given, value, _ := strings.Cut(field, "="); delivery.NamesOverlap(delivery.PHPName(decodeField(given)), delivery.PHPName(name)) {
			values = append(values, decodeField(value))
		}
	}
	return !slices.ContainsFunc(values, func(value string) bool {
		first, _ := normalizeValue(values[0])
		normalized, sure := normalizeValue(value)
		return !sure || normalized != first
	})
}

// MethodsInQuery returns the _method overrides in a target's query. WordPress's REST API
// honours them even on a GET.
func MethodsInQuery(target string) []string {
	_, query := cutTarget(target)
	return MethodsInForm(query)
}

// MethodsInForm returns the _method overrides in a URL-encoded form.
func MethodsInForm(fields string) (methods []string) {
	for field := range fieldsOf(fields) {
		name, value, _ := strings.Cut(field, "=")
		if !strings.ContainsAny(name, "hH%") {
			continue // cannot be _method, so avoid allocating on every page view
		}
		if vars := delivery.PHPName(decodeField(name)); len(vars) > 0 && strings.EqualFold(vars[0], "_method") {
			methods = append(methods, decodeField(value))
		}
	}
	return methods
}
