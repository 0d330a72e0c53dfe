package delivery

import (
	"bytes"
	"net/http"
	"strings"
)

// AnyItem represents the empty index in a[], for which PHP picks the next number.
const AnyItem = "[]"

// MaxNesting is PHP's default max_input_nesting_level, the limit on the bracketed indexes in
// a field name such as a[b][c]. If a name exceeds it, PHP discards the whole variable a,
// including values from earlier fields.
const MaxNesting = 64

// TooDeep reports whether a name returned by [PHPName] has more than [MaxNesting] indexes.
func TooDeep(name []string) bool { return len(name) > MaxNesting+1 }

// PHPName returns the keys under which PHP stores a decoded field name. For example, a.b[c][]
// becomes a_b, c and [AnyItem]. It returns nil for a name that PHP ignores, and stops as soon as
// the result is [TooDeep].
func PHPName(s string) []string {
	s, _, _ = strings.Cut(strings.TrimLeft(s, " "), "\x00")
	variable, _, _ := strings.Cut(s, "[")
	if variable == "" {
		return nil
	}
	brackets := s[len(variable):]
	if !strings.Contains(brackets, "]") {
		return []string{fold.Replace(s)}
	}
	keys := []string{fold.Replace(variable)}
	for group := range strings.SplitAfterSeq(brackets, "]") {
		if !strings.HasPrefix(group, "[") {
			break
		}
		// PHP counts a level before it looks for the closing bracket.
		if len(keys) > MaxNesting {
			return append(keys, AnyItem)
		}
		if !strings.HasSuffix(group, "]") {
			break
		}
		switch index := group[1 : len(group)-1]; index {
		case "", " ", "\t", "\n", "\v", "\f", "\r":
			keys = append(keys, AnyItem)
		default:
			keys = append(keys, index)
		}
	}
	return keys
}

var fold = strings.NewReplacer(" ", "_", ".", "_", "[", "_")

// NamesOverlap reports whether two results of [PHPName] can refer to the same value, or to an
// array and something inside it. For example, a[b] overlaps a and a[b][c], but not a[c].
func NamesOverlap(a, b []string) bool {
	for i := range min(len(a), len(b)) {
		if a[i] != b[i] && !(a[i] == AnyItem && isDigits(b[i])) && !(b[i] == AnyItem && isDigits(a[i])) {
			return false
		}
	}
	return len(a) > 0 && len(b) > 0
}

// PHPMediaType returns the media type of a Content-Type value as PHP reads it: in lower case,
// and ignoring all parameters.
func PHPMediaType(contentType string) string {
	if end := strings.IndexAny(contentType, ";, "); end >= 0 {
		contentType = contentType[:end]
	}
	return strings.ToLower(contentType)
}

// MayBeJSON reports whether an app might treat a form body as JSON, and so not see the
// form's fields. That can happen if the body starts like JSON, or if the Content-Type
// contains "/json" or "+json" anywhere, which is how Laravel detects JSON.
func MayBeJSON(h http.Header, body []byte) bool {
	kind := strings.Join(HeaderLines(h, "Content-Type"), ",")
	body = bytes.TrimLeft(body, "\ufeff \t\r\n")
	startsLikeJSON := len(body) > 0 && strings.IndexByte(`{["`, body[0]) >= 0
	return strings.Contains(kind, "/json") || strings.Contains(kind, "+json") || startsLikeJSON
}

func isDigits(s string) bool { return strings.Trim(s, "0123456789") == "" }

// SameHeader reports whether PHP stores two header names under the same $_SERVER key. For
// example, X-Id and x_id both become HTTP_X_ID.
func SameHeader(a, b string) bool {
	if len(a) != len(b) {
		return false
	}
	for i := range len(a) {
		if cgiByte(a[i]) != cgiByte(b[i]) {
			return false
		}
	}
	return true
}

// HeaderLines returns the values of the named header and of every other header that becomes
// the same CGI variable. The name must be in canonical form.
func HeaderLines(h map[string][]string, name string) []string {
	lines := h[name]
	for other, more := range h {
		if other != name && SameHeader(other, name) {
			lines = append(lines[:len(lines):len(lines)], more...)
		}
	}
	return lines
}

func cgiByte(c byte) byte {
	switch {
	case 'a' <= c && c <= 'z':
		return c - 'a' + 'A'
	case 'A' <= c && c <= 'Z', '0' <= c && c <= '9':
		return c
	}
	return '_'
}

// OverridesMethod reports whether PHP would read the name as a method override header, such
// as X-HTTP-Method-Override.
func OverridesMethod(name string) bool {
	return SameHeader(name, "X-HTTP-Method-Override") || SameHeader(name, "X-HTTP-Method") || SameHeader(name, "X-Method-Override")
}

// MethodsInHeader returns the values of all method override headers in h.
func MethodsInHeader(h map[string][]string) (methods []string) {
	for name, lines := range h {
		if OverridesMethod(name) {
			methods = append(methods, lines...)
		}
	}
	return methods
}
