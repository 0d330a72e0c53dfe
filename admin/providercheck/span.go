package providercheck

import (
	"encoding/json/jsontext"
	"encoding/xml"
	"html"
	"net/url"
	"strings"

	"oncegate/delivery"
	"oncegate/keyextract"
)

// maxSpans limits the number of fields per document, and maxName the length of their names.
const maxSpans, maxName = 10_000, 1 << 10

// A span locates a value in a document. The document is before + open + raw + end + after.
type span struct {
	name, value   string // decoded
	before, after string
	open, end     string // syntax around the value, such as its name or XML tags
	raw, other    string // the encoded value, and a different encoded value
	separator     string // text between two fields
}

// field converts s to a deliveryField. When the field is edited, it passes the document's new text
// to the function with, which returns a delivery that contains that text.
func (s span) field(at keyextract.Selector, with func(string) *delivery.Delivery) deliveryField {
	return deliveryField{Selector: at, Value: s.value, Edited: func(e fieldEdit) *delivery.Delivery { return with(s.edited(e)) }}
}

func (s span) edited(e fieldEdit) string {
	same, other := s.open+s.raw+s.end, s.open+s.other+s.end
	switch e {
	case altered:
		return s.before + other + s.after
	case doubledLast:
		return s.before + same + s.separator + other + s.after
	case doubledFirst:
		return s.before + other + s.separator + same + s.after
	}
	if after, ok := strings.CutPrefix(strings.TrimLeft(s.after, whitespace), s.separator); ok {
		return s.before + after
	}
	return strings.TrimSuffix(strings.TrimRight(s.before, whitespace), s.separator) + s.after
}

const whitespace = " \t\r\n"

// formSpans returns the fields of a query or an urlencoded form.
func formSpans(text string) (spans []span) {
	at := 0
	for pair := range strings.SplitSeq(text, "&") {
		rawName, raw, _ := strings.Cut(pair, "=")
		name, badName := url.QueryUnescape(rawName)
		value, badValue := url.QueryUnescape(raw)
		if name != "" && badName == nil && badValue == nil && len(spans) < maxSpans {
			spans = append(spans, span{
				name: name, value: value, before: text[:at], open: rawName + "=", raw: raw, after: text[at+len(pair):],
				other: url.QueryEscape(otherText(value)), separator: "&",
			})
		}
		at += len(pair) + 1
	}
	return spans
}

// jsonSpans returns the leaves of a JSON object or array, or nil for any other text.
func jsonSpans(text string) (spans []span) {
	v := jsontext.Value(text)
	hasMembers := v.Kind() == '{' || v.Kind() == '['
	if !hasMembers || !v.IsValid() {
		return nil
	}
	dec := jsontext.NewDecoder(strings.NewReader(text))
	for member := 0; len(spans) < maxSpans; {
		start := len(text) - len(strings.TrimLeft(text[dec.InputOffset():], whitespace+",:"))
		within, tokens := dec.StackIndex(dec.StackDepth())
		isName := within == '{' && tokens%2 == 0
		if isName || within == '[' {
			member = start
		}
		token, err := dec.ReadToken()
		if err != nil { // end of input
			break
		}
		if isName || strings.ContainsRune("{}[]", rune(token.Kind())) {
			continue
		}
		end := dec.InputOffset()
		s := span{before: text[:member], open: text[member:start], raw: text[start:end], after: text[end:], separator: ","}
		s.value, s.other = jsonValues(token)
		s.name = string(dec.StackPointer())
		if len(s.name) > maxName {
			break
		}
		spans = append(spans, s)
	}
	return spans
}

// jsonValues returns the text of the JSON scalar t, and a different value, encoded as JSON,
// that can replace t when the field is edited.
func jsonValues(t jsontext.Token) (value, other string) {
	value = t.String()
	switch t.Kind() {
	case 'n':
		return "", `"1"`
	case 't':
		return value, "false"
	case 'f':
		return value, "true"
	case '0':
		first := strings.IndexAny(value, "0123456789")
		return value, value[:first] + otherText(value[first:first+1]) + value[first+1:]
	}
	quoted, _ := jsontext.AppendQuote(nil, otherText(value)) // cannot fail: Other preserves valid UTF-8
	return value, string(quoted)
}

// xmlSpans returns the elements that contain only text. It stops at the first syntax error.
func xmlSpans(text string) (spans []span) {
	dec := xml.NewDecoder(strings.NewReader(text))
	var (
		path         string
		value        strings.Builder
		start, inner int64 // offsets of the last start tag and its content; inner is 0 after an end tag
	)
	for len(spans) < maxSpans && len(path) <= maxName {
		at := dec.InputOffset()
		token, err := dec.Token()
		if err != nil {
			break
		}
		switch t := token.(type) {
		case xml.StartElement:
			path, start, inner = path+"/"+t.Name.Local, at, dec.InputOffset()
			value.Reset()
		case xml.CharData:
			value.Write(t)
		case xml.EndElement:
			if end := dec.InputOffset(); inner > 0 && end > at {
				spans = append(spans, span{
					name: path, value: value.String(), other: html.EscapeString(otherText(value.String())),
					before: text[:start], open: text[start:inner], raw: text[inner:at], end: text[at:end], after: text[end:],
				})
			}
			path, inner = strings.TrimSuffix(path, "/"+t.Name.Local), 0
		}
	}
	return spans
}
