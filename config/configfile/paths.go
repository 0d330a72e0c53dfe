package configfile

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"oncegate/config"
	"oncegate/transport/routing"
)

// pattern compiles the settings that select a route's requests.
func (l *loader) pattern(field string, spec routeSpec) routing.Pattern {
	p := routing.Pattern{Match: l.match(field+".match", spec.Match)}
	switch {
	case spec.Path != nil && spec.PathPrefix != nil:
		l.errorf(field+".path_prefix", "cannot be combined with path")
	case spec.PathPrefix != nil:
		p.Path = strings.TrimSpace(*spec.PathPrefix)
		p.Prefix = true
		l.checkPathPrefix(field+".path_prefix", p.Path)
	case spec.Path == nil:
		l.errorf(field+".path", "is missing; set the webhook's path, such as path: /stripe/webhook")
	default:
		p = l.parseURL(field+".path", *spec.Path, p.Match)
	}
	p.IgnoreCase = spec.PathIgnoreCase
	p.Hosts = l.hosts(field+".host", spec.Host)
	return p
}

func (l *loader) checkPathPrefix(field, prefix string) {
	switch {
	case pathParameter.MatchString(prefix):
		l.rejectParameter(field, prefix)
	case prefix != "/" && !isCanonicalPath(strings.TrimSuffix(prefix, "/")):
		l.errorf(field, "must start with /, and must not contain a query, %%, //, dot segments or a leading /index.php")
	}
}

// parseURL compiles the path setting of a route or a page, which may have a query. After an error,
// the result's Path is empty.
func (l *loader) parseURL(field, text string, match []routing.Condition) routing.Pattern {
	text = strings.TrimSpace(text)
	p := routing.ParseURL(text, match)
	at, query, _ := strings.Cut(text, "?")
	fields := slices.Concat(p.Match[:len(p.Match)-len(match)], p.Query)
	switch {
	case pathParameter.MatchString(at):
		l.rejectParameter(field, at)
	case !isCanonicalPath(p.Path):
		l.errorf(field, "must start with /, and must not contain the host, %%, // or dot segments")
	case queryPattern.MatchString(query), slices.ContainsFunc(fields, func(c routing.Condition) bool { return !queryName(c.Query) }):
		l.errorf(field, "has a placeholder or an invalid name in its query; for a value that changes, write *, as in ?version=2&order=*")
	default:
		return p
	}
	return routing.Pattern{Match: match}
}

// queryPattern matches placeholders and wildcards in a raw query, other than the value *.
var queryPattern = regexp.MustCompile(`[{<#]|(^|[^=])\*|\*[^&]`)

var originPrefix = regexp.MustCompile(`^(?i)https?://[^/?#]+`)

// CutOrigin splits a URL such as https://shop.example?hook=1 into https://shop.example and /?hook=1.
// If text does not start with an origin, it returns "" and text.
func CutOrigin(text string) (origin, target string) {
	origin = originPrefix.FindString(text)
	if origin == "" {
		return "", text
	}
	return origin, "/" + strings.TrimPrefix(text[len(origin):], "/")
}

// pathParameter matches the start of a parameter or wildcard in the notations of common routers.
var pathParameter = regexp.MustCompile(`[{*<(\[]|/[:$]`)

// rejectParameter records an error for a path that looks like a pattern. It would be matched
// literally, so every real delivery would bypass the route.
func (l *loader) rejectParameter(field, p string) {
	const problem = "looks like a pattern, but is matched literally; "
	prefix := p[:pathParameter.FindStringIndex(p)[0]+1]
	prefix = prefix[:strings.LastIndexByte(prefix, '/')+1]
	endsInParameter := pathParameter.MatchString("/" + path.Base(p))
	if endsInParameter && len(prefix) > 1 && safeToPrint(prefix) {
		l.errorf(field, problem+"use path_prefix: %s", prefix)
		return
	}
	l.errorf(field, problem+"add a route for each path that the provider uses, or use path_prefix if only webhooks are below the prefix")
}

// isCanonicalPath reports whether p is in the form to which request paths are normalized.
// Requiring this form lets duplicate routes be found by string comparison.
func isCanonicalPath(p string) bool {
	return strings.HasPrefix(p, "/") && path.Clean(p) == p && !strings.HasPrefix(p, "/index.php") &&
		!strings.ContainsAny(p, "?#%") && !strings.ContainsFunc(p, unicode.IsControl)
}

func safeToPrint(s string) bool {
	return len(s) <= 200 && !strings.ContainsFunc(s, func(r rune) bool {
		digit := '0' <= r && r <= '9'
		letter := 'a' <= r|0x20 && r|0x20 <= 'z'
		return !digit && !letter && !strings.ContainsRune("/-_", r)
	})
}

