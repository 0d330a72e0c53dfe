package keyextract

import (
	"encoding/hex"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"oncegate/delivery"
)

// A source is the part of a request that a selector reads.
type source uint8

const (
	inJSON source = iota + 1
	inHeader
	inCookie
	inQuery
	inForm
	inFormJSON
	inJWS
	inXML
	inPath
	isMethod
	isConst
	isDigest
	isFirst
)

// A selector is a compiled Selector.
type selector struct {
	in       source
	label    string   // as configured, for errors: "json /id"
	name     string   // header, field or constant
	path     []string // JSON pointer, or element names
	field    []string // a field's name as PHP understands it
	pattern  *regexp.Regexp
	first    []*selector
	optional bool
	inItem   bool // in a batch's item, not the whole body
	as       string
	when     *Match
	// tokenDepth applies if the value is inside a signed token (JWS). path[:tokenDepth]
	// locates the token in the body, and the rest of path locates the value in the token's
	// payload.
	tokenDepth int
}

// An item is one event of a batch. The zero item means the whole body.
type item struct {
	node     delivery.Node // set for a JSON batch
	elements []element     // set for an XML batch
	at       int           // the index in elements
}

// read returns the selected value, or the zero Value if it is absent, null or blank.
func (sel *selector) read(doc *Document, from item) (Value, *Error) {
	if sel.when != nil {
		if ok, err := sel.when.matchesItem(doc, from); !ok {
			return Value{}, err
		}
	}
	v, err := sel.find(doc, from)
	if err == nil && sel.as == asSFString && v.Kind == Text {
		var s string
		if s, err = sfString(v.Text); err == nil {
			v = textValue(s)
		}
	}
	if err != nil {
		return Value{}, err.at(sel.label)
	}
	switch {
	case sel.as == asText && v.Kind == Number:
		v.Kind = Text
	case sel.as == asFloat && v.Kind == Number:
		n, err := strconv.ParseFloat(v.Text, 64)
		if err != nil {
			return Value{}, malformed("the number is out of range for a 64-bit float").at(sel.label)
		}
		v.Text = "0"
		if n != 0 { // -0 is also written as "0"
			v.Text = strconv.FormatFloat(n, 'f', -1, 64)
		}
	case sel.as == asLower && v.Kind == Text:
		v.Text = strings.ToLower(v.Text)
	case sel.as == asSHA256 && v.usable():
		v = Value{Kind: Text, Text: digestText(appendKeyText(nil, v))}
	}
	return v, nil
}

func (sel *selector) find(doc *Document, from item) (Value, *Error) {
	d := doc.delivery
	switch sel.in {
	case inJSON:
		return sel.findJSON(doc, from)
	case inFormJSON:
		tree, err := doc.formJSON(sel.name, sel.field)
		if err != nil {
			return Value{}, absentIfEmpty(err)
		}
		return lookUp(tree, sel.path)
	case inJWS:
		return sel.findInJWS(doc)
	case inHeader:
		s, err := readHeader(d.Header, sel.name)
		return textValue(s), err
	case inCookie:
		return textValue(readCookie(d.Header, sel.name)), nil
	case inQuery:
		fields, err := doc.queryFields()
		if err != nil {
			return Value{}, err
		}
		return readField(fields, sel.field, false)
	case inForm:
		return doc.formField(sel.field)
	case inXML:
		if sel.inItem {
			return readXML(from.elements, from.at, sel.path)
		}
		elements, err := doc.xmlBody()
		if err != nil {
			return Value{}, absentIfEmpty(err)
		}
		return readXML(elements, -1, sel.path)
	case inPath:
		if err := doc.checkTarget(); err != nil {
			return Value{}, err
		}
		return sel.findPath(d.RawPath())
	case isMethod:
		return textValue(d.Method), nil
	case isDigest:
		if sel.inItem {
			sum := from.sum()
			return Value{Kind: Text, Text: "item-" + hex.EncodeToString(sum[:])}, nil
		}
		return Value{Kind: Text, Text: digestText(d.Body)}, nil
	case isFirst:
		return sel.findFirst(doc, from)
	default: // isConst
		return Value{Kind: Text, Text: sel.name}, nil
	}
}

func (sel *selector) findJSON(doc *Document, from item) (Value, *Error) {
	if sel.inItem {
		return lookUp(from.node, sel.path)
	}
	tree, err := doc.jsonBody()
	if err != nil {
		return Value{}, absentIfEmpty(err)
	}
	return lookUp(tree, sel.path)
}

func (sel *selector) findPath(raw string) (Value, *Error) {
	groups := sel.pattern.FindStringSubmatch(raw)
	if groups == nil {
		return Value{}, nil
	}
	plain, err := url.PathUnescape(groups[1])
	if err != nil {
		return Value{}, malformed("the path contains an invalid percent-escape")
	}
	return textValue(plain), nil
}

// findFirst returns the first string or number that the selectors in sel.first find. Failing
// that, it returns the first boolean, object or array, so that callers can distinguish an
// unusable value from an absent one.
func (sel *selector) findFirst(doc *Document, from item) (Value, *Error) {
	var other Value
	for _, alternative := range sel.first {
		v, err := alternative.read(doc, from)
		if err != nil || v.usable() {
			return v, err
		}
		if other.Kind == 0 {
			other = v
		}
	}
	return other, nil
}

// isFixed reports whether the selector could yield the same value for every event of a
// route.
func (sel *selector) isFixed() bool {
	return sel.in == isConst || sel.in == isMethod || sel.in == inPath || slices.ContainsFunc(sel.first, (*selector).isFixed)
}

// usable reports whether the value can be part of a key.
func (v Value) usable() bool { return v.Kind == Text || v.Kind == Number }

// absentIfEmpty discards the error for an empty body, so that all its values count as
// absent.
func absentIfEmpty(err *Error) *Error {
	if err != nil && err.Kind == Missing {
		return nil
	}
	return err
}
