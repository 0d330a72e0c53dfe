package verify

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"

	"github.com/go-json-experiment/json/jsontext"

	"oncegate/delivery"
	"oncegate/delivery/phpvars"
)

// Bounds on what is read out of a delivery that nobody vouches for yet.
const (
	maxFields  = 1000    // form fields, query parameters
	maxItems   = 10_000  // signed items of one body
	maxMembers = 100_000 // of all objects in one JSON text
)

// What it takes to know of each member's name that it is new in its object, beside
// the names themselves, which are copied and copied again as they become more.
const (
	memberCost = 112
	nameCopies = 4
	// signedCost is how often a body's text is held where what is signed is made of
	// its parts.
	signedCost = 3
	itemCost   = 256 // of each item that is signed
)

// A request is a delivery while it is being verified: what several schemes
// read out of its body is read once. It belongs to one goroutine.
type request struct {
	*delivery.Delivery
	watch func(Comparison) // nil unless somebody wants to know

	docs map[string]document // by the form field that holds it; "" is the body
	form *formFields
	errs map[string]error
}

// room asks for n bytes to read what stands at a place.
func (r *request) room(at string, n int) error {
	if err := r.Room(n); err != nil {
		return &Error{Kind: Unavailable, Place: at, Detail: "there is no room to read it", Err: err}
	}
	return nil
}

// A document is one JSON text, known to be valid and free of names that occur
// twice in one object.
type document struct{ raw jsontext.Value }

// json returns the body as JSON, or the text of a form field.
func (r *request) json(within string) (document, error) {
	if doc, ok := r.docs[within]; ok {
		return doc, r.errs[within]
	}
	doc, err := r.parseJSON(within)
	if r.docs == nil {
		r.docs, r.errs = map[string]document{}, map[string]error{}
	}
	r.docs[within], r.errs[within] = doc, err
	return doc, err
}

// plainBody refuses to read single values of a compressed body. The event key is
// read from what it becomes, and who signed some values of the one has signed
// nothing of the other.
func (r *request) plainBody() error {
	if codings := r.Codings(); len(codings) > 0 {
		return &Error{Kind: Malformed, Place: "header Content-Encoding", Detail: "no value is read from a compressed body (" + codings[0] + ")"}
	}
	return nil
}

func (r *request) parseJSON(within string) (document, error) {
	if err := r.plainBody(); err != nil {
		return document{}, err
	}
	text, at := r.Body, "body"
	if within != "" {
		at = "form field " + within
		value, err := r.formValue(within)
		if err != nil {
			return document{}, err
		}
		if err := r.room(at, len(value)); err != nil {
			return document{}, err
		}
		text = []byte(value)
	}
	text = bytes.TrimPrefix(text, []byte("\xef\xbb\xbf"))
	members := bytes.Count(text, []byte(":")) // or more
	if members > maxMembers {
		return document{}, &Error{Kind: Malformed, Place: at, Detail: fmt.Sprintf("more than %d members", maxMembers)}
	}
	if err := r.room(at, members*memberCost+nameCopies*len(text)); err != nil {
		return document{}, err
	}
	if !jsontext.Value(text).IsValid() {
		return document{}, &Error{Kind: Malformed, Place: at, Detail: "no JSON, or a name stands twice in one object"}
	}
	doc := document{raw: text}
	if within == "" {
		return doc, r.onlyJSON(doc)
	}
	return doc, nil
}

// onlyJSON refuses a body of which values are verified, if what is beside them makes the app read
// others, or run another handler.
func (r *request) onlyJSON(doc document) error {
	for _, line := range phpvars.HeaderLines(r.Header, "Content-Type") {
		kind := phpvars.MediaType(line)
		if kind == "multipart/form-data" || kind == "application/x-www-form-urlencoded" && bytes.ContainsRune(doc.raw, '&') {
			return &Error{Kind: Malformed, Place: "body", Detail: "JSON that is a form, too"}
		}
	}
	if _, found := doc.find("/" + methodField); found {
		return errPosedMethod
	}
	return nil
}

