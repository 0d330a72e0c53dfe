package routing

import (
	"net/http"
	"slices"
	"strings"

	"oncegate/delivery/phpvars"
)

// A Condition is asked of a request beside its path.
type Condition struct {
	// Query, Header: the field or the header that is asked for. Exactly one of
	// Query, Header and Methods is set.
	Query, Header string
	// In are the values that it may have. Empty: any.
	In      []string
	Methods []string

	prefix bool // a field's value need only begin with one of In
}

// How well a condition fits: not at all; by what some app might make of the
// request; as PHP reads it.
const (
	unfit = iota
	mayFit
	fits
)

// A lookup is a request while its route is looked for.
type lookup struct {
	Request
	path, query string
	stated      [][2]string // fields that the path says, by name
	byPath      bool        // paths that stand in the query don't count
	only        *Pattern    // nil, or the one entry that counts
	cut         bool        // the path is one of cuts

	// What is asked anew for each path in the query is found out once.
	known     map[*Condition]int // by inRequest; nil: nothing is remembered
	canonical string             // of the target; empty: not yet
}

func (q *lookup) skips(p *Pattern) bool { return q.only != nil && q.only != p || q.cut && p.Uncut }

// fit returns how well all conditions fit: as well as the worst of them.
func (q *lookup) fit(all []Condition) int {
	worst := fits
	for i := range all {
		worst = min(worst, q.one(&all[i]))
	}
	return worst
}

func (q *lookup) one(c *Condition) int {
	fit, known := q.known[c]
	if !known {
		fit = q.inRequest(c)
		if q.known != nil {
			q.known[c] = fit
		}
	}
	return max(fit, c.inStated(q.stated))
}

func (q *lookup) inRequest(c *Condition) int {
	switch {
	case c.Query != "":
		return max(c.inQuery(q.query), c.inPath(q.path))
	case c.Header != "":
		return c.inHeader(q.Header)
	}
	if slices.Contains(c.Methods, q.Method) {
		return fits
	}
	if overridden(q) {
		return mayFit
	}
	return unfit
}

// inQuery judges a query: each field of the name, however it is written. PHP takes
// the last one, others the first.
func (c *Condition) inQuery(query string) (best int) {
	if query == "" || !mayName(query, c.Query) {
		return unfit
	}
	for field := range fieldsOf(query) {
		name, value, _ := strings.Cut(field, "=")
		best = c.better(best, name, value)
	}
	return best
}

// better is how well what was seen fits, with one more field.
func (c *Condition) better(best int, name, value string) int {
	name, value = decodeField(name), decodeField(value)
	vars, want := phpvars.Name(name), phpvars.Name(c.Query)
	if name != c.Query && !phpvars.Overlap(vars, want) {
		return best
	}
	fit := c.fitValue(value)
	if fit == fits && len(vars) > len(want) {
		fit = mayFit // of a list
	}
	if fit == unfit {
		return min(best, mayFit)
	}
	return fit
}

func decodeField(s string) string { return unescapeOnce(strings.ReplaceAll(s, "+", " ")) }

// mayName reports whether a field of this name can stand in a query, without
// decoding it.
func mayName(query, name string) bool {
	if strings.IndexByte(query, '%') >= 0 {
		return true
	}
	core, at := "", 0
	for i := range len(name) + 1 {
		if i == len(name) || !isAlnum(name[i]) {
			if i-at > len(core) {
				core = name[at:i]
			}
			at = i + 1
		}
	}
	return strings.Contains(query, core)
}

// inPath judges what a rewriting rule could make a part of the query of: a path in
// which separators are encoded.
func (c *Condition) inPath(p string) int {
	if strings.IndexByte(p, '%') < 0 {
		return unfit
	}
	p = unescapeAll(p)
	if i := strings.IndexAny(p, "?&"); i >= 0 {
		return min(c.inQuery(p[i+1:]), mayFit)
	}
	return unfit
}

func (c *Condition) inStated(stated [][2]string) (best int) {
	for _, field := range stated {
		if field[0] == c.Query {
			best = max(best, c.fitValue(field[1]))
		}
	}
	return best
}

