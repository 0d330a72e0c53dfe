package routing

import (
	"cmp"
	"net/http"
	"path"
	"slices"
	"strings"
)

// A Pattern describes the requests that belong to a route.
type Pattern struct {
	// Path is in the form that Canonical returns. If Prefix is true, it is a path prefix.
	Path   string
	Prefix bool
	// Entry is the path of the URL that is registered with the provider, if it differs from
	// Path. For example, /shop/index.php?route=x has that script as Entry, and / as Path.
	Entry string
	// IgnoreCase makes the path case-insensitive.
	IgnoreCase bool
	// NoBaseStripping disables matching of paths from which Symfony may strip a base URL of
	// unknown length. Ordinary pages can match that way by accident.
	NoBaseStripping bool
	// Match lists further conditions, all of which must be met.
	Match []Condition
	// Query lists the other query fields of the URL that is registered with the provider. Unlike
	// Match, it does not limit which requests match. A field without values is optional. See
	// [Pattern.QueryRank].
	Query []Condition
	// Hosts lists the route's hosts in the form that Hostname returns. If it is empty, the
	// route serves every host for which no other route matches.
	Hosts []string
	// Enforced gives the pattern precedence for requests whose host no route serves.
	Enforced bool
	// EventsByGET is true if events can arrive as GET requests. All variants of the route's
	// URL then match, even if the request looks like an ordinary page view.
	EventsByGET bool
	// Expected lists the URLs that the route's providers use. They decide between the route of a
	// script and that of a path after the script.
	Expected []URLForm
}

// Folder returns the directory of an app that selects the pattern's handler by the query alone,
// such as /shop. It returns "" for the site's root, and for other patterns.
func (p *Pattern) Folder() string {
	if !p.siteWide() {
		return ""
	}
	return strings.TrimSuffix(strings.TrimSuffix(p.Entry, controller), "/")
}

// siteWide reports whether the pattern matches every path. An app that selects its handler
// by a query field does so on any path.
func (p *Pattern) siteWide() bool {
	if p.Path != "/" {
		return false
	}
	return p.Prefix || slices.ContainsFunc(p.Match, isOnQuery)
}

// A Request contains the parts of an HTTP request that are used for routing.
type Request struct {
	Method, Host, Target string
	Header               http.Header
	// PageView is true if the request could be an ordinary visit to a page. It then does not
	// match a route whose URL it merely resembles.
	PageView bool
}

// A Table finds the route of a request. It is safe for concurrent use once all routes have
// been added.
type Table[R any] struct {
	routes        []R
	entries       []*entry[R]
	exact         map[string][]*entry[R] // by path
	byAlias       map[string][]*entry[R] // by alternative path; see aliases
	folded        map[string][]*entry[R] // case-insensitive entries, by lower-case path
	prefix        []*entry[R]            // longest first
	siteWide      []*entry[R]            // entries that match every path; not included in prefix
	longest       int                    // length of the longest path
	single        bool                   // some path has only one segment
	impliedFields []string               // query fields in conditions that an app can also derive from the path
	usesQuery     bool                   // some condition refers to the query
	usesHost      bool                   // some pattern lists hosts
}

type entry[R any] struct {
	Pattern
	route  R
	number int // identifies the route, which may have several entries
}

// Add adds a route. If the pattern's path has an equivalent query, such as /?wc-api=x for
// /wc-api/x, the route matches that too.
func (t *Table[R]) Add(p Pattern, route R) {
	if t.exact == nil {
		t.exact = map[string][]*entry[R]{}
		t.byAlias = map[string][]*entry[R]{}
		t.folded = map[string][]*entry[R]{}
	}
	t.routes = append(t.routes, route)
	t.usesHost = t.usesHost || len(p.Hosts) > 0
	for _, p := range append([]Pattern{p}, queryEquivalents(p)...) {
		t.add(&entry[R]{p, route, len(t.routes)})
	}
}

func (t *Table[R]) add(e *entry[R]) {
	t.entries = append(t.entries, e)
	for _, c := range e.Match {
		t.usesQuery = t.usesQuery || c.Query != ""
		if slices.Contains(pathFields, c.Query) && !slices.Contains(t.impliedFields, c.Query) {
			t.impliedFields = append(t.impliedFields, c.Query)
		}
	}
	t.single = t.single || strings.Count(strings.TrimSuffix(e.Path, "/"), "/") == 1
	t.longest = max(t.longest, len(e.Path))
	if e.siteWide() {
		t.siteWide = append(t.siteWide, e)
	} else if e.Prefix {
		t.prefix = append(t.prefix, e)
		slices.SortStableFunc(t.prefix, func(a, b *entry[R]) int { return len(b.Path) - len(a.Path) })
	}
	if e.Prefix {
		return
	}
	t.exact[e.Path] = append(t.exact[e.Path], e)
	for _, also := range aliases(e.Path) {
		t.byAlias[also] = append(t.byAlias[also], e)
	}
	if e.IgnoreCase {
		for _, p := range append(aliases(e.Path), e.Path) {
			p = strings.ToLower(p)
			t.folded[p] = append(t.folded[p], e)
		}
	}
}

