package config

import (
	"path"
	"slices"
	"strings"
	"unicode"

	"oncegate/transport/routing"
)

// pattern reads which requests are a route's.
func (l *loader) pattern(field string, spec routeSpec) routing.Pattern {
	p := routing.Pattern{Path: value(spec.Path), IgnoreCase: spec.PathIgnoreCase}
	switch {
	case spec.Path != nil && spec.PathPrefix != nil:
		l.fault(field+".path_prefix", "stands in the place of path; say one of them")
	case spec.PathPrefix != nil:
		p.Path, p.Prefix = *spec.PathPrefix, true
		if !plainPath(strings.TrimSuffix(p.Path, "/")) && p.Path != "/" {
			l.fault(field+".path_prefix", "must be what paths begin with as the app's router has them: it begins with /, and has no query, no %%, no // or dots to resolve and no /index.php at its start")
		}
	case spec.Path == nil:
		l.fault(field+".path", "is missing: say where deliveries arrive, as in path: /stripe/webhook")
	case strings.Contains(p.Path, "?"):
		l.fault(field+".path", "holds a query; where that chooses the handler, say it beside the path: %s", matchFor(p.Path))
	case !plainPath(p.Path):
		l.fault(field+".path", "must be the path as the app's router has it, and nothing beside: it begins with /, and has no query, no %%, no // or dots to resolve, no /index.php at its start and no / at its end")
	}
	p.Match = l.match(field+".match", spec.Match)
	return p
}

// plainPath reports whether a path is written in the one form that all others of
// it are brought to before they are compared, so that two routes with one path
// are plainly the same.
func plainPath(p string) bool {
	return strings.HasPrefix(p, "/") && path.Clean(p) == p && !strings.HasPrefix(p, "/index.php") &&
		!strings.ContainsAny(p, "?#%") && !strings.ContainsFunc(p, unicode.IsControl)
}

// matchFor is how a query that was written into a path is to be said.
func matchFor(p string) string {
	at, query, _ := strings.Cut(p, "?")
	name, value, _ := strings.Cut(query, "=")
	at = strings.TrimSuffix(strings.TrimPrefix(at, "/index.php"), "/")
	if !tidy(at+name+value) || name == "" {
		return "match: {query: NAME, equals: VALUE}"
	}
	if at == "" {
		at = "/"
	}
	return "path: " + at + ", match: {query: " + name + ", equals: " + value + "}"
}

func tidy(s string) bool {
	return len(s) <= 200 && !strings.ContainsFunc(s, func(r rune) bool {
		return !(r == '/' || r == '-' || r == '_' || '0' <= r && r <= '9' || 'a' <= r|0x20 && r|0x20 <= 'z')
	})
}

// match reads the conditions that stand beside a path.
func (l *loader) match(field string, specs []matchSpec) (all []routing.Condition) {
	for i, spec := range specs {
		at := item(field, i)
		c := routing.Condition{Query: value(spec.Query), Header: value(spec.Header), Methods: spec.Method, In: spec.In}
		stated := 0
		for _, one := range []bool{spec.Query != nil, spec.Header != nil, spec.Method != nil} {
			if one {
				stated++
			}
		}
		switch {
		case stated != 1:
			l.fault(at, "must say what is asked for: one of query, header and method")
		case spec.Query != nil && !queryName(c.Query):
			l.fault(at+".query", "must be the name of a field, as in wc-api")
		case spec.Header != nil && !headerName.MatchString(c.Header):
			l.fault(at+".header", "must be the name of a header")
		case spec.Equals != nil && spec.In != nil:
			l.fault(at+".in", "stands in the place of equals; say one of them")
		case spec.Method != nil && (spec.Equals != nil || spec.In != nil):
			l.fault(at+".method", "holds its values itself: {method: [POST, PUT]}")
		case spec.Method != nil && len(spec.Method) == 0 || spec.In != nil && len(spec.In) == 0:
			l.fault(at, "names no value: nothing would fit")
		}
		if spec.Equals != nil {
			c.In = []string{*spec.Equals}
		}
		for n, method := range spec.Method {
			if !methodName.MatchString(method) {
				l.fault(item(at+".method", n), "must be a method in capitals, as POST is")
			}
		}
		if c.Query != "" && slices.Contains(c.In, "") {
			l.fault(at, "asks for an empty value; leave equals out for any")
		}
		all = append(all, c)
	}
	return all
}

func queryName(s string) bool {
	return s != "" && len(s) <= 128 && !strings.ContainsFunc(s, func(r rune) bool { return r <= ' ' || r >= 0x7f || strings.ContainsRune("&;=%+#?", r) })
}

// checkPaths notes routes that can't be told apart, and such as leave a way past
// them.
func (l *loader) checkPaths(routes []*Route) {
	at := map[string][]*Route{}
	for _, r := range routes {
		if r.Path == "" {
			continue
		}
		key := r.Path
		if r.Pattern.IgnoreCase {
			key = strings.ToLower(key)
		}
		for _, other := range at[key] {
			if r.Pattern.Prefix != other.Pattern.Prefix || routing.Exclusive(r.Pattern.Match, other.Pattern.Match) {
				continue
			}
			field := ".path"
			if r.Pattern.Prefix {
				field = ".path_prefix"
			}
			l.fault("routes."+r.Name+field, "is that of route %s too; one path is one route, unless match tells them apart: {query: wc-api, equals: wc_gateway_paypal} on one, another value on the other", other.Name)
			break
		}
		at[key] = append(at[key], r)
		l.checkBypasses(r)
	}
}

// checkScript refuses a path that names a script which FastCGI does not run: index.php would
// answer in its place, with a 200 for all that is known.
func (l *loader) checkScript(field string, r *Route) {
	p, _, _ := strings.Cut(r.Path, "?") // a queue's may have a query
	if r.Pattern.Prefix {
		field += "_prefix"
	}
	if r.Upstream.Scheme == "fcgi" && strings.Contains(strings.TrimPrefix(strings.ToLower(p)+"/", "/index.php/"), ".php/") {
		l.fault(field, "names a script, but over fcgi root's index.php alone runs: events would be done without their handler; make the app's web server the upstream or, if index.php serves this path, write it without .php, which a route takes all the same")
	}
}

// checkBypasses warns of what can be left out of a request to pass its route by.
func (l *loader) checkBypasses(r *Route) {
	if r.Mode != ModeEnforce {
		return
	}
	field := "routes." + r.Name
	for i, c := range r.Pattern.Match {
		if c.Header != "" {
			l.warn(item(field+".match", i), "is about a header: whoever leaves it out passes the route by, unverified; take the path alone if the app runs its handler all the same")
		}
	}
	switch {
	case r.Path == "/" && len(r.Pattern.Match) == 0 && !r.Pattern.Prefix:
		l.warn(field+".path", "is the front page, and every %s to it the route's; where the query chooses the handler, say so: match: {query: wc-api, equals: wc_gateway_paypal}", strings.Join(r.Methods, " and "))
	case r.Pattern.Prefix && r.Path == "/" && len(r.Pattern.Match) == 0:
		l.warn(field+".path_prefix", "is the whole site: every %s is the route's", strings.Join(r.Methods, " and "))
	}
}
