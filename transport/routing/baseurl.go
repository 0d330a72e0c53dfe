package routing

import "strings"

// findWithoutBase finds the route for a path after removing its base URL, the leading part
// that Symfony takes to be the location of the app's entry script. The script name ends at
// p[end].
//
// For an app in /shop, /shop/index.php/hook means /shop/hook. If the web server sends every
// path to an entry script in a subdirectory, Symfony removes as many bytes as that script's
// path has, without comparing them. /other/index.php/hook can then mean /hook.
func (t *Table[R]) findWithoutBase(l *lookup, p string, end int) (found *entry[R]) {
	defer l.endGuess(l.guess(l.barePage(0)))
	name := strings.LastIndexByte(p[:end], '/')
	if index := strings.LastIndex(p[:end], "index."); index >= 0 {
		name = index // the script name may have a prefix, as in /xindex.php
	}
	folder := strings.TrimSuffix(p[:name+1], "/")
	if name >= 0 && p[name] != '/' {
		folder = strings.TrimSuffix(p[:name], "/")
	}
	rest := strings.TrimSuffix("/"+strings.TrimPrefix(p[end:], "/"), "/")
	best := ""
	for _, e := range t.entries {
		routePath := e.Path
		if routePath == "/" || l.skips(&e.Pattern) {
			continue
		}
		folder, rest, p, after := folder, rest, p, p[end:]
		if e.IgnoreCase {
			routePath = strings.ToLower(routePath)
			folder = strings.ToLower(folder)
			rest = strings.ToLower(rest)
			p = strings.ToLower(p)
			after = strings.ToLower(after)
		}
		// Caddy ignores case when it chooses the app's directory.
		fits := strings.HasSuffix(routePath, rest) && foldSuffix(folder+rest, routePath)
		if !fits {
			fits = strings.HasSuffix(after, routePath[1:]) && strings.HasSuffix(p, routePath[1:])
		}
		if e.Prefix {
			fits = straddles(routePath, folder, rest)
		}
		if fits && len(routePath) > len(best) && l.score(e.Match) > 0 {
			found, best = e, routePath
		}
	}
	return found
}

// straddles reports whether prefix can be split into a suffix of folder and a prefix of
// rest.
func straddles(prefix, folder, rest string) bool {
	for i := 1; i < len(prefix)-1; i++ {
		if prefix[i] == '/' && foldSuffix(folder, prefix[:i]) && matchesPrefix(rest, prefix[i:]) {
			return true
		}
	}
	return false
}

const (
	controller       = "index.php"
	publicController = "/public/" + controller
	// maxController is the assumed maximum length of the URL path of an app's entry script,
	// such as /public/index.php.
	maxController = 64
)

// strippedPaths returns the paths that Symfony may route by if raw contains "index.php".
// Symfony then removes as many leading bytes as there are in the path of the app's entry
// script. That length is unknown here, so every length is tried. Results are truncated to
// the length needed for matching.
//
// Ordinary pages have index.php as a whole segment and could match a route by accident, as
// in /index.php/webhooks/. For those, only the length of "/public/index.php" is tried.
func (t *Table[R]) strippedPaths(raw string) (all []string) {
	names := strings.Count(unescapeOnce(raw), controller)
	if names == 0 {
		return nil
	}
	raw = strings.TrimRight(raw, "/")
	if strings.HasSuffix(raw, "/"+controller) {
		names--
	}
	minLen, maxLen := len("/"+controller), maxController
	if names == strings.Count(raw, "/"+controller+"/") {
		minLen, maxLen = len(publicController), len(publicController)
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
	for n := minLen; n <= maxLen; n++ {
		add(n)
	}
	return all
}

// findStripped finds the route for any of the paths that may remain after Symfony removes
// the entry script's path from a URL.
func (t *Table[R]) findStripped(l *lookup, stripped []string) (e *entry[R]) {
	if len(stripped) > 1 && len(l.Target) > shortTarget {
		l.known = map[*Condition]int{}
	}
	defer l.endGuess(l.guess(l.barePage(0)))
	l.stripped = true
	for i := 0; e == nil && i < len(stripped); i++ {
		e = t.findExact(l, stripped[i])
		if e == nil {
			e = t.findByPrefix(l, stripped[i])
		}
	}
	l.stripped = false
	return e
}
