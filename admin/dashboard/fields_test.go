package dashboard

import (
	"io/fs"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/html"

	"oncegate/admin"
	"oncegate/lock"
	"oncegate/telemetry/deliverylog"
)

// sendTo sends a request to the page with the given pattern, and returns the status and the body.
func (f *fixture) sendTo(pattern string, query, body url.Values) (int, string) {
	s := admin.NewSession(operator, "", time.Hour)
	method, path, _ := strings.Cut(pattern, " ")
	var form url.Values
	if method == http.MethodPost {
		form = url.Values{}
		maps.Copy(form, body)
		if path != "/login" {
			form["csrf"] = append([]string{s.CSRF()}, form["csrf"]...)
		}
	}
	w := f.send(s.Cookie(), path+"?"+query.Encode(), form)
	return w.Code, w.Body.String()
}

func TestNoPageIgnoresAnUnknownField(t *testing.T) {
	f := newFixture(t)
	unknown := url.Values{"colour": {"red"}}
	for _, pattern := range append(slices.Collect(maps.Keys(pageFields)), "GET /", "GET /routes") {
		if code, page := f.sendTo(pattern, unknown, nil); code != http.StatusBadRequest || !strings.Contains(page, "colour") {
			t.Errorf("%s with the field in its URL: got %d, want 400 and the field's name", pattern, code)
		}
		if !strings.HasPrefix(pattern, http.MethodPost) {
			continue
		}
		if code, page := f.sendTo(pattern, nil, unknown); code != http.StatusBadRequest || !strings.Contains(page, "colour") {
			t.Errorf("%s with the field in its body: got %d, want 400 and the field's name", pattern, code)
		}
	}
}

func TestNoFieldLosesItsSecondValue(t *testing.T) {
	f := newFixture(t)
	for pattern, accepted := range pageFields {
		for i, name := range slices.Concat(accepted.query, accepted.body) {
			if name == "event" || name == "step" {
				continue
			}
			query, body := url.Values{name: {"one", "two"}}, url.Values{}
			if i >= len(accepted.query) {
				query, body = body, query
			}
			if code, page := f.sendTo(pattern, query, body); code != http.StatusBadRequest || !strings.Contains(page, "only one value") {
				t.Errorf("%s with two values of %s: got %d, want 400 for that reason", pattern, name, code)
			}
		}
	}
}

func TestEveryControlOfTheTemplatesIsAField(t *testing.T) {
	var known []string
	for _, accepted := range pageFields {
		known = slices.Concat(known, accepted.query, accepted.body)
	}
	templates, err := fs.Glob(files, "templates/*.html")
	if err != nil || len(templates) == 0 {
		t.Fatalf("got the templates %q and the error %v", templates, err)
	}
	control := regexp.MustCompile(`<(?:input|button|select|textarea)\b[^>]* name="(\w+)"`)
	for _, path := range templates {
		text, err := files.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range control.FindAllStringSubmatch(string(text), -1) {
			if !slices.Contains(known, match[1]) {
				t.Errorf("%s has the control %s; add it to pageFields", path, match[1])
			}
		}
	}
}

func TestDecisionActsOnlyOnListedEvents(t *testing.T) {
	f := newFixture(t)
	f.put("evt_1", lock.Record{State: lock.StateUnknown})
	code, _ := f.sendTo("POST /decide", nil, url.Values{"matching": {"/waiting"}, "action": {"mark-done"}, "reason": {"r"}})
	if status := f.claim("evt_1").Status; code != http.StatusBadRequest || status != admin.StatusHeld {
		t.Errorf("got %d and a %s event, want 400 and a held event", code, status)
	}
}

func TestEmptyFilterMeansAny(t *testing.T) {
	f := newFixture(t)
	f.put("evt_1", lock.Record{State: lock.StateUnknown})
	f.shows("/waiting?"+strings.Join(listFields, "=&")+"=", "evt_1")
}

func TestLinkMayHaveTrackingFields(t *testing.T) {
	f := newFixture(t)
	f.put("evt_1", lock.Record{State: lock.StateUnknown})
	f.shows("/waiting?utm_source=mail", "evt_1", `name="matching" value="/waiting"`)
}

