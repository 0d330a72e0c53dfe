package verify

import (
	"bytes"
	"errors"
	"net/url"
	"slices"
	"strings"

	"oncegate/delivery/formparts"
	"oncegate/delivery/phpvars"
)

// A field is one field of a form or query, decoded, and the variable that PHP
// makes of it.
type field struct {
	name, value string
	variable    []string
	file        bool // it has no value here, but frameworks merge files with fields
}

// formFields are a form's fields in the order in which they were sent.
type formFields struct {
	fields []field
	err    error
}

// formValue returns the one value of a form field.
func (r *request) formValue(name string) (string, error) {
	fields, err := r.formFields()
	if err != nil {
		return "", err
	}
	value, err := single(fields, name, "form field ")
	if err == nil && phpvars.MayBeJSON(r.Header, r.Body) {
		return "", errFormIsJSON
	}
	return value, err
}

var errFormIsJSON = &Error{Kind: Malformed, Place: "body", Detail: "a form that is JSON, too"}

// queryValue returns the one value of a parameter of the target's query.
func (r *request) queryValue(name string) (string, error) {
	fields, err := splitForm(r.RawQuery(), "query")
	if err != nil {
		return "", err
	}
	return single(fields, name, "query parameter ")
}

// single returns the value of the one field of that name. Beside it, or instead of
// it, there may be none that sets the same variable in PHP: the app would see
// another value than the one that is signed.
func single(fields []field, name, kind string) (string, error) {
	value, found := "", false
	variable := phpvars.Name(name)
	for _, f := range fields {
		same := f.name == name && !f.file
		if !same && !phpvars.Overlap(f.variable, variable) {
			continue
		}
		if found || !same {
			return "", &Error{Kind: Malformed, Place: kind + name, Detail: "stands twice, or beside a field that is the same to PHP"}
		}
		value, found = f.value, true
	}
	if !found {
		return "", errAbsent
	}
	return value, nil
}

// formFields returns the body's fields, urlencoded or multipart as its content
// type says.
func (r *request) formFields() ([]field, error) {
	if r.form == nil {
		fields, err := r.parseForm()
		if slices.ContainsFunc(fields, func(f field) bool { return phpvars.Overlap(f.variable, []string{methodField}) }) {
			fields, err = nil, errPosedMethod
		}
		r.form = &formFields{fields, err}
	}
	return r.form.fields, r.form.err
}

func (r *request) parseForm() ([]field, error) {
	if err := r.plainBody(); err != nil {
		return nil, err
	}
	lines := phpvars.HeaderLines(r.Header, "Content-Type")
	if len(lines) > 1 {
		return nil, &Error{Kind: Malformed, Place: "header Content-Type", Detail: "stands twice"}
	}
	text := strings.Join(lines, "")
	if phpvars.MediaType(text) == "application/x-www-form-urlencoded" {
		// The text, and what is decoded of it.
		if err := r.room("form", 2*len(r.Body)+fieldsCost(r.Body)); err != nil {
			return nil, err
		}
		return splitForm(string(r.Body), "form")
	}
	if boundary := formparts.Boundary(text); boundary != "" && phpvars.MediaType(text) == "multipart/form-data" {
		return r.splitMultipart(boundary)
	}
	return nil, &Error{Kind: Malformed, Place: "body", Detail: "Content-Type is no form's"}
}

// What a field takes beside its text, and each index in its name.
const (
	fieldCost = 128
	indexCost = 32
)

// fieldsCost is what an urlencoded form's fields take beside their text, or more.
func fieldsCost(text []byte) int {
	fields := min(bytes.Count(text, []byte("&"))+1, maxFields)
	indexes := bytes.Count(text, []byte("[")) + bytes.Count(text, []byte("%5"))
	return fields*fieldCost + min(indexes, fields*phpvars.MaxNesting)*indexCost
}

func splitForm(text, at string) ([]field, error) {
	if strings.Count(text, "&") >= maxFields {
		return nil, &Error{Kind: Malformed, Place: at, Detail: "more than 1000 fields"}
	}
	var fields []field
	for pair := range strings.SplitSeq(text, "&") {
		if pair == "" {
			continue
		}
		name, value, _ := strings.Cut(pair, "=")
		n, err1 := url.QueryUnescape(name)
		v, err2 := url.QueryUnescape(value)
		if err := errors.Join(err1, err2); err != nil {
			return nil, &Error{Kind: Malformed, Place: at, Detail: "not urlencoded"}
		}
		f := field{name: n, value: v, variable: phpvars.Name(n)}
		if phpvars.TooDeep(f.variable) {
			return nil, &Error{Kind: Malformed, Place: at, Detail: "a field's name has more than 64 indexes"}
		}
		fields = append(fields, f)
	}
	return fields, nil
}

func (r *request) splitMultipart(boundary string) ([]field, error) {
	malformed := func(detail string) ([]field, error) {
		return nil, &Error{Kind: Malformed, Place: "body", Detail: "no multipart form: " + detail}
	}
	parts, err := formparts.Split(r.Body, boundary)
	if err != nil {
		return malformed(err.Error())
	}
	size := 0
	for i := range parts {
		part := &parts[i]
		if part.File {
			part.Value = nil
		}
		size += fieldCost + len(part.Value) + len(part.Name) + min(bytes.Count(part.Name, []byte("[")), phpvars.MaxNesting)*indexCost
	}
	if err := r.room("form", size); err != nil {
		return nil, err
	}
	var fields []field
	for _, part := range parts {
		if len(part.Name) == 0 {
			continue
		}
		if len(fields) == maxFields {
			return malformed("more than 1000 fields")
		}
		f := field{name: string(part.Name), value: string(part.Value), file: part.File}
		f.variable = phpvars.Name(f.name)
		if phpvars.TooDeep(f.variable) {
			return malformed("a field's name has more than 64 indexes")
		}
		fields = append(fields, f)
	}
	return fields, nil
}
