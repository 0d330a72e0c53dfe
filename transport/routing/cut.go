package routing

import "strings"

// cut finds the route of a path whose beginning Symfony cuts off. In an app that
// has a folder /shop/index.php/hook is /shop/hook. And where a server leads every
// path to a controller in a folder, as many bytes are cut off as the controller's
// own path has, whatever they are: /other/index.php/hook is /hook.
func (t *Table[R]) cut(q *lookup, p string, end int) (found *entry[R]) {
	name := strings.LastIndexByte(p[:end], '/')
	if index := strings.LastIndex(p[:end], "index."); index >= 0 {
		name = index // of a name that something was put before
	}
	folder := strings.TrimSuffix(p[:name+1], "/")
	if name >= 0 && p[name] != '/' {
		folder = strings.TrimSuffix(p[:name], "/")
	}
	rest := strings.TrimSuffix("/"+strings.TrimPrefix(p[end:], "/"), "/")
	best := ""
	for _, e := range t.entries {
		is := e.Path
		if is == "/" || q.skips(&e.Pattern) {
			continue
		}
		folder, rest, p, after := folder, rest, p, p[end:]
		if e.IgnoreCase {
			is, folder, rest, p, after = strings.ToLower(is), strings.ToLower(folder), strings.ToLower(rest), strings.ToLower(p), strings.ToLower(after)
		}
		fits := strings.HasSuffix(is, rest) && strings.HasSuffix(folder+rest, is) || strings.HasSuffix(after, is[1:]) && strings.HasSuffix(p, is[1:])
		if e.Prefix {
			fits = straddles(is, folder, rest)
		}
		if fits && len(is) > len(best) && q.fit(e.Match) > 0 {
			found, best = e, is
		}
	}
	return found
}

// straddles reports whether a prefix begins at the end of a folder, and goes on in rest.
func straddles(prefix, folder, rest string) bool {
	for i := 1; i < len(prefix)-1; i++ {
		if prefix[i] == '/' && strings.HasSuffix(folder, prefix[:i]) && begins(rest, prefix[i:]) {
			return true
		}
	}
	return false
}

const (
	controller       = "index.php"
	publicController = "/public/" + controller
	// maxController is how long a controller's own path is taken to be at most.
	maxController = 64
)

// cuts returns what Symfony may leave of a raw path which has the controller's name anywhere in it,
// as far as that tells routes apart: what follows the controller's own path, or as many bytes. Pages
// have that name as a segment, and a route may stand in theirs by chance (/index.php/webhooks/): of
// such only what publicController takes is cut off.
func (t *Table[R]) cuts(raw string) (all []string) {
	names := strings.Count(unescapeOnce(raw), controller)
	if names == 0 {
		return nil
	}
	raw = strings.TrimRight(raw, "/")
	if strings.HasSuffix(raw, "/"+controller) {
		names--
	}
	least, most := len("/"+controller), maxController
	if names == strings.Count(raw, "/"+controller+"/") {
		least, most = len(publicController), len(publicController)
	}
	add := func(n int) {
		rest := raw[min(len(raw), n):min(len(raw), n+len("%2F")*(t.longest+1))]
		rest = strings.Trim(unescapeOnce(rest), "/")
		if rest != "" {
			all = append(all, "/"+rest)
		}
	}
	if at := strings.Index(raw, publicController); at > 0 {
		add(at + len(publicController))
	}
	for n := least; n <= most; n++ {
		add(n)
	}
	return all
}

// behindCut finds the route of one of cuts.
func (t *Table[R]) behindCut(q *lookup, cuts []string) (e *entry[R]) {
	if len(cuts) > 1 && len(q.Target) > shortTarget {
		q.known = map[*Condition]int{}
	}
	q.cut = true
	for i := 0; e == nil && i < len(cuts); i++ {
		e = t.at(q, cuts[i])
		if e == nil {
			e = t.beginning(q, cuts[i])
		}
	}
	q.cut = false
	return e
}
