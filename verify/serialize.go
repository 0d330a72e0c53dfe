package verify

import (
	"bytes"
	"encoding/json/jsontext"
	"fmt"
	"io"
	"slices"
	"strings"

	"oncegate/delivery"
)

// Limits for {sorted_json}. The cost of sorting grows with size times nesting depth.
const (
	maxSortedBytes = 1 << 20
	maxDepth       = 32
)

// writeSortedJSON writes the document in RFC 8785 canonical form, which matches JavaScript's
// JSON.stringify with members sorted by name.
func (s *scope) writeSortedJSON(w io.Writer) error {
	doc, err := s.r.json(s.jsonInForm)
	if err != nil {
		return err
	}
	raw := doc.root.Raw()
	before, after := doc.root.Around()
	if len(before)+len(raw)+len(after) > maxSortedBytes || nestedDeeper(raw, maxDepth) {
		return &Error{Kind: Malformed, Location: "body", Detail: "cannot sort JSON that exceeds 1 MiB or 32 levels"}
	}
	const growth = 5 // worst case: 1e20 expands to 21 digits
	if err := s.r.reserve("body", signedCost*growth*len(raw)); err != nil {
		return err
	}
	sorted := raw.Clone()
	if err := sorted.Canonicalize(); err != nil {
		return &Error{Kind: Malformed, Location: "body", Detail: "cannot convert the JSON to canonical form", Err: err}
	}
	_, err = w.Write(sorted)
	return err
}

// nestedDeeper reports whether the JSON in text exceeds the given depth before any syntax
// error.
func nestedDeeper(text []byte, levels int) bool {
	dec := jsontext.NewDecoder(bytes.NewBuffer(text), jsontext.AllowDuplicateNames(true))
	for dec.StackDepth() <= levels {
		if _, err := dec.ReadToken(); err != nil {
			return false
		}
	}
	return true
}

// writePHP writes fields as an associative array in the format of PHP's serialize.
func (f *Fields) writePHP(w io.Writer, fields []field) error {
	fields = slices.DeleteFunc(slices.Clone(fields), func(fd field) bool { return slices.Contains(f.Except, fd.Name) })
	if _, err := fmt.Fprintf(w, "a:%d:{", len(fields)); err != nil {
		return err
	}
	for _, fd := range fields {
		if _, err := fmt.Fprintf(w, `s:%d:"%s";s:%d:"%s";`, len(fd.Name), fd.Name, len(fd.Value), fd.Value); err != nil {
			return err
		}
	}
	_, err := io.WriteString(w, "}")
	return err
}

// read returns the form's fields or, if f.JSON is set, the members of that object.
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
		return nil, &Error{Kind: Missing, Location: "json " + f.JSON, Detail: "expected a JSON object whose members are signed"}
	}
	if err := r.reserve("json "+f.JSON, signedCost*len(object.Raw())); err != nil {
		return nil, err
	}
	fields, ok := plainMembers(object, f.Except)
	if !ok {
		return nil, &Error{Kind: Malformed, Location: "json " + f.JSON, Detail: "expected an object with at most 1000 scalar values"}
	}
	return fields, nil
}

// readForm returns the form's fields. It rejects a form that could be read as JSON or that
// has an unexpected file, because the app would see unsigned data.
func (f *Fields) readForm(r *request) ([]field, error) {
	fields, err := r.formFields()
	if err == nil && delivery.MayBeJSON(r.Header, r.Body) {
		return nil, errFormIsJSON
	}
	for _, fd := range fields {
		if fd.File && !slices.Contains(f.Except, fd.Name) {
			return nil, &Error{Kind: Malformed, Location: "form", Detail: "contains an unsigned file; if the provider sends this file, add its field to fields.except"}
		}
	}
	return fields, err
}

// plainMembers returns the members of object that are not in except. ok is false if any of
// them is an object or array.
func plainMembers(object delivery.Node, except []string) (fields []field, ok bool) {
	for member, value := range object.Members() {
		name, err := member.Text()
		if err != nil || len(fields) == delivery.MaxFields {
			return nil, false
		}
		if slices.Contains(except, name) {
			continue
		}
		fd := field{Name: name}
		if value.Kind() != 'n' {
			if fd.Value, err = value.Text(); err != nil {
				return nil, false
			}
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
	for i := range min(len(a.Name), len(b.Name)) {
		if d := lower(a.Name[i]) - lower(b.Name[i]); d != 0 {
			return d
		}
	}
	return len(a.Name) - len(b.Name)
}

// amount returns the text for the {amount:/x,/currency} placeholder: the number at /x, with
// as many decimal places as the currency uses. A more precise number is rejected. If it were
// rounded, an attacker could change 1.50 to 1.504 without breaking the signature.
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
		return "", &Error{Kind: Malformed, Location: "json " + numberAt, Detail: "not a valid amount for its currency"}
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
