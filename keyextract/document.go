package keyextract

import (
	"errors"
	"strings"

	"oncegate/delivery"
)

// A Document wraps a delivery and caches its parsed forms: the decompressed body, JSON,
// form, query and XML. Each is parsed on first use. A Document never modifies the delivery
// and is not safe for concurrent use.
type Document struct {
	delivery *delivery.Delivery

	plain    once[[]byte] // decompressed body
	json     once[delivery.Node]
	form     once[[]delivery.Field]
	query    once[[]delivery.Field]
	xml      once[[]element]
	embedded map[string]*once[delivery.Node] // JSON in form fields, by field name
	payloads map[string]*once[delivery.Node] // JWS payloads, by JSON pointer
}

// Parse returns a Document for d. The actual parsing happens when a rule needs it.
func Parse(d *delivery.Delivery) *Document { return &Document{delivery: d} }

// once caches the result of a computation, including its error.
type once[T any] struct {
	made  bool
	value T
	err   *Error
}

func (o *once[T]) get(make func() (T, *Error)) (T, *Error) {
	if !o.made {
		o.value, o.err = make()
		o.made = true
	}
	return o.value, o.err
}

// reserve reserves n bytes of memory for parsing the delivery.
func (doc *Document) reserve(n int) *Error {
	if err := doc.delivery.Reserve(n); err != nil {
		return &Error{Kind: NoCapacity, Detail: err.Error(), Err: err}
	}
	return nil
}

// reserveForParser is like reserve, but returns the plain error that the parsers of package
// delivery expect. It avoids wrapping a nil *Error in a non-nil error.
func (doc *Document) reserveForParser(n int) error {
	if err := doc.reserve(n); err != nil {
		return err
	}
	return nil
}

// parseError converts an error from a parser of package delivery.
func parseError(err error) *Error {
	if err == nil {
		return nil
	}
	if e, ok := errors.AsType[*Error](err); ok {
		return e
	}
	return malformed("%v", err)
}

func (doc *Document) body() ([]byte, *Error) {
	return doc.plain.get(func() ([]byte, *Error) {
		return doc.decodeBody(doc.delivery.Codings(), doc.delivery.Body)
	})
}

func (doc *Document) jsonBody() (delivery.Node, *Error) {
	return doc.json.get(func() (delivery.Node, *Error) {
		body, err := doc.body()
		if err != nil {
			return delivery.Node{}, err
		}
		return doc.parseJSON(body)
	})
}

func (doc *Document) xmlBody() ([]element, *Error) {
	return doc.xml.get(func() ([]element, *Error) {
		body, err := doc.body()
		if err != nil {
			return nil, err
		}
		return doc.parseXML(body)
	})
}

func (doc *Document) queryFields() ([]delivery.Field, *Error) {
	return doc.query.get(func() ([]delivery.Field, *Error) {
		if err := doc.checkTarget(); err != nil {
			return nil, err
		}
		return doc.parseForm([]byte(doc.delivery.RawQuery()), "")
	})
}

// checkTarget rejects a request target that contains a raw "#". Some servers, such as nginx,
// ignore everything after it.
func (doc *Document) checkTarget() *Error {
	if strings.Contains(doc.delivery.Target, "#") {
		return malformed("the URL contains an unescaped #")
	}
	return nil
}

// formFields parses the body as a form. Like PHP, it finds no fields if the Content-Type is
// not a form type.
func (doc *Document) formFields() ([]delivery.Field, *Error) {
	return doc.form.get(func() ([]delivery.Field, *Error) {
		boundary, isForm, typeErr := doc.delivery.FormType()
		if !isForm {
			return nil, parseError(typeErr)
		}
		body, err := doc.body()
		if err != nil {
			return nil, err
		}
		return doc.parseForm(body, boundary)
	})
}

// formField returns the value of the named field. It fails if the body could also be read as
// JSON. Content-Type is rarely signed, so an attacker could otherwise make oncegate and the
// app see different events.
func (doc *Document) formField(name []string) (Value, *Error) {
	fields, err := doc.formFields()
	if err != nil {
		return Value{}, err
	}
	v, err := readField(fields, name, true)
	if err == nil && v.Kind != 0 && delivery.MayBeJSON(doc.delivery.Header, doc.plain.value) {
		return Value{}, malformed("the body could be read as both a form and JSON")
	}
	return v, err
}

// IsForm reports whether PHP might parse the body as a form.
func (doc *Document) IsForm() bool {
	_, isForm, err := doc.delivery.FormType()
	return isForm || err != nil
}

// formJSON parses the JSON in a form field. It returns the zero Node if the field is absent or
// blank.
func (doc *Document) formJSON(field string, name []string) (delivery.Node, *Error) {
	if doc.embedded == nil {
		doc.embedded = make(map[string]*once[delivery.Node])
	}
	tree := doc.embedded[field]
	if tree == nil {
		tree = new(once[delivery.Node])
		doc.embedded[field] = tree
	}
	return tree.get(func() (delivery.Node, *Error) {
		v, err := doc.formField(name)
		if err != nil || v.Kind != Text {
			return delivery.Node{}, err
		}
		if err := doc.reserve(len(v.Text)); err != nil {
			return delivery.Node{}, err
		}
		return doc.parseJSON([]byte(v.Text))
	})
}
