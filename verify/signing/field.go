package signing

import (
	"bytes"
	"encoding/json/jsontext"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"oncegate/delivery"
	"oncegate/verify"
)

// A field is a place for a value in a sample. One of its members is set. In the JSON pointer,
// "*" stands for every item of an array.
type field struct{ json, form, query string }

func signatureField(spec *verify.Spec) field {
	if spec.Each != "" {
		return field{json: strings.TrimPrefix(spec.Each, "#") + "/*" + spec.JSON}
	}
	return field{json: spec.JSON, form: spec.Form, query: spec.Query}
}

// replace substitutes text for the first occurrence of mark in the body or, failing that,
// the target. at is the field in which mark belongs.
func (s *signing) replace(mark string, at field, text string) error {
	marked := bytes.Contains(s.d.Body, []byte(mark)) || strings.Contains(s.d.Target, mark)
	if !marked && s.setsFields {
		s.setField(at, mark)
	}
	if before, after, ok := bytes.Cut(s.d.Body, []byte(mark)); ok {
		s.d.Body = slices.Concat(before, []byte(text), after)
		return nil
	}
	before, after, ok := strings.Cut(s.d.Target, mark)
	if !ok {
		return fmt.Errorf("signing: cannot set the field %s in this body; write %s as its value", at.json+at.form+at.query, mark)
	}
	s.d.Target = before + text + after
	return nil
}

// setField sets a field of the query, a URL-encoded form or a JSON body to mark. It leaves other
// bodies unchanged.
func (s *signing) setField(at field, mark string) {
	isForm := delivery.PHPMediaType(s.d.Header.Get("Content-Type")) == "application/x-www-form-urlencoded"
	switch {
	case at.query != "":
		s.d.Target = s.d.RawPath() + "?" + setURLEncoded(s.d.RawQuery(), at.query, mark)
	case at.form != "" && isForm:
		s.d.Body = []byte(setURLEncoded(string(s.d.Body), at.form, mark))
	case at.json != "" && jsontext.Value(s.d.Body).IsValid():
		s.d.Body = setJSON(s.d.Body, slices.Collect(jsontext.Pointer(at.json).Tokens()), mark)
	}
}

// setURLEncoded keeps the order of the fields, because some providers sign it.
func setURLEncoded(form, name, mark string) string {
	pairs := strings.Split(form, "&")
	i := slices.IndexFunc(pairs, func(pair string) bool { return strings.HasPrefix(pair, name+"=") })
	if i < 0 {
		return strings.TrimPrefix(form+"&"+name+"="+mark, "&")
	}
	pairs[i] = name + "=" + mark
	return strings.Join(pairs, "&")
}

// setJSON returns doc with the string mark at path. It adds missing members and keeps all other
// bytes. doc must be valid, so reading it cannot fail.
func setJSON(doc jsontext.Value, path []string, mark string) []byte {
	if len(path) == 0 {
		return []byte(strconv.Quote(mark))
	}
	isObject := doc.Kind() == '{'
	if !isObject && doc.Kind() != '[' {
		return doc
	}
	var out []byte
	copied := 0
	separator := ""
	dec := jsontext.NewDecoder(bytes.NewReader(doc))
	_, _ = dec.ReadToken()
	for dec.PeekKind() != '}' && dec.PeekKind() != ']' {
		name := "*"
		if isObject {
			token, _ := dec.ReadToken()
			name = token.String()
		}
		value, _ := dec.ReadValue()
		separator = ","
		if name == path[0] {
			end := int(dec.InputOffset())
			out = append(out, doc[copied:end-len(value)]...)
			out = append(out, setJSON(value, path[1:], mark)...)
			copied = end
		}
	}
	if isObject && copied == 0 {
		copied = int(dec.InputOffset())
		out = fmt.Appendf(nil, "%s%s%q:%s", []byte(doc[:copied]), separator, path[0], setJSON([]byte("{}"), path[1:], mark))
	}
	return append(out, doc[copied:]...)
}
