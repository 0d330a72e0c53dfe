package keyextract

import (
	"mime"
	"strings"

	"oncegate/delivery"
	"oncegate/delivery/formparts"
	"oncegate/delivery/phpvars"
)

// A Document is a delivery made ready for reading. Each form of it (decoded
// body, JSON, form, query, XML) is made when it is first asked for, and once.
// It keeps the delivery and does not change it. One goroutine uses it at a time.
type Document struct {
	delivery *delivery.Delivery

	plain    once[[]byte] // the body with its content coding undone
	json     once[*jsonTree]
	form     once[[]field]
	query    once[[]field]
	xml      once[[]element]
	embedded map[string]*once[*jsonTree] // by form field
	payloads map[string]*once[*jsonTree] // by the pointer to their JWS
}

// Parse makes a delivery ready for reading. It reads nothing yet.
func Parse(d *delivery.Delivery) *Document { return &Document{delivery: d} }

// once keeps what was made, or why it could not be.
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

// room asks for n bytes to make something of the delivery.
func (doc *Document) room(n int) *Error {
	if err := doc.delivery.Room(n); err != nil {
		return &Error{Kind: NoRoom, Detail: err.Error(), Err: err}
	}
	return nil
}

func (doc *Document) body() ([]byte, *Error) {
	return doc.plain.get(func() ([]byte, *Error) {
		return doc.decodeBody(doc.delivery.Codings(), doc.delivery.Body)
	})
}

func (doc *Document) jsonBody() (*jsonTree, *Error) {
	return doc.json.get(func() (*jsonTree, *Error) {
		body, err := doc.body()
		if err != nil {
			return nil, err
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

func (doc *Document) queryFields() ([]field, *Error) {
	return doc.query.get(func() ([]field, *Error) {
		if err := doc.wholeTarget(); err != nil {
			return nil, err
		}
		return doc.parseURLEncoded(doc.delivery.RawQuery())
	})
}

// wholeTarget refuses a target that goes on behind a raw "#": nginx, for one, ends
// it there.
func (doc *Document) wholeTarget() *Error {
	if strings.Contains(doc.delivery.Target, "#") {
		return malformed("a raw # in the target")
	}
	return nil
}

// formFields reads the body as the form that its Content-Type says. Under any
// other type the app has no fields either.
func (doc *Document) formFields() ([]field, *Error) {
	return doc.form.get(func() ([]field, *Error) {
		lines := phpvars.HeaderLines(doc.delivery.Header, "Content-Type")
		boundary, isForm, err := formType(lines)
		if err != nil || !isForm {
			return nil, err
		}
		body, err := doc.body()
		if err != nil {
			return nil, err
		}
		if boundary != "" {
			return doc.multipartFields(body, boundary)
		}
		if err := doc.room(len(body)); err != nil {
			return nil, err
		}
		return doc.parseURLEncoded(string(body))
	})
}

// formField returns the one field with this name. One that is found in what may be
// JSON is malformed: the Content-Type, which hardly anybody signs, would say which of
// two events it is, and an app need not listen to it.
func (doc *Document) formField(name []string) (Value, *Error) {
	fields, err := doc.formFields()
	if err != nil {
		return Value{}, err
	}
	v, err := readField(fields, name, true)
	if err == nil && v.Kind != 0 && phpvars.MayBeJSON(doc.delivery.Header, doc.plain.value) {
		return Value{}, malformed("a form that is JSON, too")
	}
	return v, err
}

// IsForm reports whether PHP reads fields from the body, or may.
func (doc *Document) IsForm() bool {
	_, isForm, err := formType(phpvars.HeaderLines(doc.delivery.Header, "Content-Type"))
	return isForm || err != nil
}

// formType reads the Content-Type of a form; the boundary is empty where it is
// urlencoded. Like PHP it looks no further than the type to know that it is a
// form, so that no spelling is a form to PHP and none to us.
func formType(lines []string) (boundary string, isForm bool, err *Error) {
	var kind string
	for _, line := range lines {
		switch name := phpvars.MediaType(line); name {
		case urlEncoded, multipart:
			kind = name
		}
	}
	if kind == "" {
		return "", false, nil
	}
	if len(lines) == 1 && kind == urlEncoded {
		return "", true, nil
	}
	parsed, _, parseErr := mime.ParseMediaType(lines[0])
	if len(lines) > 1 || parseErr != nil || parsed != kind {
		return "", false, malformed("a form whose Content-Type is broken or stands twice")
	}
	boundary = formparts.Boundary(lines[0])
	if boundary == "" {
		return "", false, malformed("a multipart form without one certain boundary")
	}
	return boundary, true, nil
}

const (
	urlEncoded = "application/x-www-form-urlencoded"
	multipart  = "multipart/form-data"
)

// formJSON reads the JSON text in a form field; the tree is nil where the field
// is absent or blank.
func (doc *Document) formJSON(field string, name []string) (*jsonTree, *Error) {
	if doc.embedded == nil {
		doc.embedded = make(map[string]*once[*jsonTree])
	}
	tree := doc.embedded[field]
	if tree == nil {
		tree = new(once[*jsonTree])
		doc.embedded[field] = tree
	}
	return tree.get(func() (*jsonTree, *Error) {
		v, err := doc.formField(name)
		if err != nil || v.Kind != Text {
			return nil, err
		}
		if err := doc.room(len(v.Text)); err != nil {
			return nil, err
		}
		return doc.parseJSON([]byte(v.Text))
	})
}
