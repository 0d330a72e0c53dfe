package routing

import (
	"net/http"
	"path"
	"slices"
	"strings"
)

// A Pattern says which requests are a route's.
type Pattern struct {
	// Path is the path, in the form that Canonical returns, or what paths begin
	// with where Prefix is set.
	Path   string
	Prefix bool
	// IgnoreCase: the app's router does.
	IgnoreCase bool
	// Uncut: it is not looked for behind the bytes that Symfony cuts off, where pages may have it by chance.
	Uncut bool
	// Match are the conditions that must hold besides; all of them.
	Match []Condition

	folder string // of a twin: what stands before the part of its route's path that the query says
}

// site reports whether a pattern is not about the path: an app that reads from the
// query which handler is meant reads it on every path.
func (p *Pattern) site() bool {
	return p.Path == "/" && (p.Prefix || slices.ContainsFunc(p.Match, func(c Condition) bool { return c.Query != "" }))
}

// A Request is what is known of a request before its body is read.
type Request struct {
	Method, Target string
	Header         http.Header
}

// A Table finds the route of a request. Once filled it does not change, and may be
// used concurrently.
type Table[R any] struct {
	routes  []R
	entries []*entry[R]
	exact   map[string][]*entry[R] // by path
	also    map[string][]*entry[R] // by what a path that is a script, or odd, is too
	folded  map[string][]*entry[R] // by path in lower case: those that ignore it
	prefix  []*entry[R]            // the longest first
	sites   []*entry[R]            // those that take any path; they are not in prefix
	longest int                    // of the paths
	single  bool                   // a path of one segment is among them
	synth   []string               // names in conditions that a path can say too
	matched bool                   // a condition about the query is among them
}

type entry[R any] struct {
	Pattern
	route  R
	number int // of the route; its twins have the same
}

// Add adds a route, and what the app takes for its pattern besides.
func (t *Table[R]) Add(p Pattern, route R) {
	if t.exact == nil {
		t.exact, t.also, t.folded = map[string][]*entry[R]{}, map[string][]*entry[R]{}, map[string][]*entry[R]{}
	}
	t.routes = append(t.routes, route)
	for _, p := range append([]Pattern{p}, twins(p)...) {
		t.add(&entry[R]{p, route, len(t.routes)})
	}
}

func (t *Table[R]) add(e *entry[R]) {
	t.entries = append(t.entries, e)
	for _, c := range e.Match {
		t.matched = t.matched || c.Query != ""
		if slices.Contains(pathSays, c.Query) && !slices.Contains(t.synth, c.Query) {
			t.synth = append(t.synth, c.Query)
		}
	}
	t.single = t.single || strings.Count(strings.TrimSuffix(e.Path, "/"), "/") == 1
	t.longest = max(t.longest, len(e.Path))
	if e.site() {
		t.sites = append(t.sites, e)
	} else if e.Prefix {
		t.prefix = append(t.prefix, e)
		slices.SortStableFunc(t.prefix, func(a, b *entry[R]) int { return len(b.Path) - len(a.Path) })
	}
	if e.Prefix {
		return
	}
	t.exact[e.Path] = append(t.exact[e.Path], e)
	for _, also := range aliases(e.Path) {
		t.also[also] = append(t.also[also], e)
	}
	if e.IgnoreCase {
		for _, p := range append(aliases(e.Path), e.Path) {
			p = strings.ToLower(p)
			t.folded[p] = append(t.folded[p], e)
		}
	}
}

// aliases are paths that lead to a route's own where that names a script, a
// folder's index, a front controller, or what is odd in it.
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
	add(neat(p))
	return also
}

// All are the routes, in the order in which they were added.
func (t *Table[R]) All() []R { return t.routes }

// Find returns the route that a request is on.
func (t *Table[R]) Find(r Request) (route R, ok bool) {
	q := lookup{Request: r}
	q.path, q.query = cutTarget(r.Target)
	if e := t.find(&q); e != nil {
		return e.route, true
	}
	return route, false
}

func (t *Table[R]) find(q *lookup) *entry[R] {
	one, isPlain := plain(q.path)
	var all []string
	if !isPlain {
		all = readings(q.path)
		one = all[0]
		all = all[1:]
	}
	e := t.look(q, one)
	for i := 0; e == nil && i < len(all); i++ {
		e = t.look(q, all[i])
	}
	if e == nil && q.query != "" && !q.byPath {
		e = t.lookInQuery(q, one, func(*entry[R]) bool { return true })
	}
	if e != nil {
		return e
	}
	if len(t.synth) > 0 {
		q.noteSayings(t.synth, append([]string{one}, all...))
	}
	e = t.beginning(q, one)
	if e == nil {
		e = fitting(q, t.sites)
	}
	for i := 0; e == nil && i < len(all); i++ {
		e = t.beginning(q, all[i])
	}
	if e == nil {
		e = t.behindCut(q, t.cuts(q.path))
	}
	return e
}

