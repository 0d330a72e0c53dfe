package delivery

import (
	"bytes"
	"encoding/binary"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"hash"
	"iter"
	"math"
	"strconv"
	"strings"
	"unicode/utf8"
)

// JSONLimits bound the work of [ParseJSON].
type JSONLimits struct {
	Depth  int // levels of objects and arrays
	Tokens int // values and member names
}

// A Node is a value in a parsed JSON document. The zero Node represents a missing value, and
// supports only Kind, Find and Items. Nodes are safe for concurrent use.
type Node struct {
	doc *jsonIndex
	at  int // in doc.tokens
}

// A jsonIndex lists a document's values and member names in order, so that its text is scanned
// only once. An object or array is directly followed by its contents.
type jsonIndex struct {
	src    []byte
	tokens []token
}

type token struct {
	start uint32 // offset in src
	// span is the length of a scalar in bytes, or the number of tokens in an object or
	// array, including itself.
	span uint32
}

const tokenCost = 8 // bytes

// ParseJSON parses a JSON text (RFC 8259), ignoring a byte order mark. The result retains src.
// Duplicate member names and invalid UTF-8 are errors only if a Node's method meets them.
//
// ParseJSON calls reserve with the bytes that it is about to allocate, and returns reserve's
// error unchanged. Its other errors never contain text from src.
func ParseJSON(src []byte, limits JSONLimits, reserve func(int) error) (Node, error) {
	src = bytes.TrimPrefix(src, []byte("\ufeff"))
	if uint64(len(src)) > math.MaxUint32 {
		return Node{}, errors.New("the JSON text is too long")
	}
	// Every token except the first follows a comma, a colon or an opening bracket.
	most := 1
	for _, c := range []byte(",:[{") {
		most += bytes.Count(src, []byte{c})
	}
	if most > limits.Tokens {
		return Node{}, fmt.Errorf("JSON with more than %d values", limits.Tokens)
	}
	if err := reserve(most * tokenCost); err != nil {
		return Node{}, err
	}
	doc := &jsonIndex{src: src, tokens: make([]token, 0, most)}
	if err := doc.scan(limits.Depth); err != nil {
		return Node{}, err
	}
	return Node{doc: doc}, nil
}

func (index *jsonIndex) scan(maxDepth int) error {
	dec := newDecoder(index.src)
	open := make([]int, 0, 16) // the tokens of the objects and arrays that have not ended
	end := 0
	for len(index.tokens) == 0 || len(open) > 0 {
		if _, err := dec.ReadToken(); err != nil {
			return fmt.Errorf("invalid or truncated JSON after byte %d", end)
		}
		start := end
		for isSeparator(index.src[start]) {
			start++
		}
		end = int(dec.InputOffset())

		switch index.src[start] {
		case '}', ']':
			ended := open[len(open)-1]
			open = open[:len(open)-1]
			index.tokens[ended].span = uint32(len(index.tokens) - ended)
			continue
		case '{', '[':
			if len(open) == maxDepth {
				return fmt.Errorf("JSON nested deeper than %d", maxDepth)
			}
			open = append(open, len(index.tokens))
		}
		index.tokens = append(index.tokens, token{uint32(start), uint32(end - start)})
	}
	if len(bytes.TrimLeft(index.src[end:], " \t\r\n")) > 0 {
		return fmt.Errorf("unexpected data after the JSON value at byte %d", end)
	}
	return nil
}

func isSeparator(c byte) bool { return c <= ' ' || c == ',' || c == ':' }

