package verify

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/go-json-experiment/json/jsontext"

	"oncegate/delivery/phpvars"
)

// Bounds on JSON that is written anew. Sorting moves a byte once for each object
// around it.
const (
	maxSortedBytes = 1 << 20
	maxDepth       = 32
)

// writeSortedJSON writes the document as RFC 8785 has it, which is what JavaScript's
// JSON.stringify makes of objects whose members were sorted by name.
func (s *scope) writeSortedJSON(w io.Writer) error {
	doc, err := s.r.json(s.within)
	if err != nil {
		return err
	}
	if len(doc.raw) > maxSortedBytes || nestedDeeper(doc.raw, maxDepth) {
		return &Error{Kind: Malformed, Place: "body", Detail: "more than 1 MiB or 32 levels of JSON are not sorted"}
	}
	const growth = 5 // "1e20," is written out
	if err := s.r.room("body", signedCost*growth*len(doc.raw)); err != nil {
		return err
	}
	sorted := doc.raw.Clone()
	if err := sorted.Canonicalize(); err != nil {
		return &Error{Kind: Malformed, Place: "body", Detail: "no JSON that can be sorted", Err: err}
	}
	_, err = w.Write(sorted)
	return err
}

// nestedDeeper reports whether a text, as far as it is JSON, has more levels.
func nestedDeeper(text []byte, levels int) bool {
	dec := inPlace(text)
	for dec.StackDepth() <= levels {
		if _, err := dec.ReadToken(); err != nil {
			return false
		}
	}
	return true
}

// writePHP writes fields as PHP's serialize writes an array of strings by name.
func (f *Fields) writePHP(w io.Writer, fields []field) error {
	fields = slices.DeleteFunc(slices.Clone(fields), func(fd field) bool { return slices.Contains(f.Except, fd.name) })
	if _, err := fmt.Fprintf(w, "a:%d:{", len(fields)); err != nil {
		return err
	}
	for _, fd := range fields {
		if _, err := fmt.Fprintf(w, `s:%d:"%s";s:%d:"%s";`, len(fd.name), fd.name, len(fd.value), fd.value); err != nil {
			return err
		}
	}
	_, err := io.WriteString(w, "}")
	return err
}

// read returns what counts as fields: the form's, or the members of a JSON object.
func (f *Fields) read(r *request) ([]field, error) {
	if f.JSON == "" {
		return f.readForm(r)
	}
	doc, err := r.json("")
	if err != nil {
		return nil, err
	}
	object, ok := doc.find(f.JSON)
	if !ok || object.Kind() != '{' {
		return nil, &Error{Kind: Missing, Place: "json " + f.JSON, Detail: "no object of signed members"}
	}
	if err := r.room("json "+f.JSON, signedCost*len(object)); err != nil {
		return nil, err
	}
	fields, ok := plainMembers(object, f.Except)
	if !ok {
		return nil, &Error{Kind: Malformed, Place: "json " + f.JSON, Detail: "no object of at most 1000 plain values"}
	}
	return fields, nil
}

// readForm returns the fields of a form in which the app finds these and nothing else.
func (f *Fields) readForm(r *request) ([]field, error) {
	fields, err := r.formFields()
	if err == nil && phpvars.MayBeJSON(r.Header, r.Body) {
		return nil, errFormIsJSON
	}
	for _, fd := range fields {
		if fd.file && !slices.Contains(f.Except, fd.name) {
			return nil, &Error{Kind: Malformed, Place: "form", Detail: "holds a file, which is not signed; if its sender attaches it, name it under fields.except"}
		}
	}
	return fields, err
}

// plainMembers returns the members of an object, but for some. None of the others may be
// an object or an array.
func plainMembers(object jsontext.Value, except []string) (fields []field, ok bool) {
	dec := inPlace(object)
	if _, err := dec.ReadToken(); err != nil {
		return nil, false
	}
	for dec.PeekKind() == '"' {
		name, err := dec.ReadToken()
		if err != nil || len(fields) == maxFields {
			return nil, false
		}
		fd := field{name: name.String()}
		if slices.Contains(except, fd.name) && dec.SkipValue() == nil {
			continue
		}
		value, err := dec.ReadToken()
		if err != nil || dec.StackDepth() > 1 {
			return nil, false
		}
		if value.Kind() != 'n' {
			fd.value = value.String()
		}
		fields = append(fields, fd)
	}
	return fields, true
}

// compareFolded orders fields by name as C's strcasecmp does.
func compareFolded(a, b field) int {
	lower := func(c byte) int {
		if 'A' <= c && c <= 'Z' {
			c += 'a' - 'A'
		}
		return int(c)
	}
	for i := range min(len(a.name), len(b.name)) {
		if d := lower(a.name[i]) - lower(b.name[i]); d != 0 {
			return d
		}
	}
	return len(a.name) - len(b.name)
}

// amount returns the number at one pointer with as many decimals as the currency at
// another has. Nothing is rounded: the app would see digits that are not signed.
func (s *scope) amount(pointers string) (string, error) {
	numberAt, currencyAt, _ := strings.Cut(pointers, ",")
	number, err := s.json(numberAt)
	if err != nil {
		return "", err
	}
	currency, err := s.json(currencyAt)
	if err != nil {
		return "", err
	}
	whole, fraction, _ := strings.Cut(number, ".")
	fraction = strings.TrimRight(fraction, "0")
	places := minorUnits(currency)
	if !digits(whole) || !digits("0"+fraction) || len(fraction) > places {
		return "", &Error{Kind: Malformed, Place: "json " + numberAt, Detail: "no amount in its currency"}
	}
	if places == 0 {
		return whole, nil
	}
	return whole + "." + fraction + strings.Repeat("0", places-len(fraction)), nil
}

// minorUnits returns how many decimals a currency has by ISO 4217.
func minorUnits(currency string) int {
	switch strings.ToUpper(currency) {
	case "BHD", "IQD", "JOD", "KWD", "LYD", "OMR", "TND":
		return 3
	case "BIF", "CLP", "DJF", "GNF", "ISK", "JPY", "KMF", "KRW", "PYG", "RWF", "UGX", "VND", "VUV", "XAF", "XOF", "XPF":
		return 0
	}
	return 2
}
