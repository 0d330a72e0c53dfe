package provider

import (
	"bytes"
	"encoding/json"
	"mime/multipart"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"

	"oncegate/delivery"
	"oncegate/keyextract"
)

// A leaf is a key selector that has a value in the preset's sample.
type leaf struct {
	keyextract.Selector
	optional bool
}

// leaves returns the selectors of the event key that find a value in the preset's sample
// request. There is one list per part of the key, because a "first" selector can have
// several such alternatives.
func (f *fixture) leaves(t *testing.T) (all [][]leaf) {
	t.Helper()
	if strings.HasPrefix(f.Each, "form:") {
		return nil // alter cannot edit a batch inside a form
	}
	for _, s := range f.Key {
		options := s.First
		if len(options) == 0 {
			options = []keyextract.Selector{s}
		}
		var found []leaf
		for _, one := range options {
			if one.Method || one.Path != "" || one.Const != "" { // always present, and not a valid key alone
				found = append(found, leaf{one, s.Optional})
				continue
			}
			spec := keyextract.Spec{Key: []keyextract.Selector{one}, Each: f.Each}
			if one.Root { // not a valid batch key alone, so compile it without Each
				alone := one
				alone.Root = false
				spec = keyextract.Spec{Key: []keyextract.Selector{alone}}
			}
			rules, err := keyextract.Compile(spec)
			if err != nil {
				t.Fatal(err)
			}
			if v, err := rules.Extract(keyextract.Parse(f.sample(""))); err == nil && len(v.Keys) > 0 && v.Keys[0] != "" {
				found = append(found, leaf{one, s.Optional || one.Optional})
			}
		}
		all = append(all, found)
	}
	return all
}

// settable reports whether l reads a JSON value, a form field or a header. These are the
// values that fixture.alter can change.
func (l leaf) settable() bool { return l.JSON != "" || l.Form != "" || l.Header != "" }

// absent is a special value that makes alter remove the field.
var absent = json.RawMessage("absent")

// alter returns a copy of d in which the field that l selects is set to value. In a batch,
// it changes the first item. value is JSON, and is unquoted if the field is a header or form
// field.
func (f *fixture) alter(t *testing.T, d *delivery.Delivery, l leaf, value json.RawMessage) *delivery.Delivery {
	t.Helper()
	c := *d
	c.Header = d.Header.Clone()
	switch {
	case l.Header != "":
		c.Header.Set(l.Header, text(value))
		if string(value) == string(absent) {
			c.Header.Del(l.Header)
		}
	case l.Form != "" && l.JSON != "":
		fields := parseFields(t, &c)
		fields.Set(l.Form, string(setJSON(t, []byte(fields.Get(l.Form)), l.JSON, value)))
		c.Body = []byte(fields.Encode())
	case l.Form != "":
		fields := parseFields(t, &c)
		fields.Set(l.Form, text(value))
		if string(value) == string(absent) {
			fields.Del(l.Form)
		}
		c.Body = []byte(fields.Encode())
	default:
		c.Body = setJSON(t, d.Body, f.pointer(l), value)
	}
	return &c
}

// pointer returns the JSON pointer, from the root of the body, of the value that l selects.
// In a batch, it points into the first item.
func (f *fixture) pointer(l leaf) string {
	switch {
	case f.Each == "" || l.Root:
		return l.JSON
	case f.Each == "#":
		return "/0" + l.JSON
	}
	return f.Each + "/0" + l.JSON
}

// text returns a JSON value as plain text, without quotes.
func text(value json.RawMessage) string {
	var s string
	if json.Unmarshal(value, &s) == nil {
		return s
	}
	return string(value)
}

func parseFields(t *testing.T, d *delivery.Delivery) url.Values {
	t.Helper()
	fields, err := url.ParseQuery(string(d.Body))
	if err != nil {
		t.Fatal(err)
	}
	return fields
}

// setJSON sets the value at pointer. Its parent must exist.
func setJSON(t *testing.T, body []byte, pointer string, value json.RawMessage) []byte {
	t.Helper()
	steps := strings.Split(pointer, "/")[1:]
	out, err := setIn(body, steps, value)
	if err != nil {
		t.Fatalf("%s in %s: %v", pointer, body, err)
	}
	return out
}

