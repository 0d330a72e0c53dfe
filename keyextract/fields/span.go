package fields

import (
	"encoding/xml"
	"html"
	"net/url"
	"strings"

	"github.com/go-json-experiment/json/jsontext"

	"oncegate/delivery"
	"oncegate/keyextract"
)

// maxSpans bounds the fields that are taken of one text, and maxName their names.
const maxSpans, maxName = 10_000, 1 << 10

// A span is a value within a text, which is before + open + raw + end + after.
type span struct {
	name, value   string // decoded
	before, after string
	open, end     string // what goes with the value: its name, its tags
	raw, other    string // the value as it is written, and another one
	separator     string // between two of its kind
}

// field makes a Field of the span; with puts the whole text back into a delivery.
func (s span) field(at keyextract.Part, with func(string) *delivery.Delivery) Field {
	return Field{Part: at, Value: s.value, Edited: func(e Edit) *delivery.Delivery { return with(s.edited(e)) }}
}

func (s span) edited(e Edit) string {
	same, other := s.open+s.raw+s.end, s.open+s.other+s.end
	switch e {
	case Altered:
		return s.before + other + s.after
	case DoubledLast:
		return s.before + same + s.separator + other + s.after
	case DoubledHead:
		return s.before + other + s.separator + same + s.after
	}
	if after, ok := strings.CutPrefix(strings.TrimLeft(s.after, blanks), s.separator); ok {
		return s.before + after
	}
	return strings.TrimSuffix(strings.TrimRight(s.before, blanks), s.separator) + s.after
}

const blanks = " \t\r\n"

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
				other: url.QueryEscape(Other(value)), separator: "&",
			})
		}
		at += len(pair) + 1
	}
	return spans
}

// jsonSpans returns the leaves of an object or an array; of anything else, none.
func jsonSpans(text string) (spans []span) {
	if v := jsontext.Value(text); v.Kind() != '{' && v.Kind() != '[' || !v.IsValid() {
		return nil
	}
	dec := jsontext.NewDecoder(strings.NewReader(text))
	for member := 0; len(spans) < maxSpans; {
		start := len(text) - len(strings.TrimLeft(text[dec.InputOffset():], blanks+",:"))
		within, tokens := dec.StackIndex(dec.StackDepth())
		isName := within == '{' && tokens%2 == 0
		if isName || within == '[' {
			member = start
		}
		token, err := dec.ReadToken()
		if err != nil { // its end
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

// jsonValues returns a token's text, and another token as it is written.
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
		return value, value[:first] + Other(value[first:first+1]) + value[first+1:]
	}
	quoted, _ := jsontext.AppendQuote(nil, Other(value)) // it was valid UTF-8, and is
	return value, string(quoted)
}

// xmlSpans returns the elements that hold text alone, as far as the text is XML.
func xmlSpans(text string) (spans []span) {
	dec := xml.NewDecoder(strings.NewReader(text))
	var (
		path         string
		value        strings.Builder
		start, inner int64 // of the last element that was opened; inner is 0 once one was closed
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
					name: path, value: value.String(), other: html.EscapeString(Other(value.String())),
					before: text[:start], open: text[start:inner], raw: text[inner:at], end: text[at:end], after: text[end:],
				})
			}
			path, inner = strings.TrimSuffix(path, "/"+t.Name.Local), 0
		}
	}
	return spans
}
