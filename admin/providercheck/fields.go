package providercheck

import (
	"bytes"
	"maps"
	"mime"
	"net/url"
	"slices"
	"strings"

	"oncegate/delivery"
	"oncegate/keyextract"
)

// This file lists the values in a delivery, and edits one value while preserving all other
// bytes. It is more lenient than package keyextract and is never used on live traffic.

// A fieldEdit is a way to change a field.
type fieldEdit string

// The supported edits.
const (
	altered      fieldEdit = "altered"
	dropped      fieldEdit = "dropped"
	doubledLast  fieldEdit = "sent twice, with a different value after the original"
	doubledFirst fieldEdit = "sent twice, with a different value before the original"
)

// A deliveryField is one value of a delivery.
type deliveryField struct {
	// Selector selects this field in a key rule.
	Selector keyextract.Selector
	// Value is the decoded text. It is empty for a JSON null.
	Value string
	// Edited returns a copy of the delivery with the edit applied, or nil if this field does
	// not support the edit.
	Edited func(fieldEdit) *delivery.Delivery
}

// fieldName returns a label for s, such as "header X-Id" or "form payload json /id".
func fieldName(s keyextract.Selector) string {
	var words []string
	places := [][2]string{{"header", s.Header}, {"query", s.Query}, {"form", s.Form}, {"json", s.JSON}, {"xml", s.XML}, {"digest", s.Digest}}
	for _, place := range places {
		if place[1] != "" {
			words = append(words, place[:]...)
		}
	}
	return strings.Join(words, " ")
}

// fieldsOf returns the fields of d's body, query and headers, in that order. It skips a body that
// is not JSON, XML or a form.
func fieldsOf(d *delivery.Delivery) []deliveryField {
	all := bodyFields(d)
	if path, query, ok := strings.Cut(d.Target, "?"); ok {
		for _, s := range formSpans(query) {
			all = append(all, s.field(keyextract.Selector{Query: s.name}, func(query string) *delivery.Delivery {
				c := clone(d)
				c.Target = path + "?" + query
				return c
			}))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(d.Header)) {
		all = append(all, headerField(d, name))
	}
	return all
}

// clone returns a copy whose headers can be changed. The body is shared.
func clone(d *delivery.Delivery) *delivery.Delivery {
	c := *d
	c.Header = d.Header.Clone()
	return &c
}

// withBody returns a copy with another body.
func withBody(d *delivery.Delivery, body string) *delivery.Delivery {
	c := clone(d)
	c.Body = []byte(body)
	return c
}

func headerField(d *delivery.Delivery, name string) deliveryField {
	value := strings.Join(d.Header[name], ", ")
	return deliveryField{Selector: keyextract.Selector{Header: name}, Value: value, Edited: func(e fieldEdit) *delivery.Delivery {
		c := clone(d)
		switch e {
		case altered:
			c.Header[name] = []string{otherText(value)}
		case dropped:
			delete(c.Header, name)
		case doubledLast:
			c.Header[name] = []string{value, otherText(value)}
		case doubledFirst:
			c.Header[name] = []string{otherText(value), value}
		}
		return c
	}}
}

func bodyFields(d *delivery.Delivery) (all []deliveryField) {
	body := string(d.Body)
	with := func(body string) *delivery.Delivery { return withBody(d, body) }
	all = jsonFields("", body, with)
	if all != nil {
		return all
	}
	switch kind, params, _ := mime.ParseMediaType(d.Header.Get("Content-Type")); { // an invalid Content-Type yields an empty kind
	case kind == "application/x-www-form-urlencoded":
		for _, s := range formSpans(body) {
			all = append(all, s.field(keyextract.Selector{Form: s.name}, with))
			all = append(all, jsonFields(s.name, s.value, func(text string) *delivery.Delivery {
				return with(s.before + s.open + url.QueryEscape(text) + s.after)
			})...)
		}
	case kind == "multipart/form-data":
		all = multipartFields(d, params["boundary"])
	case bytes.HasPrefix(bytes.TrimSpace(d.Body), []byte("<")):
		for _, s := range xmlSpans(body) {
			all = append(all, s.field(keyextract.Selector{XML: s.name}, with))
		}
	}
	return all
}

// jsonFields returns the leaves of the JSON document text. form names the field that contains
// the document, or is empty for the body.
func jsonFields(form, text string, with func(string) *delivery.Delivery) (all []deliveryField) {
	for _, s := range jsonSpans(text) {
		all = append(all, s.field(keyextract.Selector{Form: form, JSON: s.name}, with))
	}
	return all
}

func multipartFields(d *delivery.Delivery, boundary string) (all []deliveryField) {
	parts, _ := delivery.SplitParts(d.Body, boundary) // an invalid body has no parts
	for _, part := range slices.DeleteFunc(parts, func(p delivery.Part) bool { return p.File }) {
		name, value := string(part.Name), string(part.Value)
		with := func(text string) *delivery.Delivery {
			return withBody(d, string(delivery.ReplaceParts(d.Body, boundary, func(n string) bool { return n == name }, []byte(text))))
		}
		all = append(all, deliveryField{Selector: keyextract.Selector{Form: name}, Value: value, Edited: func(e fieldEdit) *delivery.Delivery {
			if e != altered {
				return nil
			}
			return with(otherText(value))
		}})
		all = append(all, jsonFields(name, value, with)...)
	}
	return all
}

// otherText returns text with one digit or letter changed, so that a number, hex or base64
// string remains valid. If text has no digit or letter, otherText appends "1".
func otherText(text string) string {
	b := []byte(text)
	for n := range b {
		i := (len(b)/2 + n) % len(b)
		switch c := b[i]; {
		case c == '9', c|0x20 == 'f', c|0x20 == 'z':
			b[i]--
		case '0' <= c && c <= '8', 'a' <= c|0x20 && c|0x20 <= 'y':
			b[i]++
		default:
			continue
		}
		return string(b)
	}
	return text + "1"
}
