// Package fields lists every value of a delivery: headers, query parameters, form
// fields, the leaves of JSON (that in a form field too) and of XML. Each can be
// changed in a copy of the delivery, of which all other bytes stay as they were.
//
// It is for commands that look at samples and captures. It is lenient where package
// keyextract is strict, and has no part in what a route decides.
package fields

import (
	"bytes"
	"maps"
	"mime"
	"net/url"
	"slices"
	"strings"

	"oncegate/delivery"
	"oncegate/delivery/formparts"
	"oncegate/keyextract"
)

// An Edit is a way to change a field.
type Edit string

// The edits.
const (
	Altered     Edit = "altered"
	Dropped     Edit = "dropped"
	DoubledLast Edit = "doubled, another value last"
	DoubledHead Edit = "doubled, another value first"
)

// A Field is one value of a delivery.
type Field struct {
	// Part says where it stands, as a key rule would.
	Part keyextract.Part
	// Value is its text, decoded; empty for JSON's null.
	Value string
	// Boolean: it is JSON's true or false, which can be no part of a key.
	Boolean bool
	// Edited returns a copy of the delivery with the field changed; nil where that
	// edit can't be made.
	Edited func(Edit) *delivery.Delivery
}

// Name says where a part stands: "header X-Id", "json /id", "form payload json /id".
func Name(p keyextract.Part) string {
	var words []string
	for _, place := range Places(p) {
		words = append(words, place[:]...)
	}
	return strings.Join(words, " ")
}

// Places returns the kinds of place that a part names, each with its argument.
func Places(p keyextract.Part) [][2]string {
	all := [][2]string{{"header", p.Header}, {"query", p.Query}, {"form", p.Form}, {"json", p.JSON}, {"xml", p.XML}, {"digest", p.Digest}}
	return slices.DeleteFunc(all, func(place [2]string) bool { return place[1] == "" })
}

// Of returns a delivery's fields: those of the body, of the query, then the headers.
// A body that is no JSON, XML or form has none.
func Of(d *delivery.Delivery) []Field {
	all := ofBody(d)
	if path, query, ok := strings.Cut(d.Target, "?"); ok {
		for _, s := range formSpans(query) {
			all = append(all, s.field(keyextract.Part{Query: s.name}, func(query string) *delivery.Delivery {
				c := Clone(d)
				c.Target = path + "?" + query
				return c
			}))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(d.Header)) {
		all = append(all, ofHeader(d, name))
	}
	return all
}

// Clone returns a copy whose headers can be changed. The body is shared.
func Clone(d *delivery.Delivery) *delivery.Delivery {
	c := *d
	c.Header = d.Header.Clone()
	return &c
}

// WithBody returns a copy with another body.
func WithBody(d *delivery.Delivery, body string) *delivery.Delivery {
	c := Clone(d)
	c.Body = []byte(body)
	return c
}

func ofHeader(d *delivery.Delivery, name string) Field {
	value := strings.Join(d.Header[name], ", ")
	return Field{Part: keyextract.Part{Header: name}, Value: value, Edited: func(e Edit) *delivery.Delivery {
		c := Clone(d)
		switch e {
		case Altered:
			c.Header[name] = []string{Other(value)}
		case Dropped:
			delete(c.Header, name)
		case DoubledLast:
			c.Header[name] = []string{value, Other(value)}
		case DoubledHead:
			c.Header[name] = []string{Other(value), value}
		}
		return c
	}}
}

func ofBody(d *delivery.Delivery) (all []Field) {
	body := string(d.Body)
	with := func(body string) *delivery.Delivery { return WithBody(d, body) }
	all = ofJSON("", body, with)
	if all != nil {
		return all
	}
	switch kind, params, _ := mime.ParseMediaType(d.Header.Get("Content-Type")); { // what can't be read is of no kind
	case kind == "application/x-www-form-urlencoded":
		for _, s := range formSpans(body) {
			all = append(all, s.field(keyextract.Part{Form: s.name}, with))
			all = append(all, ofJSON(s.name, s.value, func(text string) *delivery.Delivery {
				return with(s.before + s.open + url.QueryEscape(text) + s.after)
			})...)
		}
	case kind == "multipart/form-data":
		all = ofMultipart(d, params["boundary"])
	case bytes.HasPrefix(bytes.TrimSpace(d.Body), []byte("<")):
		for _, s := range xmlSpans(body) {
			all = append(all, s.field(keyextract.Part{XML: s.name}, with))
		}
	}
	return all
}

// ofJSON returns the leaves of a text, which is the body or stands in that form field.
func ofJSON(form, text string, with func(string) *delivery.Delivery) (all []Field) {
	for _, s := range jsonSpans(text) {
		f := s.field(keyextract.Part{Form: form, JSON: s.name}, with)
		f.Boolean = s.raw == "true" || s.raw == "false"
		all = append(all, f)
	}
	return all
}

func ofMultipart(d *delivery.Delivery, boundary string) (all []Field) {
	parts, _ := formparts.Split(d.Body, boundary) // what can't be read has none
	for _, part := range slices.DeleteFunc(parts, func(p formparts.Part) bool { return p.File }) {
		name, value := string(part.Name), string(part.Value)
		with := func(text string) *delivery.Delivery {
			return WithBody(d, string(formparts.With(d.Body, boundary, func(n string) bool { return n == name }, []byte(text))))
		}
		all = append(all, Field{Part: keyextract.Part{Form: name}, Value: value, Edited: func(e Edit) *delivery.Delivery {
			if e != Altered {
				return nil
			}
			return with(Other(value))
		}})
		all = append(all, ofJSON(name, value, with)...)
	}
	return all
}

// Other returns another text of the same form: a digit or a letter from its middle on
// is another, so that a number stays one, and so do hex and base64.
func Other(text string) string {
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
