package routing

import (
	"slices"
	"strings"
)

// Some URL variants also occur as ordinary pages: /webhook.html, /index.php/docs/webhook and
// /login?next=/webhook all resemble /webhook. A page view has no body, so it can carry an
// event only in its query. If it cannot, these variants do not match it.

// guess marks the next steps of the lookup as guesses if unlikely is true. It returns the
// argument for endGuess.
func (q *lookup) guess(unlikely bool) (before bool) {
	before = q.guessing
	q.guessing = before || unlikely
	return before
}

func (q *lookup) endGuess(before bool) { q.guessing = before }

// barePage reports whether the request is a page view with at most n query fields that could
// carry data.
func (q *lookup) barePage(n int) bool {
	if !q.PageView || len(q.query) > maxPageQuery {
		return false
	}
	for field := range fieldsOf(q.query) {
		name, _, _ := strings.Cut(field, "=")
		if !strings.HasPrefix(name, "utm_") && !slices.Contains(decorations, name) {
			n--
		}
	}
	return n >= 0
}

// maxPageQuery bounds the work of barePage, which runs for each path in the query.
const maxPageQuery = 1 << 10

// decorations are query fields for cache busting and tracking.
var decorations = []string{"", "v", "ver", "gclid", "fbclid"}

// mentionsPath reports whether the request is a page view in which a query field merely
// contains the path p. front is true if the request is for a front controller.
func (q *lookup) mentionsPath(field, p string, front bool) bool {
	switch {
	case !q.PageView:
		return false
	case !slices.Contains(queryPaths, field):
		return true
	case field == "q", field == "s": // usually a search
		return !front || strings.Count(p, "/") < 2 || q.barePage(1)
	}
	return !front && q.barePage(1)
}