// match compiles a route's match conditions.
func (l *loader) match(field string, specs []matchSpec) (all []routing.Condition) {
	for i, spec := range specs {
		at := item(field, i)
		c := routing.Condition{Query: value(spec.Query), In: spec.In}
		if spec.Equals != nil {
			c.In = []string{*spec.Equals}
		}
		switch {
		case !queryName(c.Query):
			l.errorf(at+".query", "must be the name of a query parameter, such as wc-api")
		case spec.Equals != nil && spec.In != nil:
			l.errorf(at+".in", "cannot be combined with equals")
		case spec.In != nil && len(spec.In) == 0:
			l.errorf(at, "has an empty list, so no request would match")
		case slices.Contains(c.In, ""):
			l.errorf(at, "cannot match an empty value; omit equals to match any value")
		case routing.Exclusive(all, []routing.Condition{c}):
			l.errorf(at, "contradicts an earlier condition, and a request must meet all of them; list the alternatives in one condition")
		}
		all = append(all, c)
	}
	return all
}

func queryName(s string) bool {
	needsEscape := func(r rune) bool { return r <= ' ' || r >= 0x7f || strings.ContainsRune("&;=%+#?", r) }
	return s != "" && len(s) <= 128 && !strings.ContainsFunc(s, needsEscape)
}

// checkPaths rejects routes that cannot be told apart, and warns about routes that can be
// bypassed.
func (l *loader) checkPaths(routes []*config.Route) {
	at := map[string][]*config.Route{}
	for _, r := range routes {
		if r.Path == "" {
			continue
		}
		key := r.Pattern.Folder() + r.Path
		if r.Pattern.IgnoreCase {
			key = strings.ToLower(key)
		}
		for _, other := range at[key] {
			if r.Pattern.Prefix != other.Pattern.Prefix || !shareHost(r.Pattern, other.Pattern) {
				continue
			}
			if routing.Exclusive(r.Pattern.Match, other.Pattern.Match) || routing.Independent(r.Pattern.Match, other.Pattern.Match) {
				continue
			}
			field := "routes." + r.Name + ".path"
			if r.Pattern.Prefix {
				field += "_prefix"
			}
			if advice := l.endpointConflict(r, other); advice != "" {
				l.errorf(field, "is also used by route %s; %s", other.Name, advice)
				break
			}
		}
		if len(config.EndpointsOf(r, at[key])) == maxEndpoints {
			l.errorf("routes."+r.Name, "shares its URL with %d other routes, which is too many; use another path", maxEndpoints)
		}
		at[key] = append(at[key], r)
		l.checkBypasses(r)
	}
}

// checkScript rejects a route whose path names a PHP script, such as /ipn.php, if the
// upstream is FastCGI. Over FastCGI, oncegate always runs index.php, which might return 200
// without handling the event.
func (l *loader) checkScript(field string, r *config.Route) {
	p, _, _ := strings.Cut(r.Path, "?") // a queue's path may have a query
	if r.Pattern.Prefix {
		field += "_prefix"
	}
	if r.Upstream.Scheme == "fcgi" && strings.Contains(strings.TrimPrefix(strings.ToLower(p)+"/", "/index.php/"), ".php/") {
		l.errorf(field, "names a PHP script, but a FastCGI upstream runs only index.php, so events would be marked done "+
			"without reaching the script; use the app's web server as the upstream, or remove .php from the path "+
			"if index.php handles it")
	}
}

// checkBypasses warns about enforced routes that a request can avoid, or that match too
// much.
func (l *loader) checkBypasses(r *config.Route) {
	if !r.Claims() {
		return
	}
	field := "routes." + r.Name
	// The conditions from the match setting follow those from the path's query.
	written := r.Pattern.Match[len(r.Pattern.Match)-len(l.top.Routes[r.Name].Match):]
	for i, c := range written {
		if c.Query != "" && !strings.Contains(r.Path, ".php") && !routing.MaySelectHandler(r.Path, c.Query) {
			l.warn(item(field+".match", i), "requests without this query field bypass verification; if the app would still run the handler "+
				"for them, move the query to the path, such as path: /stripe/webhook?version=2")
		}
	}
	if r.Path == "/" && len(r.Pattern.Match) == 0 && r.Verifier != nil && !r.AlsoPage {
		l.warn(field+".also_page", "is not set, so visitors cannot open the home page; set also_page: true if the app has one")
	}
	switch {
	case r.Path == "/" && len(r.Pattern.Match) == 0 && !r.Pattern.Prefix:
		l.warn(field+".path", "matches every %s request to the home page; if the query selects the handler, "+
			"include it, as in path: /?wc-api=wc_gateway_paypal", strings.Join(r.Methods, " and "))
	case r.Pattern.Prefix && r.Path == "/" && len(r.Pattern.Match) == 0:
		l.warn(field+".path_prefix", "matches every %s request to the whole site", strings.Join(r.Methods, " and "))
	}
}
