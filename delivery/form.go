package delivery

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// MaxFields is PHP's default max_input_vars. PHP discards any further fields. Empty fields and
// those without a name count too.
const MaxFields = 1000

// Estimated memory overhead, in bytes, of a field and of each [index] in its name.
const (
	fieldCost = 128
	indexCost = 32
)

// Errors for a form of which PHP would discard a part.
var (
	ErrTooManyFields = fmt.Errorf("more than %d fields", MaxFields)
	ErrTooDeep       = fmt.Errorf("a field's name has more than %d indexes", MaxNesting)
)

// A Field is a decoded form field or query parameter.
type Field struct {
	Name, Value string
	Variable    []string // the result of PHPName(Name)
	File        bool     // an upload, whose Value is empty
}

// FormType reports whether PHP parses the body as a form, and returns the boundary of a multipart
// form. It returns an error if parsers could disagree.
func (d *Delivery) FormType() (boundary string, isForm bool, _ error) {
	lines := HeaderLines(d.Header, "Content-Type")
	namesForm := func(line string) bool {
		kind := PHPMediaType(line)
		return kind == Form || kind == Multipart
	}
	switch {
	case !slices.ContainsFunc(lines, namesForm):
		return "", false, nil
	case len(lines) > 1:
		return "", false, errors.New("the form's Content-Type is repeated")
	case PHPMediaType(lines[0]) == Form:
		return "", true, nil
	}
	boundary = Boundary(lines[0])
	if boundary == "" {
		return "", false, errors.New("the multipart boundary is missing or ambiguous")
	}
	return boundary, true, nil
}

// ParseForm returns the fields of a form in order. The boundary is empty for a URL-encoded form
// or a query. It uses reserve as [ParseJSON] does, and its errors never contain text from body.
func ParseForm(body []byte, boundary string, reserve func(int) error) (fields []Field, err error) {
	if boundary == "" {
		fields, err = urlEncodedFields(body, reserve)
	} else {
		fields, err = multipartFields(body, boundary, reserve)
	}
	if err != nil {
		return nil, err
	}
	for i := range fields {
		f := &fields[i]
		f.Variable = PHPName(f.Name)
		if TooDeep(f.Variable) {
			return nil, ErrTooDeep
		}
	}
	return fields, nil
}

func urlEncodedFields(body []byte, reserve func(int) error) ([]Field, error) {
	if len(body) == 0 {
		return nil, nil
	}
	most := bytes.Count(body, []byte("&")) + 1
	if most > MaxFields {
		return nil, ErrTooManyFields
	}
	indexes := min(bytes.Count(body, []byte("["))+bytes.Count(body, []byte("%5")), most*MaxNesting)
	const copies = 2 // raw and decoded
	if err := reserve(copies*len(body) + most*fieldCost + indexes*indexCost); err != nil {
		return nil, err
	}
	fields := make([]Field, 0, most)
	for pair := range strings.SplitSeq(string(body), "&") {
		if pair == "" {
			continue
		}
		name, value, _ := strings.Cut(pair, "=")
		fields = append(fields, Field{Name: URLDecode(name), Value: URLDecode(value)})
	}
	return fields, nil
}

func multipartFields(body []byte, boundary string, reserve func(int) error) ([]Field, error) {
	parts, err := SplitParts(body, boundary)
	if err != nil {
		return nil, err
	}
	fields := make([]Field, 0, len(parts))
	for _, part := range parts {
		if len(part.Name) == 0 {
			continue
		}
		if part.File {
			part.Value = nil
		}
		indexes := min(bytes.Count(part.Name, []byte("[")), MaxNesting)
		if err := reserve(len(part.Name) + len(part.Value) + fieldCost + indexes*indexCost); err != nil {
			return nil, err
		}
		fields = append(fields, Field{Name: string(part.Name), Value: string(part.Value), File: part.File})
	}
	return fields, nil
}

// URLDecode works like PHP's urldecode, which leaves invalid percent-escapes unchanged.
func URLDecode(s string) string {
	if !strings.ContainsAny(s, "%+") {
		return s
	}
	var out strings.Builder
	out.Grow(len(s))
	for i := 0; i < len(s); i++ {
		switch {
		case s[i] == '+':
			out.WriteByte(' ')
		case isEscape(s[i:]):
			c, _ := strconv.ParseUint(s[i+1:i+3], 16, 8) // isEscape checked the digits
			out.WriteByte(byte(c))
			i += 2
		default:
			out.WriteByte(s[i])
		}
	}
	return out.String()
}

// ValidEscapes reports whether two hexadecimal digits follow each percent sign in text.
func ValidEscapes(text []byte) bool {
	for i, c := range text {
		if c == '%' && !isEscape(text[i:]) {
			return false
		}
	}
	return true
}

func isEscape[T string | []byte](s T) bool {
	if len(s) < 3 || s[0] != '%' {
		return false
	}
	const digits = "0123456789ABCDEFabcdef"
	return strings.IndexByte(digits, s[1]) >= 0 && strings.IndexByte(digits, s[2]) >= 0
}