// newDecoder returns a decoder that reads src without copying it.
func newDecoder(src []byte) *jsontext.Decoder {
	return jsontext.NewDecoder(bytes.NewBuffer(src), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
}

// Kind returns the type of n, or 0 if n is missing.
func (n Node) Kind() jsontext.Kind {
	if n.doc == nil {
		return 0
	}
	return jsontext.Value(n.doc.src[n.token().start:]).Kind()
}

func (n Node) token() token { return n.doc.tokens[n.at] }

func (n Node) isContainer() bool {
	c := n.doc.src[n.token().start]
	return c == '{' || c == '['
}

// after returns the index of the first token after n and its contents.
func (n Node) after() int {
	if n.isContainer() {
		return n.at + int(n.token().span)
	}
	return n.at + 1
}

// Raw returns the JSON text of n. The caller must not modify it.
func (n Node) Raw() jsontext.Value {
	rest := n.doc.src[n.token().start:]
	if !n.isContainer() {
		return rest[:n.token().span]
	}
	dec := newDecoder(rest)
	_ = dec.SkipValue() // the text has already been validated
	return rest[:dec.InputOffset()]
}

// Around returns the document's text before n and after n. The caller must not modify it.
func (n Node) Around() (before, after []byte) {
	start := int(n.token().start)
	return n.doc.src[:start], n.doc.src[start+len(n.Raw()):]
}

// Text returns the contents of a string, or the literal of a number, a boolean or null.
func (n Node) Text() (string, error) {
	text, err := n.text()
	return string(text), err
}

func (n Node) text() ([]byte, error) {
	if n.isContainer() {
		return nil, errors.New("expected a scalar value, but found an object or array")
	}
	raw := n.Raw()
	if raw[0] != '"' {
		return raw, nil
	}
	if inner := raw[1 : len(raw)-1]; bytes.IndexByte(inner, '\\') < 0 && utf8.Valid(inner) {
		return inner, nil
	}
	plain, err := jsontext.AppendUnquote(nil, raw)
	if err != nil {
		return nil, errors.New("the string contains invalid UTF-8 or an unpaired surrogate")
	}
	return plain, nil
}

// Items iterates over the items of n, if it is an array.
func (n Node) Items() iter.Seq[Node] {
	return func(yield func(Node) bool) {
		if n.Kind() != '[' {
			return
		}
		item := Node{n.doc, n.at + 1}
		for item.at < n.after() && yield(item) {
			item.at = item.after()
		}
	}
}

// Members iterates over the names and values of n, which must be an object.
func (n Node) Members() iter.Seq2[Node, Node] {
	return func(yield func(Node, Node) bool) {
		for at := n.at + 1; at < n.after(); {
			name, value := Node{n.doc, at}, Node{n.doc, at + 1}
			if !yield(name, value) {
				return
			}
			at = value.after()
		}
	}
}

var pointerEscapes = strings.NewReplacer("~1", "/", "~0", "~")

// SplitPointer returns the names in a JSON pointer (RFC 6901). "" and "#" have none.
func SplitPointer(pointer string) []string {
	names := strings.Split(pointer, "/")[1:]
	for i, name := range names {
		names[i] = pointerEscapes.Replace(name)
	}
	return names
}

// Find follows the names of a JSON pointer from n, and returns the zero Node if the target does
// not exist. It returns an error if parsers could disagree about the target.
func (n Node) Find(pointer []string) (_ Node, err error) {
	for _, name := range pointer {
		switch n.Kind() {
		case '{':
			if n, err = n.member(name); err != nil {
				return Node{}, err
			}
		case '[':
			n = n.item(name)
		default:
			return Node{}, nil
		}
	}
	return n, nil
}

func (n Node) member(wanted string) (found Node, _ error) {
	for name, value := range n.Members() {
		text, err := name.text()
		if err != nil {
			// A parser that drops or replaces invalid bytes could read this as the wanted name.
			return Node{}, fmt.Errorf("a member name next to %q is not valid Unicode", wanted)
		}
		if string(text) != wanted {
			continue
		}
		if found.doc != nil {
			return Node{}, fmt.Errorf("duplicate JSON member %q", wanted)
		}
		found = value
	}
	return found, nil
}

// item returns the item at a decimal index, which has no sign and no leading zero.
func (n Node) item(index string) Node {
	skip, err := strconv.ParseUint(index, 10, 31)
	if err != nil || strconv.FormatUint(skip, 10) != index {
		return Node{}
	}
	for item := range n.Items() {
		if skip == 0 {
			return item
		}
		skip--
	}
	return Node{}
}

// Hash adds n to h, without the whitespace between tokens. It includes the size of every object
// and array, so that [[1],2] and [[1,2]] have different hashes.
func (n Node) Hash(h hash.Hash) {
	var head [5]byte
	for end := n.after(); n.at < end; n.at++ {
		head[0] = n.doc.src[n.token().start]
		binary.BigEndian.PutUint32(head[1:], n.token().span)
		h.Write(head[:])
		if !n.isContainer() {
			h.Write(n.Raw())
		}
	}
}
