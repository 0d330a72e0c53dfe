package routing

import (
	"regexp"
	"slices"
	"strings"
)

// ParseURL returns the pattern for a URL that is registered with a provider, such as
// /index.php?route=payment/acme/callback&order=*. target is a path with an optional raw query,
// in which the value * stands for any value. The caller must check that Path is canonical.
//
// The fields that select the handler become conditions, so that the app's other pages do not
// match. All other fields go to Query. A request in which one of those is missing or different
// still matches, so a value that changes with each order is noticed, and cannot be used to avoid
// the route. If match has a condition on the query, it selects the handler instead.
func ParseURL(target string, match []Condition) Pattern {
	entry, query, _ := strings.Cut(target, "?")
	p := Pattern{Path: withoutFrontController(entry)}
	var fields []Condition
	for name, value := range decodedFields(query) {
		fields = append(fields, Condition{Query: name, In: []string{value}})
	}
	if !slices.ContainsFunc(match, isOnQuery) {
		p.Match = selectors(entry, fields)
	}
	for _, field := range fields {
		same := func(c Condition) bool { return c.Query == field.Query && slices.Equal(c.In, field.In) }
		switch {
		case slices.ContainsFunc(p.Match, same), slices.ContainsFunc(match, same):
		case field.In[0] == "*":
			p.Query = append(p.Query, Condition{Query: field.Query})
		default:
			p.Query = append(p.Query, field)
		}
	}
	// A front controller also reads the query on every other path that it serves.
	if p.Match != nil && isFolder(entry) && isClean(p.Path) {
		p.Path = "/"
	}
	if entry != p.Path {
		p.Entry = entry
	}
	p.Match = append(p.Match, match...)
	return p
}

// withoutFrontController removes a leading /index.php and a trailing slash from a path.
func withoutFrontController(p string) string {
	if p == "/"+controller || strings.HasPrefix(p, "/"+controller+"/") {
		p = "/" + strings.TrimPrefix(p[len("/"+controller):], "/")
	}
	if len(p) > len("//") {
		p = strings.TrimSuffix(p, "/")
	}
	return p
}

func isClean(p string) bool { return Canonical(p) == p }

// isFolder reports whether the path p is served by a folder's index script.
func isFolder(p string) bool {
	return strings.HasSuffix(p, "/") || strings.HasSuffix(p, "/"+controller)
}

func isOnQuery(c Condition) bool { return c.Query != "" }

var (
	// webhookWord matches the words by which apps name a webhook's handler.
	webhookWord = regexp.MustCompile(`(?i)hook|notif|call[-_]?back|postback|listener|(^|[^a-z])ipn|ipn$`)
	// dispatchField matches the names of the fields by which scripts commonly choose their code.
	dispatchField = regexp.MustCompile(`(?i)(^|[-_[])(action|act|task|do|op|cmd|func|function|dispatch|handler|api|ajax|controller|ctrl|` +
		`module|mod|option|plugin|component|page|view|gateway|provider|processor)]?$`)
	// identifier matches numbers and random tokens.
	identifier = regexp.MustCompile(`^\d+$|(\d.*){4}`)
)

// LooksLikeID reports whether a path segment or a query's value is more likely to identify a
// record, such as an order, than to name a handler.
func LooksLikeID(value string) bool { return identifier.MatchString(value) }

// selectors returns conditions for those fields of a URL that select its handler. p is the URL's
// path, and each field has one value.
func selectors(p string, fields []Condition) (match []Condition) {
	for _, field := range fields {
		name, value := field.Query, field.In[0]
		namesCode := value != "" && value != "*" && !LooksLikeID(value)
		wellKnown := name == "route" || slices.Contains(pathFields, name)
		switch {
		case slices.Contains(divertingFields, name):
			match = append(match, conditionOn(name, value))
		case namesHandler(p):
		case wellKnown && readsSelectors(p):
			match = append(match, conditionOn(name, value))
		case namesCode && selectsByValue(p, name, value):
			match = append(match, field)
		case webhookWord.MatchString(name):
			match = append(match, Condition{Query: name})
		}
	}
	isHomePage := p == "/" || strings.HasSuffix(p, "/"+controller) && !webhookWord.MatchString(p)
	if match != nil || fields == nil || !isHomePage {
		return match
	}
	// Some field must distinguish the handler from the home page. A value with a digit may be an order's.
	i := slices.IndexFunc(fields, func(c Condition) bool { return !strings.ContainsAny(c.In[0], "*0123456789") })
	field := fields[max(i, 0)]
	return []Condition{conditionOn(field.Query, field.In[0])}
}

// readsSelectors reports whether the path p leads straight to a script, which has no router to
// choose a handler by the path.
func readsSelectors(p string) bool { return isFolder(p) || scriptEnd(p, 0) == len(p) }

// namesHandler reports whether the path p selects a webhook's handler without a query.
func namesHandler(p string) bool {
	if scriptEnd(p, 0) == len(p) {
		return false // one script can serve several providers
	}
	return webhookWord.MatchString(p) || queryEquivalents(Pattern{Path: p}) != nil
}

// selectsByValue reports whether a field of a URL with the path p names a handler.
func selectsByValue(p, name, value string) bool {
	if webhookWord.MatchString(name) || webhookWord.MatchString(value) {
		return true
	}
	isPath := slices.Contains(queryPaths, name) && strings.Contains(value, "/") && !strings.Contains(value, "://")
	return readsSelectors(p) && (isPath || dispatchField.MatchString(name))
}

// conditionOn returns the condition that a field has a value. "" and * allow any value.
func conditionOn(name, value string) Condition {
	if value == "" || value == "*" {
		return Condition{Query: name}
	}
	return Condition{Query: name, In: []string{value}}
}
