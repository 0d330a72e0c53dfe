package routing

import (
	"path"
	"slices"
	"strings"
)

// queryPaths are the names of a query's fields by which front controllers are
// given a path; a path of one segment is taken from these alone.
var queryPaths = []string{"", "q", "s", "r", "p", "route", "url", "_url", "uri", "path", "kohana_uri", "rest_route", "request", "_route_"}

// lookInQuery finds the route of a path that stands in the query, as
// CodeIgniter (/?/stripe/webhook), Yii (?r=), ThinkPHP (?s=), Drupal (?q=) and
// OpenCart (?route=) read it.
func (t *Table[R]) lookInQuery(q *lookup, p string, wanted func(*entry[R]) bool) *entry[R] {
	front := p == "/" || t.single && isFront(p)
	if !(t.single && front) && !saysPath(q.query) {
		return nil
	}
	for field := range fieldsOf(q.query) {
		name, value, _ := strings.Cut(field, "=")
		for i, text := range []string{value, name} {
			if text == "" {
				continue
			}
			c := neat(unescapeAll(strings.ReplaceAll(text, "+", " ")))
			if c == "/" || strings.Count(c, "/") < 2 && !(front && (i == 1 || slices.Contains(queryPaths, name))) {
				continue
			}
			if e := t.look(q, c); e != nil && wanted(e) {
				return e
			}
			if e := t.beginning(q, c); e != nil && !e.site() && wanted(e) {
				return e
			}
		}
	}
	return nil
}

// isFront reports whether a path is a front controller's.
func isFront(p string) bool {
	bare, _ := withoutExtension(p)
	_, index := folderOfIndex(bare)
	return index || scriptEnd(p, 0) == len(p) && path.Dir(p) == "/"
}

// saysPath reports whether a path of more than one segment may stand in a query.
func saysPath(query string) bool {
	for i := range len(query) {
		switch query[i] {
		case '/', '\\':
			return true
		case '%':
			if i+1 < len(query) && strings.IndexByte("25uUeEcCfF", query[i+1]) >= 0 {
				return true
			}
		}
	}
	return false
}

// fieldsOf cuts a query into its fields. Some cut at semicolons too.
func fieldsOf(query string) func(yield func(string) bool) {
	return func(yield func(string) bool) {
		for len(query) > 0 {
			field, rest := query, ""
			if i := strings.IndexByte(query, '&'); i >= 0 {
				field, rest = query[:i], query[i+1:]
			}
			query = rest
			if !yield(field) {
				return
			}
			for more := field; ; {
				i := strings.IndexByte(more, ';')
				if i < 0 {
					break
				}
				first := more[:i]
				more = more[i+1:]
				if len(first) > 0 && !yield(first) || !yield(more) {
					return
				}
			}
		}
	}
}
