package dashboard

import (
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"oncegate/admin"
	"oncegate/admin/display"
)

// listFields are the fields of both lists of events. See [queryOf].
var listFields = []string{"q", "route", "scope", "status", "in_inbox", "cause", "group", "may_have_effect", "from", "to", "after"}

// decisionFields are the fields of a decision that a link to its preview may fill in.
var decisionFields = []string{"event", "action", "reason", "next_delivery", "without_agent"}

// pageFields lists the fields that each page reads from its URL and from its body, by the page's
// pattern. A page accepts no other field: if it ignored a filter, an operator would act on too many events.
var pageFields = map[string]struct{ query, body []string }{
	"GET /login":    {query: []string{"ticket", "logout"}},
	"POST /login":   {body: []string{"token", "name", "next"}},
	"POST /logout":  {body: []string{"csrf"}},
	"GET /waiting":  {query: listFields},
	"GET /events":   {query: slices.Concat(listFields, []string{"result", "stored"})},
	"GET /event":    {query: []string{"scope", "digest"}},
	"GET /rejected": {query: []string{"route", "problem"}},
	"GET /audit":    {query: []string{"after"}},
	"GET /result":   {query: []string{"id", "hops"}},
	"GET /preview":  {query: slices.Concat(decisionFields, []string{"matching", "shown"})},
	"POST /decide":  {body: slices.Concat(decisionFields, []string{"csrf", "id", "step", "mixed", "force", "re_sign", "with_batch"})},
	"POST /stop":    {query: []string{"id", "hops"}, body: []string{"csrf", "id"}},
	"POST /control": {body: []string{"csrf", "name", "action", "reason", "pause", "drain", "back"}},
}

// checkFields returns an error if the page would ignore a part of the request's form, which has
// been parsed. An empty value is allowed, because a browser sends one for each unused filter.
func (v *visit) checkFields() error {
	if v.Pattern == "/" { // no page has this address
		return nil
	}
	// Mail services add utm_ fields to the links in notifications.
	query := v.URL.Query()
	for name := range query {
		if strings.HasPrefix(name, "utm_") {
			query.Del(name)
			v.Form.Del(name)
		}
	}
	accepted := pageFields[v.Pattern]
	if err := checkForm(query, accepted.query); err != nil {
		return err
	}
	return checkForm(v.PostForm, accepted.body)
}

// checkForm returns an error if form has a field that is not accepted, or several values for a
// field other than event and step.
func checkForm(form url.Values, accepted []string) error {
	for _, name := range slices.Sorted(maps.Keys(form)) {
		differs := func(value string) bool { return value != form.Get(name) }
		switch {
		case !slices.Contains(accepted, name):
			return fmt.Errorf("the request is %w: this page has no field %q; remove it", admin.ErrQuery, display.Shortened(name, 40))
		case name != "event" && name != "step" && slices.ContainsFunc(form[name], differs):
			return fmt.Errorf("the request is %w: the field %q accepts only one value", admin.ErrQuery, name)
		}
	}
	return nil
}

// queryOfLink returns the query of the list to which a link leads.
func queryOfLink(link string) (admin.Query, error) {
	path, rawQuery, _ := strings.Cut(link, "?")
	form, err := url.ParseQuery(rawQuery)
	if err != nil || path != "/waiting" && path != "/events" {
		return admin.Query{}, fmt.Errorf("the filter is %w: it must be the address of a list of events", admin.ErrQuery)
	}
	if err := checkForm(form, pageFields["GET "+path].query); err != nil {
		return admin.Query{}, err
	}
	return queryOf(path, form)
}
