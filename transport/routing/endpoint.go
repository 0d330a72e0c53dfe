package routing

import (
	"reflect"
	"slices"
	"strings"
)

// MaySelectHandler reports whether a query field may choose the handler at path p. That is
// the case for any field at a site's root, and for well-known fields at a script.
func MaySelectHandler(p, field string) bool {
	if p == "/" || strings.HasSuffix(p, "/"+controller) || slices.Contains(divertingFields, field) {
		return true
	}
	known := slices.Contains(pathFields, field) || slices.Contains(queryPaths, field)
	return known && scriptEnd(p, 0) > 0
}

// SameURL reports whether two patterns have the same path, hosts and conditions. Their Query
// may differ.
func (p *Pattern) SameURL(other *Pattern) bool {
	if p.Path != other.Path || p.Folder() != other.Folder() || p.Prefix != other.Prefix || p.IgnoreCase != other.IgnoreCase {
		return false
	}
	sameHosts := slices.Equal(slices.Sorted(slices.Values(p.Hosts)), slices.Sorted(slices.Values(other.Hosts)))
	return sameHosts && reflect.DeepEqual(p.Match, other.Match)
}

// QueryRank ranks patterns with the same URL by how well their Query fits a request. Higher
// is better: a pattern without a Query has rank 0, and one whose Query does not fit has -1.
//
// A field fits in every spelling that an app might accept. Otherwise a copy of one endpoint's
// delivery could be disguised as another's, which the app may acknowledge without running it.
func (p *Pattern) QueryRank(r Request) int {
	best := noMatch
	for _, target := range append(OriginalURLs(r.Header), r.Target) {
		l := lookup{Request: r}
		l.path, l.query = cutTarget(target)
		best = max(best, l.score(p.Query))
	}
	switch {
	case len(p.Query) == 0:
		return 0
	case best == noMatch:
		return -1
	}
	return len(p.Query)*exactMatch + best // the number of fields counts first
}
