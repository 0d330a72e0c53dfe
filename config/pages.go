package config

import (
	"maps"
	"regexp"
	"slices"

	"oncegate/config/order"
	"oncegate/keyextract"
)

// A Page is a path of the app that people visit. It passes through, and takes turns with
// the deliveries that are about the same object.
type Page struct {
	Name string
	// One of Path and PathMatches is set.
	Path        string
	PathMatches *regexp.Regexp
	Methods     []string
	Ordering    *order.Rules
}

const (
	maxPages             = 64
	defaultPagesInFlight = 64
)

func (l *loader) compilePages(c *Config) {
	between(l, "pages_in_flight", l.top.PagesInFlight, 1, 10_000)
	if len(l.top.Pages) > maxPages {
		l.fault("pages", "has more than %d pages", maxPages)
		return
	}
	for _, name := range slices.Sorted(maps.Keys(l.top.Pages)) {
		if !routeName.MatchString(name) {
			l.fault("pages", "has a page whose name is not 1 to 64 letters, digits, - and _")
			continue
		}
		spec, field := l.top.Pages[name], "pages."+name
		p := &Page{Name: name, Methods: l.pageMethods(field, spec), Ordering: &order.Rules{}}
		l.setPagePath(field, spec, p)
		l.checkPageTurn(field+".turn", spec.Turn)
		p.Ordering.Turn, p.Ordering.Kinds = l.compileTurn(c, field+".turn", spec.Turn, "", nil)
		c.Pages, c.PagesInFlight = append(c.Pages, p), or(l.top.PagesInFlight, defaultPagesInFlight)
	}
}

func (l *loader) setPagePath(field string, spec pageSpec, p *Page) {
	var err error
	p.Path = value(spec.Path)
	switch {
	case spec.Path != nil && spec.PathMatches != nil:
		l.fault(field+".path_matches", "stands in the place of path; say one of them")
	case spec.PathMatches != nil:
		if p.PathMatches, err = regexp.Compile(*spec.PathMatches); err != nil {
			l.fault(field+".path_matches", "%s", err)
		}
	case !plainPath(p.Path):
		l.fault(field+".path", "must be the page's path, without a query and without / at its end, as in path: /checkout/success")
	}
}

func (l *loader) pageMethods(field string, spec pageSpec) []string {
	for i, method := range spec.Methods {
		l.oneOf(item(field+".methods", i), &method, "GET", "POST", "PUT", "PATCH", "DELETE")
	}
	if len(spec.Methods) == 0 {
		return []string{"GET"}
	}
	return spec.Methods
}

func (l *loader) checkPageTurn(field string, specs []turnSpec) {
	if len(specs) == 0 {
		l.fault(field, "is missing: say which object the page is about, as in turn: {of: checkout, key: {query: session_id}}")
	}
	for i, spec := range specs {
		if slices.ContainsFunc(spec.Key, partReadsBody) || conditionReadsBody(value(spec.When)) {
			l.fault(item(field, i), "reads the body, and a page's passes through unread; use its path, query or headers, or key: {const: all}")
		}
	}
}

func partReadsBody(p keyextract.Part) bool {
	return p.JSON+p.Form+p.XML+p.Digest != "" || conditionReadsBody(value(p.When)) || slices.ContainsFunc(p.First, partReadsBody)
}

func conditionReadsBody(c keyextract.Condition) bool {
	return c.JSON+c.Form+c.XML != "" || slices.ContainsFunc(c.All, conditionReadsBody)
}
