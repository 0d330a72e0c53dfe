package routing

import (
	"cmp"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"

	"oncegate/delivery"
)

// A URLForm is a URL that providers are expected to use. A [Pattern] matches every URL that
// might reach a handler, whereas a URLForm accepts only those that are meant to.
type URLForm struct {
	path               string
	prefix, ignoreCase bool
	// The URL's path consists of folder and path. If localized is true, a language code such as
	// /en may come between them.
	folder    string
	localized bool

	required []Condition // conditions on the query
	optional []string    // query fields that may have any value
}

// AnyField stands for all query fields in a list of names, except those that make WordPress
// run another handler or hide the handler's status.
const AnyField = "*"

var divertingFields = []string{"wc-api", "wc-ajax", "rest_route", "_envelope"}

// ParseURLForm parses a path with an optional query. A path that ends in * is a prefix. In
// the query, name=value is required, name=* is optional, and a lone * is AnyField.
func ParseURLForm(text string) URLForm {
	p, query, _ := strings.Cut(text, "?")
	p, prefix := strings.CutSuffix(p, "*")
	f := URLForm{path: unescapeOnce(p), prefix: prefix}
	for name, value := range decodedFields(query) {
		if name == AnyField || value == "*" {
			f.optional = append(f.optional, name)
		} else {
			f.required = append(f.required, Condition{Query: name, In: []string{value}})
		}
	}
	return f
}

// URLForm returns the pattern's own URL.
func (p *Pattern) URLForm() URLForm {
	f := URLForm{path: p.ownPath(), prefix: p.Prefix, ignoreCase: p.IgnoreCase, required: p.requiredFields()}
	for _, c := range p.Query {
		if len(c.In) == 0 {
			f.optional = append(f.optional, c.Query)
		}
	}
	return f
}

// IsBare reports whether a raw target is the pattern's own URL and carries no data. Whatever a
// wildcard or a prefix matches counts as data.
func (p *Pattern) IsBare(target string) bool {
	bare := p.URLForm()
	bare.optional = nil
	for i, c := range bare.required {
		bare.required[i].prefix = false
		if len(c.In) == 0 {
			bare.required[i].In = []string{""}
		}
	}
	return !p.Prefix && bare.Accepts(target, nil)
}

// ownPath returns the path of the pattern's own URL.
func (p *Pattern) ownPath() string { return cmp.Or(p.Entry, p.Path) }

// requiredFields returns one condition for each query field that the pattern's own URL must have.
func (p *Pattern) requiredFields() (fields []Condition) {
	for _, c := range p.Match {
		if isOnQuery(c) {
			fields = append(fields, c)
		}
	}
	for _, c := range p.Query {
		switch i := slices.IndexFunc(fields, func(other Condition) bool { return other.Query == c.Query }); {
		case len(c.In) == 0:
		case i >= 0:
			fields[i] = c
		default:
			fields = append(fields, c)
		}
	}
	return fields
}

// Accepts reports whether a raw target has this form. Its query may also contain the given
// fields. A trailing slash is ignored.
func (f *URLForm) Accepts(target string, fields []string) bool {
	raw, query, _ := strings.Cut(target, "?")
	return !strings.Contains(target, "#") && f.AcceptsPath(raw) && f.acceptsQuery(query, fields)
}

var (
	language = regexp.MustCompile(`^/[a-z]{2}([-_][A-Za-z]{2,4})?/`)
	// disguised matches an escaped control character, dot, slash, digit or letter.
	disguised = regexp.MustCompile(`(?i)%([01].|2[d-f]|3\d|[46][1-9a-f]|5[\daf]|7[\da])`)
)

// AcceptsPath is like Accepts for a raw path, and ignores the query that the form requires.
func (f *URLForm) AcceptsPath(raw string) bool {
	if raw == f.folder+f.path {
		return true
	}
	p := strings.TrimSuffix(unescapeOnce(raw), "/")
	if disguised.MatchString(raw) || p == "/" {
		return false
	}
	if p != "" && p != path.Clean(p) {
		return false
	}
	rest, ok := strings.CutPrefix(p+"/", f.folder)
	if !ok {
		return false
	}
	return f.isPath(rest) || f.localized && f.isPath(language.ReplaceAllString(rest, "/"))
}

