package keyextract

import (
	"bytes"
	"cmp"
	"encoding/xml"
	"errors"
	"io"
	"regexp"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/ianaindex"
	"golang.org/x/text/encoding/unicode"
)

// Limits on an XML body. The depth limit matches libxml, which PHP uses.
const (
	maxXMLDepth    = 256
	maxXMLElements = 100_000
	maxXMLTags     = 400_000 // "<" characters, two per element
	maxXMLAttrs    = 100_000 // "=" characters, one per attribute
)

// Memory estimates for parsing: the bytes per tag, the bytes per attribute, and the number
// of copies of the text.
const (
	xmlTagCost  = 128
	xmlAttrCost = 400
	xmlCopies   = 3
)

// An element is a parsed XML element.
type element struct {
	name        string
	parent      int // -1 for the root
	text        string
	hasChildren bool
}

// parseXML parses an XML body. It never fetches a document type or expands custom entities.
func (doc *Document) parseXML(body []byte) ([]element, *Error) {
	body = bytes.TrimPrefix(body, []byte("\ufeff"))
	if len(bytes.TrimSpace(body)) == 0 {
		return nil, &Error{Kind: Missing, Detail: "expected XML, but the body is empty"}
	}
	body, err := doc.decodeXML(body)
	if err != nil {
		return nil, err
	}
	tags, attrs := bytes.Count(body, []byte("<")), bytes.Count(body, []byte("="))
	if tags > maxXMLTags || attrs > maxXMLAttrs {
		return nil, malformed("XML with more than %d elements or %d attributes", maxXMLElements, maxXMLAttrs)
	}
	if err := doc.reserve(tags*xmlTagCost + attrs*xmlAttrCost + xmlCopies*len(body)); err != nil {
		return nil, err
	}
	dec := xml.NewDecoder(bytes.NewReader(body))
	dec.CharsetReader = func(_ string, converted io.Reader) (io.Reader, error) { return converted, nil }
	var elements []element
	var texts [][]byte // of the open elements
	open := []int{}
	for {
		tok, err := dec.Token()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, malformed("invalid or truncated XML after byte %d", dec.InputOffset())
		}
		depth := len(open)
		switch tok := tok.(type) {
		case xml.StartElement:
			if depth == maxXMLDepth || len(elements) == maxXMLElements {
				return nil, malformed("XML with more than %d levels or %d elements", maxXMLDepth, maxXMLElements)
			}
			parent := -1
			if depth > 0 {
				parent = open[depth-1]
				elements[parent].hasChildren = true
			} else if len(elements) > 0 {
				return nil, malformed("the XML has more than one root element")
			}
			open = append(open, len(elements))
			texts = append(texts, nil)
			elements = append(elements, element{name: tok.Name.Local, parent: parent})
		case xml.EndElement:
			elements[open[depth-1]].text = string(texts[depth-1])
			open, texts = open[:depth-1], texts[:depth-1]
		case xml.CharData:
			if depth > 0 {
				texts[depth-1] = append(texts[depth-1], tok...)
			} else if len(bytes.TrimSpace(tok)) > 0 {
				return nil, malformed("text outside the XML root element")
			}
		case xml.Directive:
			if bytes.ContainsRune(tok, '[') {
				return nil, malformed("an XML document type must not contain declarations")
			}
		}
	}
	if len(elements) == 0 {
		return nil, malformed("the XML has no root element")
	}
	return elements, nil
}

// declaredEncoding finds the encoding in the declaration that begins an XML document.
var declaredEncoding = regexp.MustCompile(`^\s*<\?xml\s[^>]*\bencoding\s*=\s*["']([\w.:-]+)["']`)

// unregisteredNames maps the common names of encodings that PHP accepts, but neither IANA nor the
// WHATWG lists, to registered ones.
var unregisteredNames = map[string]string{
	"cp932": "shift_jis", "cp949": "euc-kr", "cp950": "big5", "latin-1": "latin1", "macroman": "macintosh",
}

// maxDeclaration is the number of bytes in which to look for declaredEncoding.
const maxDeclaration = 256

// decodeXML converts an XML body to UTF-8 from the encoding that it declares.
//
// Do not leave this to [xml.Decoder.CharsetReader]. The limits must apply to the converted text, and
// the decoder would convert again after every further declaration, doubling the size each time.
func (doc *Document) decodeXML(body []byte) ([]byte, *Error) {
	found := declaredEncoding.FindSubmatch(body[:min(len(body), maxDeclaration)])
	if found == nil {
		return body, nil
	}
	name := strings.ToLower(string(found[1]))
	name = cmp.Or(unregisteredNames[name], name)
	encoding, _ := ianaindex.IANA.Encoding(name) // nil if unknown or unsupported
	if encoding == nil {
		encoding, _ = htmlindex.Get(name) // PHP also accepts names such as ASCII, utf8 and GB2312
	}
	if encoding == nil {
		return nil, malformed("the XML declares an encoding that is not supported")
	}
	if encoding == unicode.UTF8 {
		return body, nil
	}
	if err := doc.reserve(2 * utf8.UTFMax * len(body)); err != nil { // the buffer grows by doubling
		return nil, err
	}
	text, err := encoding.NewDecoder().Bytes(body)
	// All invalid bytes become the same character, which could give two events one key.
	if err != nil || bytes.ContainsRune(text, utf8.RuneError) {
		return nil, malformed("the XML is not valid in the encoding that it declares")
	}
	return text, nil
}

// readXML returns the text of the element at path, relative to elements[from]. If from is
// -1, path starts with the root element.
func readXML(elements []element, from int, path []string) (Value, *Error) {
	at, err := findXML(elements, from, path)
	switch {
	case err != nil || at == notFound:
		return Value{}, err
	case elements[at].hasChildren:
		return Value{Kind: container}, nil
	}
	return textValue(elements[at].text), nil
}

// notFound is the index returned for an element that does not exist.
const notFound = -2

// findXML returns the index of the single element at path. Descendants directly follow their
// parent in elements, so the search stops at the first element outside the subtree.
func findXML(elements []element, at int, path []string) (int, *Error) {
	for depth, name := range path {
		found := -1
		for i := at + 1; i < len(elements) && elements[i].parent >= at; i++ {
			if elements[i].parent != at || elements[i].name != name {
				continue
			}
			if found >= 0 {
				return 0, malformed("duplicate XML element %q at level %d", name, depth+1)
			}
			found = i
		}
		if found < 0 {
			return notFound, nil
		}
		at = found
	}
	return at, nil
}