func TestPreviewDoesNotIgnoreAPartOfItsSelection(t *testing.T) {
	f := newFixture(t)
	f.put("evt_1", lock.Record{State: lock.StateUnknown})
	for _, query := range []url.Values{
		{"matching": {""}},
		{"matching": {"/wating"}},
		{"matching": {"/waiting?tag=order%3D1"}},
		{"matching": {"/waiting?scope=stripe&scope=github"}},
		{"matching": {"/waiting?scope=%zz"}},
		{"matching": {"/waiting"}, "shown": {"yesterday"}},
	} {
		if code, _ := f.sendTo("GET /preview", query, nil); code != http.StatusBadRequest {
			t.Errorf("%v: got %d, want 400", query, code)
		}
	}
}

// eachFilter calls test with each field of each list, as a form with a valid value.
func eachFilter(t *testing.T, test func(path string, form url.Values)) {
	t.Helper()
	examples := map[string][]string{
		"q": {"4471"}, "route": {"stripe"}, "scope": {"stripe"}, "status": {"held,dead"}, "in_inbox": {"yes"}, "cause": {"timeout"}, "group": {"5f3a9c1e"},
		"may_have_effect": {"yes"}, "from": {"25h", "2026-01-31T14:05"}, "to": {"1h", "2026-01-31T14:05"}, "result": {"fresh"}, "stored": {"1"},
	}
	for _, path := range []string{"/waiting", "/events"} {
		for _, name := range pageFields["GET "+path].query {
			if examples[name] == nil && name != "after" {
				t.Errorf("add an example of the field %s", name)
			}
			for _, value := range examples[name] {
				test(path, url.Values{name: {value}})
			}
		}
	}
}

func TestEveryFilterChangesTheQuery(t *testing.T) {
	eachFilter(t, func(path string, form url.Values) {
		unfiltered, _ := queryOf(path, nil)
		if q, err := queryOf(path, form); err != nil || q == unfiltered {
			t.Errorf("%s with %v: got the query %+v and the error %v, want a filter", path, form, q, err)
		}
	})
}

func TestApplyKeepsEveryFilterOfALink(t *testing.T) {
	f := newFixture(t)
	f.log("evt_1", deliverylog.Entry{Result: "fresh"})
	eachFilter(t, func(path string, form url.Values) {
		_, page := f.sendTo("GET "+path, form, nil)
		if got := submitted(t, page, path); got.Encode() != form.Encode() {
			t.Errorf("%s with %v: Apply submits %v", path, form, got)
		}
	})
}

// submitted returns the values, other than empty ones, that a browser submits from the page's form
// with the given action.
func submitted(t *testing.T, page, action string) url.Values {
	t.Helper()
	document, err := html.Parse(strings.NewReader(page))
	if err != nil {
		t.Fatal(err)
	}
	values := url.Values{}
	for form := range document.Descendants() {
		if target, _ := attribute(form, "action"); target != action {
			continue
		}
		for n := range form.Descendants() {
			if name, value := controlValue(n); value != "" {
				values.Add(name, value)
			}
		}
	}
	return values
}

// controlValue returns the name and value of an input or of a selected option.
func controlValue(n *html.Node) (name, value string) {
	if _, selected := attribute(n, "selected"); selected {
		name, _ = attribute(n.Parent, "name")
		if value, ok := attribute(n, "value"); ok {
			return name, value
		}
		return name, n.FirstChild.Data
	}
	if n.Data != "input" {
		return "", ""
	}
	name, _ = attribute(n, "name")
	value, _ = attribute(n, "value")
	kind, _ := attribute(n, "type")
	if _, err := time.Parse("2006-01-02T15:04", value); kind == "datetime-local" && err != nil {
		return name, "" // a browser discards any other value
	}
	return name, value
}

func attribute(n *html.Node, name string) (value string, found bool) {
	for _, a := range n.Attr {
		if a.Key == name {
			return a.Val, true
		}
	}
	return "", false
}