// aliases returns other paths that reach the handler at p. For example, /pay/index.php is
// also reached by /pay/index and /pay.
func aliases(p string) (also []string) {
	add := func(a string) {
		if a != p && a != "/" && !slices.Contains(also, a) {
			also = append(also, a)
		}
	}
	if end := scriptEnd(p, 0); end > 0 {
		bare, _ := withoutExtension(p[:end])
		if end == len(p) {
			add(bare)
			if dir, ok := folderOfIndex(bare); ok {
				add(dir)
			}
		} else {
			folder, rest := path.Dir(p[:end]), "/"+strings.TrimLeft(p[end:], "/")
			add(rest)
			add(path.Clean(folder + rest))
		}
	}
	add(normalizeFully(p))
	return also
}

// All returns the routes in the order in which they were added.
func (t *Table[R]) All() []R { return t.routes }

// Find returns the route that matches r. If no route for r.Host matches, it may return a
// route for another host. See [Pattern.ServesHost].
func (t *Table[R]) Find(r Request) (route R, ok bool) {
	l := lookup{Request: r}
	l.path, l.query = cutTarget(r.Target)
	if e := t.find(&l); e != nil {
		return e.route, true
	}
	return route, false
}

func (t *Table[R]) find(l *lookup) *entry[R] {
	return t.nearest(l, func() *entry[R] { return t.findTarget(l) })
}

func (t *Table[R]) findTarget(l *lookup) *entry[R] {
	one, isPlain := plain(l.path)
	var all []string
	if !isPlain {
		all = interpretations(l.path)
		one = all[0]
		all = all[1:]
	}
	e := t.findPath(l, one)
	for i := 0; e == nil && i < len(all); i++ {
		e = t.findPath(l, all[i])
	}
	if e == nil && l.query != "" && !l.byPath {
		e = t.findInQuery(l, one, func(*entry[R]) bool { return true })
	}
	if e != nil {
		return e
	}
	if len(t.impliedFields) > 0 {
		l.addImpliedFields(t.impliedFields, append([]string{one}, all...))
	}
	e = t.findByPrefix(l, one)
	if e == nil {
		e = bestMatch(l, t.siteWide)
	}
	for i := 0; e == nil && i < len(all); i++ {
		e = t.findByPrefix(l, all[i])
	}
	if e == nil {
		e = t.findStripped(l, t.strippedPaths(l.path))
	}
	return e
}

// findPath finds the route for p, allowing for an added script name, extension or document
// root.
func (t *Table[R]) findPath(l *lookup, p string) *entry[R] {
	if e := t.findExact(l, p); e != nil {
		return e
	}
	dotted := strings.IndexByte(p, '.') >= 0
	if dotted {
		if e := t.findWithoutExtension(l, p); e != nil {
			return e
		}
		if end := scriptEnd(p, 0); end > 0 && end < len(p) {
			e := t.findAfterScript(l, p, end)
			if rest, ok := cutDocumentRoot(p); ok && e == nil {
				e = t.findAfterScript(l, rest, end-len(p)+len(rest))
			}
			return e
		}
	} else if e := t.findByIndex(l, p); e != nil {
		return e
	}
	rest, ok := cutDocumentRoot(p)
	if !ok {
		return nil
	}
	if e := t.findExact(l, rest); e != nil || !dotted {
		return e
	}
	return t.findWithoutExtension(l, rest)
}

// findExact looks p up without further normalization.
func (t *Table[R]) findExact(l *lookup, p string) *entry[R] {
	if e := bestMatch(l, t.exact[p]); e != nil {
		return e
	}
	if len(t.byAlias) > 0 {
		if e := bestMatch(l, t.byAlias[p]); e != nil {
			return e
		}
	}
	if len(t.folded) > 0 {
		return bestMatch(l, t.folded[strings.ToLower(p)])
	}
	return nil
}

// bestMatch returns the entry whose conditions match best, or nil if none match.
func bestMatch[R any](l *lookup, entries []*entry[R]) (best *entry[R]) {
	bestScore := 0
	for _, e := range entries {
		best, bestScore = better(l, best, bestScore, e)
	}
	return best
}

// findWithoutExtension finds the route for p after removing extensions, as in /hook.php or
// Rails's /hook.json, or an index file name.
func (t *Table[R]) findWithoutExtension(l *lookup, p string) *entry[R] {
	defer l.endGuess(l.guess(l.barePage(0) && scriptEnd(p, 0) != len(p)))
	for range 4 {
		bare, ok := withoutExtension(p)
		if !ok {
			break
		}
		if e := t.findExact(l, bare); e != nil {
			return e
		}
		p = bare
	}
	return t.findByIndex(l, p)
}

