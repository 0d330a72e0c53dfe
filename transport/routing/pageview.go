package routing

import (
	"slices"
	"strings"
)

// Some URL variants also occur as ordinary pages: /webhook.html, /index.php/docs/webhook and
// /login?next=/webhook all resemble /webhook. A page view has no body, so it can carry an
// event only in its query. If the query cannot contain an event either, such a URL does not
// match the webhook's route.

// guess tells the lookup whether the request is unlikely to be a webhook, because it looks
// like a visit to an ordinary page. If unlikely is true, only routes that receive events by
// GET can match. Pass the result to endGuess to restore the previous setting.
func (l *lookup) guess(unlikely bool) (before bool) {
	before = l.guessing
	l.guessing = before || unlikely
	return before
}

func (l *lookup) endGuess(before bool) { l.guessing = before }

// barePage reports whether the request looks like a visit to a page and has at most n query
// fields, not counting decorations.
func (l *lookup) barePage(n int) bool {
	if !l.PageView || len(l.query) > maxPageQuery {
		return false
	}
	for field := range fieldsOf(l.query) {
		name, _, _ := strings.Cut(field, "=")
		if !strings.HasPrefix(name, "utm_") && !slices.Contains(decorations, name) {
			n--
		}
	}
	return n >= 0
}

// maxPageQuery is the length in bytes of the longest query that can count as an ordinary
// page visit. It limits the cost of barePage, which may run many times for one request.
const maxPageQuery = 1 << 10

// decorations are query fields for cache busting, tracking and paging.
var decorations = []string{"", "v", "ver", "gclid", "fbclid", "page", "per_page", "sort"}

// mentionsPath reports whether the request is a page view whose query contains the path p
// only as data, as in /login?next=/webhook. front is true if the request is for the app's
// entry script, which may route by the query.
func (l *lookup) mentionsPath(field, p string, front bool) bool {
	switch {
	case !l.PageView:
		return false
	case !slices.Contains(queryPaths, field):
		return true
	case field == "q", field == "s": // usually a search
		return !front || strings.Count(p, "/") < 2 || l.barePage(1)
	}
	return !front && l.barePage(1)
}

// HasQuery reports whether a raw target meets the pattern's conditions on the query.
func (p *Pattern) HasQuery(target string) bool {
	var l lookup
	l.path, l.query = cutTarget(target)
	return l.score(p.Match) > noMatch
}

// continuesWord reports whether path p continues the last word of a prefix, as /webhooks-guide
// does for /webhook.
func continuesWord(p, prefix string) bool {
	rest, ok := strings.CutPrefix(p, prefix)
	if !ok || rest == "" || !isAlnum(prefix[len(prefix)-1]) {
		return false
	}
	return isAlnum(rest[0]) || rest[0] == '-' || rest[0] == '_'
}
