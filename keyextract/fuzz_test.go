package keyextract_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"unicode/utf8"

	"oncegate/delivery"
	"oncegate/keyextract"
)

// sampleRules returns rules that read from many different sources.
func sampleRules(t testing.TB) []*keyextract.Rules {
	t.Helper()
	var all []*keyextract.Rules
	for _, spec := range []keyextract.Spec{
		{Key: []keyextract.Selector{{JSON: "/id"}}},
		{Key: []keyextract.Selector{{JSON: "/a/0/b", Optional: true}, {JSON: "/id", As: "text"}}},
		{Key: []keyextract.Selector{{JSON: "/id"}, {JSON: "/t", Root: true}}, Each: "/a/*/b"},
		{Key: []keyextract.Selector{{JSON: "/id"}}, Each: "#"},
		{Key: []keyextract.Selector{{XML: "/id"}}, Each: "xml:/a/b"},
		{Key: []keyextract.Selector{{Form: "id"}}},
		{Key: []keyextract.Selector{{Form: "a[b]"}}},
		{Key: []keyextract.Selector{{Form: "payload", JSON: "/id"}}},
		{Key: []keyextract.Selector{{Query: "id"}}},
		{Key: []keyextract.Selector{{XML: "/a/id"}}},
		{Key: []keyextract.Selector{{Path: "^/([^/]*)/"}, {Header: "X-Id"}}},
		{Key: []keyextract.Selector{{Header: "X-Id", As: "sf-string"}}},
		{
			Key:          []keyextract.Selector{{First: []keyextract.Selector{{Header: "X-Id"}, {Digest: "body"}}}},
			SecondaryKey: []keyextract.Selector{{JSON: "/id", Optional: true}},
			Tags:         map[string]keyextract.Selector{"x": {JSON: "/id"}, "y": {XML: "/a/id"}, "z": {Form: "id"}},
		},
	} {
		rules, err := keyextract.Compile(spec)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, rules)
	}
	return all
}

// FuzzExtract checks that any request yields either valid keys or an *Error.
func FuzzExtract(f *testing.F) {
	f.Add("/hook/a?id=1", "application/json", "", "x", []byte(`{"id":"evt_1","a":[{"b":[{"id":1}]}],"t":"t"}`))
	f.Add("/h/%2F", "application/json", "gzip", `"x"`, []byte("\x1f\x8b\x08\x00"))
	f.Add("/", "application/x-www-form-urlencoded", "", "", []byte(`payload={"id":1}&id=2&a[b]=3`))
	f.Add("/", "multipart/form-data; boundary=X", "", "", []byte("--X\r\nContent-Disposition: form-data; name=\"id\"\r\n\r\n1\r\n--X--\r\n"))
	f.Add("/", "text/xml", "deflate", "", []byte(`<a xmlns:x="u"><x:id>1</x:id></a>`))
	f.Add("/", "text/xml", "", "", []byte("<a>\n <b>\n  <id>1</id>\n </b>\n</a>"))
	f.Add("/", "", "", "", []byte(`[{"id":1},{"\u0069d":"x"}]`))
	f.Add("/", "application/x-www-form-urlencoded", "utf-8, br", "", []byte("\x0b\x02\x80id=1\x03"))
	rules := sampleRules(f)
	f.Fuzz(func(t *testing.T, target, contentType, coding, id string, body []byte) {
		before := bytes.Clone(body)
		doc := keyextract.Parse(&delivery.Delivery{
			Method: "POST", Target: target, Body: body,
			Header: http.Header{"Content-Type": {contentType}, "Content-Encoding": {coding}, "X-Id": {id}},
		})
		for _, r := range rules {
			v, err := r.Extract(doc)
			again, errAgain := r.Extract(doc)
			if show(v, err) != show(again, errAgain) {
				t.Fatalf("Extract returned different results: %q and %q", show(v, err), show(again, errAgain))
			}
			if err != nil {
				checkError(t, err)
				continue
			}
			if len(v.Keys) == 0 {
				t.Fatal("no error and no key")
			}
			for _, key := range append(v.Keys, v.SecondaryKey+"x") {
				checkKey(t, key)
			}
			for _, tag := range v.Tags {
				if !utf8.ValidString(tag) || len(tag) > 300 {
					t.Fatalf("tag %q", tag)
				}
			}
		}
		if !bytes.Equal(before, body) {
			t.Fatal("the body was changed")
		}
	})
}

func checkError(t *testing.T, err error) {
	t.Helper()
	var e *keyextract.Error
	if !errors.As(err, &e) {
		t.Fatalf("error = %#v, want a *keyextract.Error", err)
	}
	if e.Location == "" || e.Detail == "" {
		t.Fatalf("error = %#v, want a location and a detail", e)
	}
	if errors.Is(err, keyextract.ErrMissing) == errors.Is(err, keyextract.ErrMalformed) {
		t.Fatalf("%v must match exactly one of ErrMissing and ErrMalformed", err)
	}
}

