package api

import (
	"fmt"
	"net/http"
	"reflect"
	"strings"
	"testing"
)

// wantInvalid sends a request to an endpoint, and checks that it is rejected with the given text.
func (f *fixture) wantInvalid(t *testing.T, e *endpoint, query, body, text string) {
	t.Helper()
	path := strings.NewReplacer("{scope}", "stripe", "{digest}", f.keys["evt_done"].Digest.String()).Replace(e.path)
	status, got := f.request(t, e.method, path+"?"+query, body, "Authorization", "Bearer "+adminToken)
	if status != http.StatusBadRequest || !strings.Contains(got, text) {
		t.Errorf("%s %s?%s with the body %.80q: got %d %s, want 400 and %q", e.method, e.path, query, body, status, got, text)
	}
}

func TestNoEndpointIgnoresAPartOfItsQuery(t *testing.T) {
	f := newFixture(t)
	for _, e := range new(Server).endpoints(&input{}) {
		f.wantInvalid(t, &e, "colour=red", "", "unknown parameter")
		for _, p := range e.parameters {
			f.wantInvalid(t, &e, p.name+"=1&"+p.name+"=2", "", "must be given once")
			if p.name != "after" {
				f.wantInvalid(t, &e, p.name+"=", "", "must not be empty")
			}
		}
	}
}

func TestNoEndpointIgnoresAPartOfItsBody(t *testing.T) {
	f := newFixture(t)
	for _, e := range new(Server).endpoints(&input{}) {
		if e.body == nil {
			f.wantInvalid(t, &e, "", "tag=order%3D4471", "must be empty")
			continue
		}
		f.wantInvalid(t, &e, "", "null", "must not be null")
		f.wantInvalid(t, &e, "", "{}}", "one JSON object")
		if e.stream == nil {
			f.wantInvalid(t, &e, "", "{}"+strings.Repeat(" ", maxBody)+"{}", "must not exceed")
		}
		eachObject(reflect.TypeOf(e.body).Elem(), "%s", func(format string, fields []string) {
			f.wantInvalid(t, &e, "", fmt.Sprintf(format, `{"colour": 1}`), "unknown field")
			for _, name := range fields {
				object := func(members string) string { return fmt.Sprintf(format, "{"+members+"}") }
				null := `"` + name + `": null`
				f.wantInvalid(t, &e, "", object(null), name+" is invalid: it must not be null")
				f.wantInvalid(t, &e, "", object(null+", "+null), "only once")
				f.wantInvalid(t, &e, "", object(null+`, "`+strings.ToUpper(name)+`": null`), "only once")
			}
		})
	}
}

// eachObject calls visit for the type and for each struct within it. The %s in format is the object's
// place in a body, and fields are its JSON names.
func eachObject(of reflect.Type, format string, visit func(format string, fields []string)) {
	switch of.Kind() {
	case reflect.Pointer:
		eachObject(of.Elem(), format, visit)
	case reflect.Slice:
		eachObject(of.Elem(), fmt.Sprintf(format, "[%s]"), visit)
	case reflect.Struct:
		var fields []string
		for field := range of.Fields() {
			if name, _, _ := strings.Cut(field.Tag.Get("json"), ","); name != "" && name != "-" {
				fields = append(fields, name)
				eachObject(field.Type, fmt.Sprintf(format, `{"`+name+`": %s}`), visit)
			}
		}
		visit(format, fields)
	}
}
