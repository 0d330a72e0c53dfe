package configfile

import (
	"maps"
	"regexp"
	"slices"

	"oncegate/config"
	"oncegate/keyextract"
)

const maxPages = 64

func (l *loader) compilePages(c *config.Config) {
	if len(l.top.Pages) > maxPages {
		l.errorf("pages", "has more than %d pages", maxPages)
		return
	}
	for _, name := range slices.Sorted(maps.Keys(l.top.Pages)) {
		if !routeName.MatchString(name) {
			l.errorf("pages", "page names must be 1 to 64 letters, digits, - and _")
			continue
		}
		spec, field := l.top.Pages[name], "pages."+name
		p := &config.Page{Name: name, Ordering: &config.Ordering{}, ReadsBody: slices.ContainsFunc(spec.Lock, lockReadsBody)}
		p.Methods = l.pageMethods(field, spec, p.ReadsBody)
		l.setPagePath(field, spec, p)
		if len(spec.Lock) == 0 {
			l.errorf(field+".lock", "is missing; identify the page's object, such as lock: {object: stripe, key: {query: session_id}}")
		}
		p.Ordering.Lock, p.Ordering.Kinds = l.compileLock(c, field+".lock", spec.Lock, "", nil)
		c.Pages = append(c.Pages, p)
	}
}

func (l *loader) setPagePath(field string, spec pageSpec, p *config.Page) {
	var err error
	switch {
	case spec.Path != nil && spec.PathMatches != nil:
		l.errorf(field+".path_matches", "cannot be combined with path")
	case spec.PathMatches != nil:
		if p.PathMatches, err = regexp.Compile(*spec.PathMatches); err != nil {
			l.errorf(field+".path_matches", "%s", err)
		}
	case spec.Path == nil:
		l.errorf(field+".path", "is missing; set the page's path, such as path: /checkout/success")
	default:
		p.Pattern = l.parseURL(field+".path", *spec.Path, nil)
		p.Path = p.Pattern.Path
	}
}

func (l *loader) pageMethods(field string, spec pageSpec, readsBody bool) []string {
	for i, method := range spec.Methods {
		l.oneOf(item(field+".methods", i), &method, "GET", "POST", "PUT", "PATCH", "DELETE")
	}
	switch {
	case len(spec.Methods) > 0:
		return spec.Methods
	case readsBody:
		return []string{"GET", "POST"}
	}
	return []string{"GET"}
}

func lockReadsBody(spec lockSpec) bool {
	return slices.ContainsFunc(spec.Key, selectorReadsBody) || conditionReadsBody(value(spec.When))
}

func selectorReadsBody(s keyextract.Selector) bool {
	return s.JSON+s.Form+s.XML+s.Digest != "" || conditionReadsBody(value(s.When)) || slices.ContainsFunc(s.First, selectorReadsBody)
}

func conditionReadsBody(c keyextract.Condition) bool {
	return c.JSON+c.Form+c.XML != "" || slices.ContainsFunc(c.All, conditionReadsBody)
}