func (c *Condition) inHeader(h http.Header) (best int) {
	for name, values := range h {
		if !phpvars.SameHeader(name, c.Header) {
			continue
		}
		for _, value := range values {
			value = strings.TrimSpace(value)
			if len(c.In) == 0 || slices.Contains(c.In, value) {
				best = fits
			} else if slices.ContainsFunc(c.In, func(in string) bool { return strings.EqualFold(in, value) }) {
				best = max(best, mayFit)
			}
		}
	}
	return best
}

// fitValue judges the value of a field by which a handler is chosen. Apps clean it
// before they look it up (WordPress's sanitize_key, OpenCart's preg_replace,
// strip_tags), each in its own way: what letters, digits and slashes are left of
// it counts. What might be cut out of it entirely fits.
func (c *Condition) fitValue(value string) int {
	if len(c.In) == 0 || slices.Contains(c.In, value) {
		return fits
	}
	bones, sure := skeleton(value)
	if !sure {
		return mayFit
	}
	for _, in := range c.In {
		want, _ := skeleton(in)
		below := strings.HasPrefix(bones, want+"/") && (c.prefix || c.Query == "route")
		begins := c.prefix && strings.HasPrefix(bones, want) && (want == "" || !strings.HasSuffix(in, "/"))
		if bones == want || below || begins {
			return mayFit
		}
	}
	return unfit
}

// skeleton is what every app leaves of a value; sure is false where some app may
// take more out of it than its signs: tags, octets, what is no ASCII.
func skeleton(value string) (bones string, sure bool) {
	b := make([]byte, 0, len(value))
	for i := range len(value) {
		switch c := value[i]; {
		case isAlnum(c):
			b = append(b, lower(c))
		case c == '/' || c == '|' || c == '.' || c == '\\' || c == ':' || c == '@':
			if len(b) > 0 && b[len(b)-1] != '/' {
				b = append(b, '/')
			}
		case c == '<' || c == '%' || c < ' ' || c >= 0x7f:
			return "", false
		}
	}
	return strings.TrimSuffix(string(b), "/"), true
}

func isAlnum(c byte) bool { return 'a' <= c|0x20 && c|0x20 <= 'z' || '0' <= c && c <= '9' }

func lower(c byte) byte {
	if 'A' <= c && c <= 'Z' {
		c |= 0x20
	}
	return c
}

// overridden reports whether an app may take a request for one of another method:
// by a header, by a field of the query or of a form.
func overridden(q *lookup) bool {
	for name := range q.Header {
		if folded := strings.ToLower(name); strings.Contains(folded, "method") && !strings.HasPrefix(folded, "access-control-") {
			return true
		}
	}
	if strings.Contains(unescapeAll(q.query), "method") {
		return true
	}
	return q.Method == http.MethodPost && isForm(q.Header)
}

// isForm reports whether PHP reads a request's body into variables.
func isForm(h http.Header) bool {
	for name, values := range h {
		if phpvars.SameHeader(name, "Content-Type") {
			for _, value := range values {
				switch phpvars.MediaType(strings.TrimLeft(value, " \t")) {
				case "application/x-www-form-urlencoded", "multipart/form-data":
					return true
				}
			}
		}
	}
	return false
}

// Exclusive reports whether no request can fit the conditions of both.
func Exclusive(a, b []Condition) bool {
	for i := range a {
		for j := range b {
			if excludes(&a[i], &b[j]) {
				return true
			}
		}
	}
	return false
}

func excludes(a, b *Condition) bool {
	switch {
	case a.Query != "":
		return a.Query == b.Query && apart(a.In, b.In, func(v string) string { bones, _ := skeleton(v); return bones })
	case a.Header != "":
		return b.Header != "" && phpvars.SameHeader(a.Header, b.Header) && apart(a.In, b.In, strings.ToLower)
	}
	return apart(a.Methods, b.Methods, strings.ToUpper)
}

// apart reports whether two lists of values have none in common. An empty one has
// them all.
func apart(a, b []string, same func(string) string) bool {
	for _, v := range a {
		for _, w := range b {
			if same(v) == same(w) {
				return false
			}
		}
	}
	return len(a) > 0 && len(b) > 0
}
