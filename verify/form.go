package verify

import (
	"slices"

	"oncegate/delivery"
)

type field = delivery.Field

// formFields are a form's fields in the order in which they were sent.
type formFields struct {
	fields []field
	err    error
}

// formValue returns the value of a form field that must not be repeated.
func (r *request) formValue(name string) (string, error) {
	fields, err := r.formFields()
	if err != nil {
		return "", err
	}
	value, err := single(fields, name, "form field ")
	if err == nil && delivery.MayBeJSON(r.Header, r.Body) {
		return "", errFormIsJSON
	}
	return value, err
}

var errFormIsJSON = &Error{Kind: Malformed, Location: "body", Detail: "the body could be read as both a form and JSON"}

// queryValue returns the value of a query parameter that must not be repeated.
func (r *request) queryValue(name string) (string, error) {
	unlimited := func(int) error { return nil } // the limit on headers bounds a query
	fields, err := strictForm([]byte(r.RawQuery()), "", "query", unlimited)
	if err != nil {
		return "", err
	}
	return single(fields, name, "query parameter ")
}

// single returns the value of the named field. It fails if another field sets the same PHP
// variable, because the app could then see an unsigned value.
func single(fields []field, name, kind string) (string, error) {
	value, found := "", false
	variable := delivery.PHPName(name)
	for _, f := range fields {
		same := f.Name == name && !f.File
		if !same && !delivery.NamesOverlap(f.Variable, variable) {
			continue
		}
		if found || !same {
			return "", &Error{Kind: Malformed, Location: kind + name, Detail: "is repeated, or conflicts with a field that sets the same PHP variable"}
		}
		value, found = f.Value, true
	}
	if !found {
		return "", errAbsent
	}
	return value, nil
}

// formFields parses the body as a URL-encoded or multipart form, and caches the result.
func (r *request) formFields() ([]field, error) {
	if r.form == nil {
		fields, err := r.parseForm()
		if slices.ContainsFunc(fields, func(f field) bool { return delivery.NamesOverlap(f.Variable, []string{methodField}) }) {
			fields, err = nil, errMethodOverride
		}
		r.form = &formFields{fields, err}
	}
	return r.form.fields, r.form.err
}

func (r *request) parseForm() ([]field, error) {
	if err := r.requireUncompressed(); err != nil {
		return nil, err
	}
	boundary, isForm, err := r.FormType()
	if err != nil {
		return nil, parseError("header Content-Type", err)
	}
	if !isForm {
		return nil, &Error{Kind: Malformed, Location: "body", Detail: "the Content-Type is not a form type"}
	}
	return strictForm(r.Body, boundary, "form", func(n int) error { return r.reserve("form", n) })
}

// strictForm is like delivery.ParseForm, but also rejects invalid escapes. An app in another
// language could read those differently.
func strictForm(body []byte, boundary, at string, reserve func(int) error) ([]field, error) {
	fields, err := delivery.ParseForm(body, boundary, reserve)
	if err != nil {
		return nil, parseError(at, err)
	}
	if boundary == "" && !delivery.ValidEscapes(body) {
		return nil, &Error{Kind: Malformed, Location: at, Detail: "invalid URL encoding"}
	}
	return fields, nil
}