// isPath compares p, which ends in a slash, with f.path.
func (f *URLForm) isPath(p string) bool {
	want := f.path
	if f.ignoreCase {
		p, want = strings.ToLower(p), strings.ToLower(want)
	}
	if p == want || p == want+"/" {
		return true
	}
	return f.prefix && strings.HasPrefix(p, want)
}

func (f *URLForm) acceptsQuery(query string, fields []string) bool {
	listed := func(name string) bool { return slices.Contains(f.optional, name) || slices.Contains(fields, name) }
	var seen []string
	for name, value := range decodedFields(query) {
		i := slices.IndexFunc(f.required, func(c Condition) bool { return c.Query == name })
		switch {
		case slices.Contains(seen, name), i >= 0 && !f.required[i].allows(value):
			return false
		case i >= 0, listed(name):
			seen = append(seen, name)
		case !listed(AnyField), f.diverts(name):
			return false
		}
	}
	return !slices.ContainsFunc(f.required, func(c Condition) bool { return !slices.Contains(seen, c.Query) })
}

// diverts reports whether an additional query field could change the handler.
func (f *URLForm) diverts(name string) bool {
	vars := delivery.PHPName(name)
	same := func(other string) bool { return delivery.NamesOverlap(vars, delivery.PHPName(other)) }
	return slices.ContainsFunc(divertingFields, same) || slices.ContainsFunc(f.required, func(c Condition) bool { return same(c.Query) })
}

// allows reports whether a value certainly selects the condition's handler.
func (c *Condition) allows(value string) bool {
	normalize := func(s string) string { return s }
	if c.Query == "wc-api" || c.Query == "rest_route" {
		normalize = func(s string) string { return strings.ToLower(strings.TrimSuffix(s, "/")) }
	}
	return len(c.In) == 0 || slices.ContainsFunc(c.In, func(in string) bool {
		if normalize(value) == normalize(in) {
			return true
		}
		return c.prefix && strings.HasPrefix(value, in)
	})
}

// SuggestURLForm returns the text of a URLForm for a target that matches the pattern. It
// replaces the parts that may be secret with *.
func (p *Pattern) SuggestURLForm(target string) string {
	text, query := cutTarget(target)
	if before, _, ok := strings.Cut(text, p.Path); ok && p.Prefix {
		text = before + p.Path + "*"
	}
	var fields []string
	for name, value := range decodedFields(query) {
		field := url.QueryEscape(name) + "=*"
		switch {
		case value == "", slices.Contains(fields, field), len(fields) >= maxSuggestedFields:
			field = AnyField
			fields = slices.DeleteFunc(fields, func(f string) bool { return strings.HasSuffix(f, "*") })
		case p.selectedBy(name, value):
			field = url.QueryEscape(name) + "=" + value
		case slices.Contains(fields, AnyField):
			continue
		}
		fields = append(fields, field)
	}
	return strings.TrimSuffix(text+"?"+strings.Join(fields, "&"), "?")
}

// ChangedFields returns the names of the fields in p.Query that have another value in a raw target.
func (p *Pattern) ChangedFields(target string) (names []string) {
	_, query := cutTarget(target)
	for _, c := range p.Query {
		for name, value := range decodedFields(query) {
			if name == c.Query && !c.allows(value) {
				names = append(names, name)
				break
			}
		}
	}
	return names
}

const maxSuggestedFields = 8

// selectedBy reports whether a query field names the pattern's handler.
func (p *Pattern) selectedBy(name, value string) bool {
	conditions := p.Match
	if equivalents := queryEquivalents(*p); len(equivalents) > 0 {
		conditions = equivalents[0].Match
	}
	return strings.Trim(value, "/") == strings.Trim(p.Path, "/") ||
		slices.ContainsFunc(conditions, func(c Condition) bool { return c.Query == name && len(c.In) > 0 && c.allows(value) })
}
