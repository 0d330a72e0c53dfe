package routing

import (
	"slices"
	"strings"
)

// companionFields maps a field that selects a handler to the fields that the same app adds
// when it generates the handler's URL.
var companionFields = map[string][]string{
	"wc-api":     {"lang"},                                  // WooCommerce with WPML or Polylang
	"rest_route": {"lang"},                                  // WordPress
	"module":     {"id_lang", "isolang", "id_shop", "ajax"}, // PrestaShop
	"action":     {"gateway", "site"},                       // Craft Commerce
	"route":      {"language"},                              // OpenCart
}

// EquivalentURLForms returns the other URLs that apps generate for the pattern's handler.
// Which one a site uses depends on its settings, such as WordPress's permalinks.
func (p *Pattern) EquivalentURLForms() []URLForm {
	own := p.URLForm()
	if equivalents := queryEquivalents(*p); len(equivalents) > 0 {
		own.path = strings.TrimPrefix(p.Path, equivalents[0].Folder())
		equivalents[0].Query = p.Query
		return generatedForms(equivalents[0], []URLForm{own})
	}
	if p.siteWide() && !p.Prefix {
		return generatedForms(*p, prettyForms(own.required))
	}
	if dir, ok := strings.CutSuffix(p.Path, "/"+controller); ok && !p.Prefix {
		own.path = dir
		return []URLForm{own}
	}
	return nil
}

// generatedForms returns the URLs that select a handler by query (/?wc-api=x) and by path
// (/wc-api/x), each with and without /index.php.
func generatedForms(byQuery Pattern, pretty []URLForm) (all []URLForm) {
	var companions []string
	for _, c := range byQuery.Match {
		companions = append(companions, companionFields[c.Query]...)
	}
	atRoot := byQuery.URLForm()
	atRoot.path = "/"
	forms := []URLForm{atRoot}
	for _, f := range pretty {
		f.ignoreCase = f.ignoreCase || strings.HasPrefix(f.path, "/wc-api/") || strings.HasPrefix(f.path, "/wp-json/")
		forms = append(forms, f)
		if strings.HasPrefix(f.path, "/actions/") { // Craft also puts the path in ?p=
			inQuery := Condition{Query: "p", In: []string{f.path[1:]}, prefix: f.prefix}
			forms = append(forms, URLForm{path: "/", required: append(slices.Clip(f.required), inQuery)})
		}
	}
	for _, f := range forms {
		f.localized = companions != nil
		f.folder = byQuery.Folder()
		f.optional = slices.Concat(companions, atRoot.optional)
		withController := f
		withController.path = "/" + controller + f.path
		all = append(all, f, withController)
	}
	return all
}

// prettyForms returns the paths that select the same handler as the query conditions in
// match, such as /wc-api/x for ?wc-api=x.
func prettyForms(match []Condition) (forms []URLForm) {
	// add appends the path dir+value for each value that c accepts. The path replaces c's
	// query field and the fields named in implied, so the new URL does not require those.
	add := func(dir string, c Condition, implied ...string) {
		rest := slices.DeleteFunc(slices.Clone(match), func(other Condition) bool {
			return other.Query == c.Query || slices.Contains(implied, other.Query)
		})
		if len(c.In) == 0 {
			forms = append(forms, URLForm{path: dir, prefix: true, required: rest})
		}
		for _, value := range c.In {
			forms = append(forms, URLForm{path: dir + strings.Trim(value, "/"), required: rest})
		}
	}
	for _, c := range match {
		switch c.Query {
		case "wc-api":
			add("/wc-api/", c)
		case "rest_route":
			add("/wp-json/", c)
		case "action":
			add("/actions/", c)
		case "module":
			handler := Condition{Query: "controller"}
			if i := slices.IndexFunc(match, func(c Condition) bool { return c.Query == handler.Query }); i >= 0 {
				handler = match[i]
			}
			for _, module := range c.In {
				add("/module/"+module+"/", handler, "fc", "module")
			}
		}
	}
	return forms
}

// PatternFor returns a pattern for all requests that reach the same handler as target. It
// keeps only the query fields that select the handler, since an attacker can omit the others.
func PatternFor(target string) Pattern {
	p := Pattern{Path: Canonical(strings.TrimPrefix(target, "/"+controller))}
	_, query := cutTarget(target)
	var others []Condition
	for name, value := range decodedFields(query) {
		c := Condition{Query: name, In: []string{value}}
		atScript := p.Path == "/" || scriptEnd(p.Path, 0) > 0
		selectsHandler := slices.Contains(pathFields, name) || slices.Contains(queryPaths, name)
		if atScript && selectsHandler {
			p.Match = append(p.Match, c)
		} else {
			others = append(others, c)
		}
	}
	if p.Path == "/" && p.Match == nil && others != nil {
		p.Match = others[:1] // something must distinguish the handler from the home page
	}
	return p
}