// findByIndex finds the route of the directory whose index file is p.
func (t *Table[R]) findByIndex(l *lookup, p string) *entry[R] {
	dir, ok := folderOfIndex(p)
	if !ok && !isRootFrontController(p) {
		return nil
	}
	return t.findExact(l, dir)
}

// findAfterScript finds the route for a path that continues after a script name, which ends
// at p[end]. For /shop/index.php/hook, it tries the script itself, /shop/hook and /hook.
func (t *Table[R]) findAfterScript(l *lookup, p string, end int) *entry[R] {
	last := end
	for next := end; next > 0 && next < len(p); next = scriptEnd(p, next) {
		last = next
	}
	// A digit after .php may start the path, as in /index.php3ds/hook.
	digits := len(strings.TrimRight(p[:end], "3456789"))
	for _, end := range slices.Compact([]int{end, last, digits}) {
		if p[end] == '/' {
			if e := t.findThroughScript(l, p, end); e != nil {
				return e
			}
		}
		if e := t.findWithoutScript(l, p, end); e != nil {
			return e
		}
	}
	return t.findWithoutBase(l, p, last)
}

// findWithoutScript finds the route for the rest of p after the script that ends at p[end]. It
// tries the script's directory first.
func (t *Table[R]) findWithoutScript(l *lookup, p string, end int) *entry[R] {
	rest := path.Clean("/" + strings.TrimLeft(p[end:], "/"))
	for _, c := range []string{path.Clean(path.Dir(p[:end]) + rest), rest} {
		if e := t.findExact(l, c); e != nil {
			return e
		}
		if e := t.findWithoutExtension(l, c); e != nil {
			return e
		}
		if e := t.findByPrefix(l, c); e != nil {
			return e
		}
	}
	return nil
}

// findThroughScript finds the route of the script that ends at p[end], or returns nil. If the rest
// of p makes it another route's expected URL, as with /index.php/hook beside /, it returns that route.
func (t *Table[R]) findThroughScript(l *lookup, p string, end int) *entry[R] {
	script := p[:end]
	own := cmp.Or(t.findExact(l, script), t.findWithoutExtension(l, script))
	if own == nil || own.siteWide() || own.expectsBelow(script, l.path) {
		return own
	}
	for _, e := range []*entry[R]{t.findByPrefix(l, p), t.findWithoutScript(l, p, end)} {
		if e != nil && e.expectsBelow(script, l.path) {
			return e
		}
	}
	return own
}

// expectsBelow reports whether an expected URL that continues after script accepts the raw path.
func (p *Pattern) expectsBelow(script, raw string) bool {
	return slices.ContainsFunc(p.Expected, func(f URLForm) bool {
		return strings.HasPrefix(f.path, script+"/") && f.AcceptsPath(raw)
	})
}

// findByPrefix finds the route with the longest prefix that matches p.
func (t *Table[R]) findByPrefix(l *lookup, p string) (best *entry[R]) {
	lower := ""
	bestScore := 0
	for _, e := range t.prefix {
		if best != nil && len(e.Path) < len(best.Path) {
			break
		}
		if l.skips(&e.Pattern) {
			continue
		}
		routePath, p := e.Path, p
		if e.IgnoreCase {
			if lower == "" {
				lower = strings.ToLower(p)
			}
			routePath, p = strings.ToLower(routePath), lower
		}
		if continuesWord(p, routePath) && l.barePage(0) && !e.EventsByGET {
			continue
		}
		if matchesPrefix(p, routePath) {
			best, bestScore = better(l, best, bestScore, e)
		}
	}
	return best
}

// better returns whichever of best and e matches better, and its score.
func better[R any](l *lookup, best *entry[R], bestScore int, e *entry[R]) (*entry[R], int) {
	if l.skips(&e.Pattern) {
		return best, bestScore
	}
	score := l.score(e.Match)
	deeper := best != nil && score == bestScore && e.depthIn(l) > best.depthIn(l)
	if score > bestScore || deeper {
		return e, score
	}
	return best, bestScore
}

// depthIn ranks patterns that match equally well but belong to apps in different directories
// of one host. The deepest directory that contains the request's path ranks highest.
func (p *Pattern) depthIn(l *lookup) int {
	folder := p.Folder()
	if folder == "" {
		return 0
	}
	if l.canonical == "" {
		l.canonical = Canonical(l.Target) + "/"
	}
	if !strings.HasPrefix(l.canonical, folder+"/") {
		return -1
	}
	return len(folder)
}

// matchesPrefix reports whether p starts with prefix. The prefix /hooks/ also matches /hooks
// and /hooks.php.
func matchesPrefix(p, prefix string) bool {
	if strings.HasPrefix(p, prefix) {
		return true
	}
	if rest, ok := cutDocumentRoot(p); ok && strings.HasPrefix(rest, prefix) {
		return true
	}
	folder := strings.TrimSuffix(prefix, "/")
	if !strings.HasPrefix(p, folder) {
		return false // avoids scanning a long path once for every prefix
	}
	bare, _ := withoutExtension(p)
	return p == folder || bare == folder
}