func checkKey(t *testing.T, key string) {
	t.Helper()
	if key == "" || len(key) > keyextract.MaxKeyText+1 {
		t.Fatalf("key %q has %d bytes, want 1 to %d", key, len(key), keyextract.MaxKeyText+1)
	}
	if strings.ContainsFunc(key, func(r rune) bool { return r < 0x21 || r > 0x7e }) {
		t.Fatalf("key = %q, want only visible ASCII characters", key)
	}
}

// FuzzJSONAgainstStdlib compares pointer lookups with encoding/json, for valid UTF-8 without
// duplicate members.
func FuzzJSONAgainstStdlib(f *testing.F) {
	for _, seed := range []string{
		`{"id":"evt_1"}`, `{"a":{"id":1e3}}`, `{"a":["x",{"id":-0.5}]}`, `{"\u0069d":"\u00e9\/\n"}`,
		`[{"id":null}]`, `{"":{"~":"t"}}`, `{"a":[[1,2],3]} `, `{"id":"a"}{}`, `"x"`, `{"id":tru`, `{"a":[1,2],"0":3}`,
	} {
		f.Add([]byte(seed))
	}
	pointers := map[string][]string{
		"/id": {"id"}, "/a/id": {"a", "id"}, "/a/1/id": {"a", "1", "id"}, "/0/id": {"0", "id"},
		"//~0": {"", "~"}, "/a/0/1": {"a", "0", "1"}, "/a": {"a"}, "#": nil,
	}
	rules := map[string]*keyextract.Rules{}
	for pointer := range pointers {
		r, err := keyextract.Compile(keyextract.Spec{Tags: map[string]keyextract.Selector{"v": {JSON: pointer}}})
		if err != nil {
			f.Fatal(err)
		}
		rules[pointer] = r
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		root, ok := decodeStrict(body)
		if !ok {
			return
		}
		doc := keyextract.Parse(&delivery.Delivery{Body: body})
		for pointer, path := range pointers {
			got, want := rules[pointer].Explain(doc, 0).Found[0].Value, walk(root, path)
			bothPresent := got.Kind != 0 && strings.TrimSpace(want) != ""
			if bothPresent && got.Text != want {
				t.Fatalf("%q at %s: got %q, want %q", body, pointer, got.Text, want)
			}
			if got.Kind == 0 && strings.ContainsFunc(want, func(r rune) bool { return r > ' ' && r < 0x7f }) {
				t.Fatalf("%q at %s: nothing, want %q", body, pointer, want)
			}
		}
	})
}

// decodeStrict decodes body with encoding/json. ok is false for input that encoding/json and
// package keyextract may legitimately read differently, such as invalid UTF-8.
func decodeStrict(body []byte) (root any, ok bool) {
	if !json.Valid(body) || !utf8.Valid(body) {
		return nil, false
	}
	mayHaveSurrogate := bytes.Contains(bytes.ToLower(body), []byte(`\ud`))
	mayBeTooDeep := bytes.Count(body, []byte("["))+bytes.Count(body, []byte("{")) > 500
	if mayHaveSurrogate || mayBeTooDeep {
		return nil, false
	}
	dec := json.NewDecoder(bytes.NewReader(body))
	dec.UseNumber()
	if hasDuplicateMember(dec) {
		return nil, false
	}
	dec = json.NewDecoder(bytes.NewReader(body))
	dec.UseNumber()
	return root, dec.Decode(&root) == nil
}

// hasDuplicateMember reads one value and reports whether any object in it repeats a name.
func hasDuplicateMember(dec *json.Decoder) bool {
	tok, err := dec.Token()
	if errors.Is(err, io.EOF) {
		return false
	}
	found, names := false, map[string]bool{}
	switch tok {
	case json.Delim('{'):
		for dec.More() {
			name, _ := dec.Token()
			found = found || names[name.(string)]
			names[name.(string)] = true
			found = hasDuplicateMember(dec) || found
		}
		dec.Token()
	case json.Delim('['):
		for dec.More() {
			found = hasDuplicateMember(dec) || found
		}
		dec.Token()
	}
	return found
}

func walk(v any, path []string) string {
	for _, name := range path {
		switch c := v.(type) {
		case map[string]any:
			v = c[name]
		case []any:
			i := strings.Index("0123456789", name)
			isDigit := len(name) == 1 && i >= 0
			if !isDigit || i >= len(c) {
				return ""
			}
			v = c[i]
		default:
			return ""
		}
	}
	switch v := v.(type) {
	case string:
		return v
	case json.Number:
		return v.String()
	case bool:
		return map[bool]string{true: "true", false: "false"}[v]
	}
	return ""
}
