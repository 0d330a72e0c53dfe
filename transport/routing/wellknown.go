package routing

import "strings"

// pathSays are the fields of a query that a path can say too.
var pathSays = []string{"wc-api", "rest_route", "action", "fc", "module", "controller"}

// noteSayings notes what the readings of a path say in place of fields with these names.
func (q *lookup) noteSayings(names, readings []string) {
	for _, name := range names {
		for _, p := range readings {
			q.sayings(name, p)
		}
		if (name == "wc-api" || name == "rest_route") && q.saysAnything() {
			q.stated = append(q.stated, [2]string{name, anyValue})
		}
	}
}

// maxSayings is how often a path may say a field before it is taken to say anything.
const maxSayings = 4

// anyValue is one that may be every other; see skeleton.
const anyValue = "%"

// saysAnything reports whether WordPress may find a handler in a path that no reading shows. It
// routes by the raw one, fragment and dots and all, cuts PATH_INFO out of that wherever it stands,
// and ends a name at a newline or a tag. No browser sends such.
func (q *lookup) saysAnything() bool {
	if raw, _, _ := strings.Cut(q.Target, "?"); strings.Contains(raw, "#") {
		return true
	}
	p := unescapeAll(q.path)
	return strings.Contains(p, "..") && strings.ContainsFunc(p, func(r rune) bool { return r < ' ' || r == '<' })
}

// sayings notes what a path says in place of a field: WordPress's endpoints hang
// on any page's path (/shop/wc-api/X) or its own folder (/shopwc-api/X), PrestaShop and Craft put
// a language in front.
func (q *lookup) sayings(name, p string) {
	marker := map[string]string{
		"wc-api": "wc-api/", "rest_route": "wp-json/", "action": "/actions/", "fc": "/module/", "module": "/module/", "controller": "/module/",
	}[name]
	for at, n := strings.Index(p, marker), 0; at >= 0; n++ {
		if n == maxSayings {
			q.stated = append(q.stated, [2]string{name, anyValue})
			break
		}
		value := p[at+len(marker):]
		switch name {
		case "fc":
			value = "module"
		case "module":
			value, _, _ = strings.Cut(value, "/")
		case "controller":
			_, value, _ = strings.Cut(value, "/")
			value, _, _ = strings.Cut(value, "/")
		}
		q.stated = append(q.stated, [2]string{name, value})
		next := strings.Index(p[at+1:], marker)
		if next < 0 {
			break
		}
		at += 1 + next
	}
}

// twins are the patterns that an app takes for a route's own: the query that stands
// for a pretty path. The pretty path that stands for a query is found by sayings.
func twins(p Pattern) []Pattern {
	is := func(name, value string) Condition {
		return Condition{Query: name, In: []string{value}, prefix: p.Prefix}
	}
	site := func(folder string, match ...Condition) []Pattern {
		return []Pattern{{Path: "/", Match: append(match, p.Match...), folder: folder}}
	}
	if folder, rest, ok := strings.Cut(p.Path, "/wc-api/"); ok {
		return site(folder, is("wc-api", rest))
	}
	if folder, rest, ok := strings.Cut(p.Path, "/wp-json/"); ok {
		return site(folder, is("rest_route", "/"+rest))
	}
	if rest, ok := strings.CutPrefix(p.Path, "/actions/"); ok && rest != "" {
		return site("", is("action", rest))
	}
	if folder, rest, ok := strings.Cut(p.Path, "/module/"); ok {
		module, controller, _ := strings.Cut(rest, "/")
		if controller != "" || p.Prefix && module != "" {
			return site(folder, is("fc", "module"), Condition{Query: "module", In: []string{module}}, is("controller", controller))
		}
	}
	return nil
}
