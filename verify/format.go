package verify

import (
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
)

// maxSignatures is the maximum number of items in a signature list, including ignored items.
const maxSignatures = 64

// A format is a compiled Spec.Format.
type format struct {
	list  string // item separator, or empty if there is no list
	items []pattern
	size  int // signature size in bytes, or 0 if it varies
}

// A pattern is one item of a format. It alternates between literal text and placeholders.
type pattern []token

type token struct {
	literal string
	kind    string // hex, HEX, base64, base64url, time, names, any, or "" for a literal
}

// parseFormat compiles a signature format such as "t={time},v1={hex}". list is the separator
// between its items (here ","), or empty if there is only one. size is the length of a
// signature in bytes, or 0 if it varies.
func parseFormat(text, list string, size int) (*format, error) {
	if text == "" {
		text = "{hex}"
	}
	f := &format{list: list, size: size}
	parts := []string{text}
	if list != "" {
		parts = strings.Split(text, list)
	}
	signatures := 0
	for _, part := range parts {
		p, err := parsePattern(strings.TrimSpace(part))
		if err != nil {
			return nil, err
		}
		for _, tok := range p {
			if tok.isSignature() {
				signatures++
			}
		}
		f.items = append(f.items, p)
	}
	if signatures != 1 {
		return nil, fmt.Errorf("format %q: must contain exactly one of {hex}, {HEX}, {base64}, {base64url}", text)
	}
	return f, nil
}

func parsePattern(text string) (pattern, error) {
	var p pattern
	for text != "" {
		literal, rest, found := strings.Cut(text, "{")
		if literal != "" {
			p = append(p, token{literal: literal})
		}
		if !found {
			break
		}
		if literal == "" && len(p) > 0 {
			return nil, errors.New("format: placeholders must be separated by text")
		}
		kind, after, ok := strings.Cut(rest, "}")
		tok := token{kind: kind}
		known := tok.isSignature() || kind == "time" || kind == "names" || kind == "any"
		if !ok || !known {
			return nil, fmt.Errorf("format: unknown placeholder {%s}", kind)
		}
		p, text = append(p, tok), after
	}
	return p, nil
}

func (t token) isSignature() bool {
	return t.kind == "hex" || t.kind == "HEX" || t.kind == "base64" || t.kind == "base64url"
}

// A signatureSet contains a delivery's signatures and the metadata sent with them.
type signatureSet struct {
	signatures [][]byte
	texts      []string // the signatures before decoding
	time       string   // {time} of the format
	hasTime    bool
	names      string // list of signed headers
	kid        string // key ID from the envelope
	protected  string // encoded JWS header
}

var (
	errTooMany  error = safeError("more than 64 signatures")
	errTwoTimes error = safeError("more than one timestamp")
	errTwoLists error = safeError("two lists of signed headers")
)

// read parses the signatures in lines. It ignores items that match no pattern, such as
// unknown signature versions.
func (f *format) read(lines []string) (signatureSet, error) {
	var set signatureSet
	seen := 0
	for _, line := range lines {
		seen++
		if f.list != "" {
			seen += strings.Count(line, f.list)
		}
		if seen > maxSignatures {
			return signatureSet{}, errTooMany
		}
		for more := true; more; {
			item := line
			more = f.list != ""
			if more {
				item, line, more = strings.Cut(line, f.list)
			}
			// Ignore surrounding whitespace only if the format is a list. A header with a
			// single signature may be used as a key to detect duplicates, and an attacker
			// must not be able to get a new key by adding spaces.
			if f.list != "" {
				item = strings.Trim(item, " \t")
			}
			if f.list == " " {
				item = strings.TrimSuffix(item, ",")
			}
			if err := f.item(item, &set); err != nil {
				return signatureSet{}, err
			}
		}
	}
	return set, nil
}

func (f *format) item(item string, set *signatureSet) error {
	for _, p := range f.items {
		m, ok := p.match(item, f.size)
		if !ok {
			continue
		}
		if m.names != "" {
			if set.names != "" {
				return errTwoLists
			}
			set.names = m.names
		}
		if m.hasTime {
			// Each signature may include the timestamp, but the timestamps must be equal.
			repeatsTime := m.signature != nil && m.time == set.time
			if set.hasTime && !repeatsTime {
				return errTwoTimes
			}
			set.time = m.time
			set.hasTime = true
		}
		if m.signature != nil {
			set.signatures = append(set.signatures, m.signature)
			set.texts = append(set.texts, m.text)
		}
		return nil
	}
	return nil
}

// itemParts contains the placeholder values of one list item.
type itemParts struct {
	signature         []byte
	text, time, names string
	hasTime           bool
}

// match parses item and reports whether it matches p.
func (p pattern) match(item string, size int) (itemParts, bool) {
	var g itemParts
	for i, tok := range p {
		if tok.kind == "" {
			rest, ok := strings.CutPrefix(item, tok.literal)
			if !ok {
				return itemParts{}, false
			}
			item = rest
			continue
		}
		text, rest := item, ""
		if i+1 < len(p) {
			at := strings.Index(item, p[i+1].literal)
			if at < 0 {
				return itemParts{}, false
			}
			text, rest = item[:at], item[at:]
		}
		item = rest
		switch tok.kind {
		case "any":
		case "names":
			g.names = text
		case "time":
			// If the pattern is just {time}, without a label such as "t=", it would match
			// every item of the list, so require digits. The timestamp is fully validated
			// later.
			if len(p) == 1 && !digits(text) {
				return itemParts{}, false
			}
			g.time = text
			g.hasTime = true
		default:
			sig, ok := tok.decode(text)
			wrongSize := size > 0 && len(sig) != size
			if !ok || len(sig) == 0 || wrongSize {
				return itemParts{}, false
			}
			g.signature = sig
			g.text = text
		}
	}
	return g, item == ""
}

// decode decodes a signature. Hex may use either case. Base64 must be canonical, so that a
// signature has only one encoding.
func (t token) decode(text string) (sig []byte, ok bool) {
	var err error
	switch {
	case strings.Contains(text, "\r"), strings.Contains(text, "\n"):
		return nil, false
	case t.kind == "base64":
		sig, err = base64.StdEncoding.Strict().DecodeString(text)
	case t.kind == "base64url":
		sig, err = base64.RawURLEncoding.Strict().DecodeString(strings.TrimRight(text, "="))
	default:
		sig, err = hex.DecodeString(text)
	}
	return sig, err == nil
}

// carriesTime reports whether the format contains {time}.
func (f *format) carriesTime() bool {
	for _, p := range f.items {
		for _, tok := range p {
			if tok.kind == "time" {
				return true
			}
		}
	}
	return false
}

// digits reports whether s consists of one or more decimal digits.
func digits(s string) bool {
	if s == "" {
		return false
	}
	for i := range len(s) {
		if s[i] < '0' || s[i] > '9' {
			return false
		}
	}
	return true
}
