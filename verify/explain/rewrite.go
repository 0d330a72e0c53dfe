package explain

import (
	"bytes"
	"encoding/json/jsontext"
	"fmt"
	"net/url"
	"strings"
	"unicode/utf8"
)

// A jsonStyle describes the separators and optional escapes of a JSON encoder.
type jsonStyle struct {
	comma, colon string
	slash        bool // "/" as "\/"
	ascii        bool // escape non-ASCII characters
	html         bool // "<", ">" and "&" as \u003c and so on
}

var (
	javaScript = jsonStyle{comma: ",", colon: ":"}
	php        = jsonStyle{comma: ",", colon: ":", slash: true, ascii: true}
	python     = jsonStyle{comma: ", ", colon: ": ", ascii: true}
	golang     = jsonStyle{comma: ",", colon: ":", html: true}
)

// rewrite reformats text in style s, preserving member order and number literals. It returns
// invalid JSON unchanged.
func (s jsonStyle) rewrite(text []byte) []byte {
	if !jsontext.Value(text).IsValid(jsontext.AllowDuplicateNames(true)) {
		return text
	}
	out := make([]byte, 0, len(text))
	for i := 0; i < len(text); i++ {
		switch c := text[i]; c {
		case ' ', '\t', '\r', '\n':
		case ',':
			out = append(out, s.comma...)
		case ':':
			out = append(out, s.colon...)
		case '"':
			end := endOfString(text, i)
			plain, err := jsontext.AppendUnquote(nil, text[i:end])
			if err != nil {
				return text
			}
			out, i = s.quote(out, plain), end-1
		default:
			out = append(out, c)
		}
	}
	return out
}

// endOfString returns the index after the string that begins at start. text must be valid
// JSON.
func endOfString(text []byte, start int) int {
	for i := start + 1; ; i++ {
		switch text[i] {
		case '\\':
			i++
		case '"':
			return i + 1
		}
	}
}

// shortEscapes lists JSON's two-character escapes.
var shortEscapes = map[rune]string{'"': `\"`, '\\': `\\`, '\b': `\b`, '\f': `\f`, '\n': `\n`, '\r': `\r`, '\t': `\t`}

func (s jsonStyle) quote(out, plain []byte) []byte {
	out = append(out, '"')
	for _, r := range string(plain) {
		switch short, ok := shortEscapes[r]; {
		case ok:
			out = append(out, short...)
		case r == '/' && s.slash:
			out = append(out, `\/`...)
		case r < ' ', r > '~' && s.ascii && r <= 0xffff, strings.ContainsRune("<>&", r) && s.html:
			out = fmt.Appendf(out, `\u%04x`, r)
		case r > 0xffff && s.ascii:
			r -= 0x10000
			out = fmt.Appendf(out, `\u%04x\u%04x`, 0xd800+r>>10, 0xdc00+r&0x3ff)
		default:
			out = utf8.AppendRune(out, r)
		}
	}
	return append(out, '"')
}

// rewriteForm re-encodes a URL-encoded form. The parameter space is the encoding to use for
// a space character: "+" or "%20". Other bodies are returned unchanged.
func rewriteForm(body []byte, space string) []byte {
	if !bytes.Contains(body, []byte("=")) {
		return body
	}
	var pairs []string
	for pair := range strings.SplitSeq(string(body), "&") {
		name, value, _ := strings.Cut(pair, "=")
		n, badName := url.QueryUnescape(name)
		v, badValue := url.QueryUnescape(value)
		switch {
		case badName != nil || badValue != nil:
			return body
		case pair != "":
			pairs = append(pairs, strings.ReplaceAll(url.QueryEscape(n)+"="+url.QueryEscape(v), "+", space))
		}
	}
	return []byte(strings.Join(pairs, "&"))
}

// asLatin1 converts body from UTF-8 to ISO 8859-1, or returns it unchanged if that is
// impossible.
func asLatin1(body []byte) []byte {
	out := make([]byte, 0, len(body))
	for _, r := range string(body) {
		if r > 0xff { // also for broken UTF-8, which reads as U+FFFD
			return body
		}
		out = append(out, byte(r))
	}
	return out
}

// asUTF8 converts body from ISO 8859-1 to UTF-8.
func asUTF8(body []byte) []byte {
	out := make([]byte, 0, len(body))
	for _, b := range body {
		out = utf8.AppendRune(out, rune(b))
	}
	return out
}