// methodField asks a framework for another method. To an OPTIONS it answers 200 by itself.
const methodField = "_method"

var errPosedMethod = &Error{Kind: Malformed, Place: "body", Detail: "has " + methodField + ", by which the app would run another handler"}

// errAbsent says that a place holds nothing: absent or null.
var errAbsent error = failure("absent")

// text returns the string, the number's literal or the boolean at the pointer.
func (doc document) text(pointer string) (string, error) {
	raw, ok := doc.find(pointer)
	if !ok {
		return "", errAbsent
	}
	switch raw.Kind() {
	case 'n':
		return "", errAbsent
	case '"':
		b, err := jsontext.AppendUnquote(nil, raw)
		if err != nil {
			return "", &Error{Kind: Malformed, Place: "json " + pointer, Detail: "no valid string"}
		}
		return string(b), nil
	case '0', 't', 'f':
		return string(raw), nil
	}
	return "", &Error{Kind: Malformed, Place: "json " + pointer, Detail: "an object or array where a value has to be"}
}

// find returns the value that an RFC 6901 pointer names.
func (doc document) find(pointer string) (jsontext.Value, bool) {
	raw := bytes.TrimSpace(doc.raw)
	if pointer == "" || pointer == "#" {
		return raw, true
	}
	for _, step := range strings.Split(pointer, "/")[1:] {
		step = strings.NewReplacer("~1", "/", "~0", "~").Replace(step)
		var ok bool
		if raw, ok = child(raw, step); !ok {
			return nil, false
		}
	}
	return raw, true
}

// child returns a member of an object or an item of an array.
func child(raw jsontext.Value, step string) (jsontext.Value, bool) {
	dec := inPlace(raw)
	switch open, err := dec.ReadToken(); {
	case err != nil:
		return nil, false
	case open.Kind() == '{':
		for dec.PeekKind() == '"' {
			name, err := dec.ReadValue()
			if err != nil {
				return nil, false
			}
			wanted := isNamed(name, step)
			value, err := dec.ReadValue()
			if err != nil {
				return nil, false
			}
			if wanted {
				return value, true
			}
		}
	case open.Kind() == '[':
		index, err := strconv.Atoi(step)
		if err != nil || strconv.Itoa(index) != step {
			return nil, false
		}
		for i := 0; dec.PeekKind() != ']'; i++ {
			value, err := dec.ReadValue()
			if err != nil {
				return nil, false
			}
			if i == index {
				return value, true
			}
		}
	}
	return nil, false
}

// inPlace returns a decoder that reads a text where it lies, without a copy: what it
// returns is part of it.
func inPlace(text []byte) *jsontext.Decoder {
	return jsontext.NewDecoder(bytes.NewBuffer(text), jsontext.AllowDuplicateNames(true))
}

func isNamed(quoted []byte, name string) bool {
	if inner := quoted[1 : len(quoted)-1]; bytes.IndexByte(inner, '\\') < 0 {
		return string(inner) == name
	}
	plain, err := jsontext.AppendUnquote(nil, quoted)
	return err == nil && string(plain) == name
}

// items returns the items of the array at the pointer: at least one.
func (doc document) items(pointer string) ([]document, error) {
	raw, ok := doc.find(pointer)
	if !ok || raw.Kind() != '[' {
		return nil, &Error{Kind: Missing, Place: "json " + pointer, Detail: "no array of signed items"}
	}
	dec := inPlace(raw)
	if _, err := dec.ReadToken(); err != nil {
		return nil, &Error{Kind: Malformed, Place: "json " + pointer, Err: err}
	}
	var items []document
	for dec.PeekKind() != ']' {
		value, err := dec.ReadValue()
		if err != nil || len(items) == maxItems {
			return nil, &Error{Kind: Malformed, Place: "json " + pointer, Detail: "no array of at most 10000 items", Err: err}
		}
		items = append(items, document{raw: value})
	}
	if len(items) == 0 {
		return nil, &Error{Kind: Missing, Place: "json " + pointer, Detail: "an empty array has no signature"}
	}
	return items, nil
}