// look finds the route of a path, in every form in which a script, an extension or
// a served folder can stand in it.
func (t *Table[R]) look(q *lookup, p string) *entry[R] {
	if e := t.at(q, p); e != nil {
		return e
	}
	dotted := strings.IndexByte(p, '.') >= 0
	if dotted {
		if e := t.ending(q, p); e != nil {
			return e
		}
		if end := scriptEnd(p, 0); end > 0 && end < len(p) {
			e := t.behind(q, p, end)
			if rest, ok := underServedFolder(p); ok && e == nil {
				e = t.behind(q, rest, end-len(p)+len(rest))
			}
			return e
		}
	} else if e := t.index(q, p); e != nil {
		return e
	}
	rest, ok := underServedFolder(p)
	if !ok {
		return nil
	}
	if e := t.at(q, rest); e != nil || !dotted {
		return e
	}
	return t.ending(q, rest)
}

// at returns the route at a path as it stands.
func (t *Table[R]) at(q *lookup, p string) *entry[R] {
	if e := fitting(q, t.exact[p]); e != nil {
		return e
	}
	if len(t.also) > 0 {
		if e := fitting(q, t.also[p]); e != nil {
			return e
		}
	}
	if len(t.folded) > 0 {
		return fitting(q, t.folded[strings.ToLower(p)])
	}
	return nil
}

// fitting returns the one of the entries whose conditions hold, and of several the
// one that fits best.
func fitting[R any](q *lookup, entries []*entry[R]) (best *entry[R]) {
	most := 0
	for _, e := range entries {
		best, most = better(q, best, most, e)
	}
	return best
}

// ending finds the route of a path whose last segment has extensions, which servers
// and routers drop (/hook.php, Rails' /hook.json), or is its folder's index.
func (t *Table[R]) ending(q *lookup, p string) *entry[R] {
	for range 4 {
		bare, ok := withoutExtension(p)
		if !ok {
			break
		}
		if e := t.at(q, bare); e != nil {
			return e
		}
		p = bare
	}
	return t.index(q, p)
}

// index finds the route of a folder by its index.
func (t *Table[R]) index(q *lookup, p string) *entry[R] {
	dir, ok := folderOfIndex(p)
	if !ok && !isRootFront(p) {
		return nil
	}
	return t.at(q, dir)
}

// behind finds the route of a path that goes on after a script's name: the script's
// own route; what follows a front controller, in a folder or not; or, in an app
// that has a folder /shop, /shop/hook for /shop/index.php/hook.
func (t *Table[R]) behind(q *lookup, p string, end int) *entry[R] {
	last := end
	for next := end; next > 0 && next < len(p); next = scriptEnd(p, next) {
		last = next
	}
	// A digit after .php may be the path's first: /index.php3ds/hook.
	digits := len(strings.TrimRight(p[:end], "3456789"))
	for _, end := range slices.Compact([]int{end, last, digits}) {
		if p[end] == '/' {
			if e := t.at(q, p[:end]); e != nil {
				return e
			}
			if e := t.ending(q, p[:end]); e != nil {
				return e
			}
		}
		rest := path.Clean("/" + strings.TrimLeft(p[end:], "/"))
		for _, c := range []string{path.Clean(path.Dir(p[:end]) + rest), rest} {
			if e := t.at(q, c); e != nil {
				return e
			}
			if e := t.ending(q, c); e != nil {
				return e
			}
			if e := t.beginning(q, c); e != nil {
				return e
			}
		}
	}
	return t.cut(q, p, last)
}

// beginning finds the route of a path by what it begins with.
func (t *Table[R]) beginning(q *lookup, p string) (best *entry[R]) {
	lower := ""
	most := 0
	for _, e := range t.prefix {
		if best != nil && len(e.Path) < len(best.Path) {
			break
		}
		if q.skips(&e.Pattern) {
			continue
		}
		is, p := e.Path, p
		if e.IgnoreCase {
			if lower == "" {
				lower = strings.ToLower(p)
			}
			is, p = strings.ToLower(is), lower
		}
		if begins(p, is) {
			best, most = better(q, best, most, e)
		}
	}
	return best
}

// better returns which fits better, the best so far or another entry, and how well.
func better[R any](q *lookup, best *entry[R], most int, e *entry[R]) (*entry[R], int) {
	if q.skips(&e.Pattern) {
		return best, most
	}
	if fit := q.fit(e.Match); fit > most || best != nil && fit == most && e.depthIn(q) > best.depthIn(q) {
		return e, fit
	}
	return best, most
}

// depthIn ranks the twins of apps that share a host: the request's own folder is the deepest.
func (p *Pattern) depthIn(q *lookup) int {
	if p.folder == "" {
		return 0
	}
	if q.canonical == "" {
		q.canonical = Canonical(q.Target) + "/"
	}
	if !strings.HasPrefix(q.canonical, p.folder+"/") {
		return -1
	}
	return len(p.folder)
}

// begins reports whether a path begins with a prefix, or is the folder that it
// names, a script of that name too.
func begins(p, prefix string) bool {
	if strings.HasPrefix(p, prefix) {
		return true
	}
	if rest, ok := underServedFolder(p); ok && strings.HasPrefix(rest, prefix) {
		return true
	}
	folder := strings.TrimSuffix(prefix, "/")
	if !strings.HasPrefix(p, folder) {
		return false // and a long path is not read for each prefix
	}
	bare, _ := withoutExtension(p)
	return p == folder || bare == folder
}
