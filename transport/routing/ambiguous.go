package routing

import (
	"slices"
	"strings"

	"oncegate/delivery/phpvars"
)

// Ambiguous reports whether a request is on one route to some apps and on another to
// others. It could be let in by the rules of the one, and run the handler of the other.
func (t *Table[R]) Ambiguous(r Request) bool {
	q := lookup{Request: r}
	q.path, q.query = cutTarget(r.Target)
	_, isPlain := plain(q.path)
	byQuery := q.query != "" && len(t.synth) > 0
	if isPlain && !byQuery {
		return false
	}
	found := t.find(&q)
	other := func(e *entry[R]) bool { return found != nil && e != nil && e.number != found.number }
	if p, ok := unresolved(unescapeAll(q.path)); ok && other(t.find(&lookup{Request: r, path: p})) {
		return true
	}
	// WordPress and its like believe the query before the path.
	e := fitting(&lookup{Request: r, path: "/", query: q.query}, t.sites)
	return other(e) && slices.ContainsFunc(e.Match, func(c Condition) bool { return slices.Contains(pathSays, c.Query) })
}

// Rival reports whether a request that is on a route may run the handler of another, of those
// that on reports. It is asked where the route lets strangers through, and finds more than
// Ambiguous: for a sender's own request to be refused is the lesser harm there.
func (t *Table[R]) Rival(r Request, on func(R) bool) bool {
	q := lookup{Request: r}
	q.path, q.query = cutTarget(r.Target)
	first, byPath := q, q
	byPath.byPath = true
	found := t.find(&first)
	rival := func(e *entry[R]) bool { return found != nil && e != nil && e.number != found.number && on(e.route) }
	if found != nil && t.rivalByPath(q, found, rival) {
		return true
	}
	if q.query == "" && len(t.synth) == 0 {
		return false
	}
	all := readings(q.path)
	if rival(t.find(&byPath)) || q.query != "" && t.lookInQuery(&q, all[0], rival) != nil {
		return true
	}
	q.noteSayings(t.synth, all)
	return slices.ContainsFunc(t.entries, func(e *entry[R]) bool {
		return rival(e) && q.fit(e.Match) > unfit && !t.excepts(&q, found.number, e) && e.isAt(r)
	})
}

// rivalByPath reports whether a rival, if it stood alone, would take a reading of the path that
// is not plainly the found entry's. That was found first, which says nothing about the app.
func (t *Table[R]) rivalByPath(q lookup, found *entry[R], rival func(*entry[R]) bool) bool {
	one, isPlain := plain(q.path)
	if _, served := underServedFolder(one); isPlain && (one == found.Path || found.Prefix && !served && !strings.Contains(one, ".")) {
		return false
	}
	var all, cuts []string
	for _, e := range t.entries {
		// Between those at one path, and for those of any, conditions decide.
		if !rival(e) || e.site() && (!e.Prefix || found.site()) || e.Path == found.Path && e.Prefix == found.Prefix {
			continue
		}
		if isPlain && !found.Prefix && found.owns(one, &e.Pattern) {
			continue // a page that looks cut may have a route of its own
		}
		if all == nil {
			all, cuts = slices.Compact(readings(q.path)), t.cuts(q.path)
		}
		q.only = &e.Pattern
		for _, p := range all {
			if (t.look(&q, p) != nil || t.beginning(&q, p) != nil || fitting(&q, t.sites) != nil) && !found.owns(p, q.only) {
				return true
			}
		}
		for i, p := range cuts {
			if t.behindCut(&q, cuts[i:i+1]) != nil && !found.owns(p, q.only) {
				return true
			}
		}
	}
	return false
}

// owns reports whether a path that another pattern takes too is plainly this one's: as it stands,
// or with a front controller or a served folder that is no part of what the other takes.
func (p *Pattern) owns(path string, other *Pattern) bool {
	own, wider := p.Path, other.Path
	if p.IgnoreCase {
		path, own, wider = strings.ToLower(path), strings.ToLower(own), strings.ToLower(wider)
	}
	folder, rest, ok := strings.Cut(path, "/"+controller+"/")
	if ok && path != own && (folder == "" || !begins(strings.ToLower(folder), strings.ToLower(wider))) {
		path = folder + "/" + rest
	}
	if !strings.HasPrefix(path, wider) && !strings.HasPrefix(path, own) {
		path, _ = underServedFolder(path)
	}
	if !p.Prefix {
		return path == own || slices.Contains(aliases(own), path)
	}
	rest, ok = strings.CutPrefix(path+"/", own)
	if !ok || !other.Prefix || !strings.HasPrefix(own, wider) {
		return false
	}
	// A script may be a front controller, and run what follows it: that must not name the other's end.
	end := scriptEnd(rest, 0)
	name := wider[strings.LastIndexByte(strings.TrimSuffix(wider, "/"), '/')+1:]
	return end < 0 || end == len(rest)-1 || !strings.Contains(strings.ToLower(rest[strings.IndexByte(rest, '.'):]), strings.ToLower(name))
}

// excepts reports whether a route is an exception to a wider entry that fits too: the request
// says one thing only, and that entry takes what the route asks for.
func (t *Table[R]) excepts(q *lookup, route int, wider *entry[R]) bool {
	takes := func(c *Condition) bool {
		return slices.ContainsFunc(t.entries, func(e *entry[R]) bool {
			return e.number == route && slices.ContainsFunc(e.Match, func(own Condition) bool {
				return own.Query == c.Query && slices.ContainsFunc(own.In, func(v string) bool { return c.fitValue(v) > unfit })
			})
		})
	}
	return !slices.ContainsFunc(wider.Match, func(c Condition) bool { return c.Query != "" && !(takes(&c) && q.saysOneThing(c.Query)) })
}

// saysOneThing reports whether all that path and query say of a field is the same, and certain.
func (q *lookup) saysOneThing(name string) bool {
	var values []string
	for _, field := range q.stated {
		if field[0] == name {
			values = append(values, field[1])
		}
	}
	for field := range fieldsOf(q.query) {
		if given, value, _ := strings.Cut(field, "="); phpvars.Overlap(phpvars.Name(decodeField(given)), phpvars.Name(name)) {
			values = append(values, decodeField(value))
		}
	}
	return !slices.ContainsFunc(values, func(value string) bool {
		first, _ := skeleton(values[0])
		bones, sure := skeleton(value)
		return !sure || bones != first
	})
}

// MethodsInQuery returns the methods that a target's query asks for in the place of the request's
// own, which WordPress's REST API believes of a GET too.
func MethodsInQuery(target string) []string {
	_, query := cutTarget(target)
	return MethodsInForm(query)
}

// MethodsInForm returns those that urlencoded fields ask for.
func MethodsInForm(fields string) (methods []string) {
	for field := range fieldsOf(fields) {
		name, value, _ := strings.Cut(field, "=")
		if vars := phpvars.Name(decodeField(name)); len(vars) > 0 && strings.EqualFold(vars[0], "_method") {
			methods = append(methods, decodeField(value))
		}
	}
	return methods
}