func setIn(body []byte, steps []string, value json.RawMessage) ([]byte, error) {
	if len(steps) == 0 {
		return value, nil
	}
	if bytes.HasPrefix(bytes.TrimSpace(body), []byte("[")) {
		var items []json.RawMessage
		if err := json.Unmarshal(body, &items); err != nil {
			return nil, err
		}
		at, err := strconv.Atoi(steps[0])
		if err != nil {
			return nil, err
		}
		if items[at], err = setIn(items[at], steps[1:], value); err != nil {
			return nil, err
		}
		return joined('[', items, ']'), nil
	}
	members := map[string]json.RawMessage{}
	if err := json.Unmarshal(body, &members); err != nil {
		return nil, err
	}
	if len(steps) == 1 && string(value) == string(absent) {
		delete(members, steps[0])
	} else {
		inner, err := setIn(members[steps[0]], steps[1:], value)
		if err != nil {
			return nil, err
		}
		members[steps[0]] = inner
	}
	var pairs []json.RawMessage
	for name, member := range members {
		pairs = append(pairs, json.RawMessage(strconv.Quote(name)+":"+string(member)))
	}
	slices.SortFunc(pairs, func(a, b json.RawMessage) int { return bytes.Compare(a, b) })
	return joined('{', pairs, '}'), nil
}

func joined(open byte, items []json.RawMessage, end byte) []byte {
	out := []byte{open}
	for i, item := range items {
		if i > 0 {
			out = append(out, ',')
		}
		out = append(out, item...)
	}
	return append(out, end)
}

// getJSON returns the value at pointer.
func getJSON(t *testing.T, body []byte, pointer string) json.RawMessage {
	t.Helper()
	for _, step := range strings.Split(pointer, "/")[1:] {
		var items []json.RawMessage
		if at, err := strconv.Atoi(step); err == nil && json.Unmarshal(body, &items) == nil {
			body = items[at]
			continue
		}
		members := map[string]json.RawMessage{}
		if err := json.Unmarshal(body, &members); err != nil {
			t.Fatalf("%s in %s: %v", pointer, body, err)
		}
		body = members[step]
	}
	return body
}

// asMultipart converts a URL-encoded form to a multipart form.
func asMultipart(t *testing.T, d *delivery.Delivery) *delivery.Delivery {
	t.Helper()
	var body bytes.Buffer
	w := multipart.NewWriter(&body)
	for name, values := range parseFields(t, d) {
		for _, value := range values {
			if err := w.WriteField(name, value); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	c := *d
	c.Header, c.Body = d.Header.Clone(), body.Bytes()
	c.Header.Set("Content-Type", w.FormDataContentType())
	return &c
}

// twice returns a copy of d in which the field that l selects appears twice, with different
// values.
func (f *fixture) twice(t *testing.T, d *delivery.Delivery, l leaf) *delivery.Delivery {
	t.Helper()
	c := *d
	c.Header = d.Header.Clone()
	switch {
	case l.Header != "":
		c.Header.Add(l.Header, "other")
	case l.Form != "" && l.JSON != "":
		fields := parseFields(t, &c)
		fields.Set(l.Form, string(doubled(t, []byte(fields.Get(l.Form)), l.JSON)))
		c.Body = []byte(fields.Encode())
	case l.Form != "":
		c.Body = append(slices.Clone(d.Body), "&"+url.QueryEscape(l.Form)+"=other"...)
	default:
		c.Body = doubled(t, d.Body, f.pointer(l))
	}
	return &c
}

// doubled returns a copy of the JSON body in which the object member at pointer appears
// twice.
func doubled(t *testing.T, body []byte, pointer string) []byte {
	t.Helper()
	parent, name := pointer[:strings.LastIndex(pointer, "/")], pointer[strings.LastIndex(pointer, "/")+1:]
	object := body
	if parent != "" {
		object = getJSON(t, body, parent)
	}
	object = bytes.TrimSpace(object)
	with := append([]byte("{"+strconv.Quote(name)+`:"other",`), object[1:]...)
	if parent == "" {
		return with
	}
	return setJSON(t, body, parent, with)
}
