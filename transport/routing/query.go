package routing

import (
	"iter"
	"path"
	"slices"
	"strings"
)

// queryPaths are the names of a query's fields by which front controllers are
// given a path; a path of one segment is taken from these alone.
var queryPaths = []string{"", "q", "s", "r", "p", "route", "url", "_url", "uri", "path", "kohana_uri", "rest_route", "request", "_route_"}

// shortTarget is up to how many bytes one is read again for each of its fields.
const shortTarget = 128

// lookInQuery finds the route of a path that stands in the query, as
// CodeIgniter (/?/stripe/webhook), Yii (?r=), ThinkPHP (?s=), Drupal (?q=) and
// OpenCart (?route=) read it.
func (t *Table[R]) lookInQuery(q *lookup, p string, wanted func(*entry[R]) bool) *entry[R] {
	front := p == "/" || t.single && isFront(p)
	if !(t.single && front) && !saysPath(q.query) {
		return nil
	}
	if len(q.Target) > shortTarget {
		q.known = map[*Condition]int{}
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
			if e := t.beginning(q, c); e != nil && wanted(e) {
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
func fieldsOf(query string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for query != "" {
			var field, piece string
			field, query, _ = strings.Cut(query, "&")
			if !yield(field) {
				return
			}
			for more := strings.Contains(field, ";"); more; {
				piece, field, more = strings.Cut(field, ";")
				if piece != "" && !yield(piece) {
					return
				}
			}
		}
	}
}
