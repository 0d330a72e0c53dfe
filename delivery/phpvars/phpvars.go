// Package phpvars says which names are one and the same to PHP: fields of a
// query or form that become the same variable, headers that become the same
// entry of $_SERVER. What is read under one name here must not be something else
// to the app.
package phpvars

import (
	"bytes"
	"net/http"
	"strings"
)

// AnyItem is the index of a[], which PHP chooses.
const AnyItem = "[]"

// MaxNesting is PHP's max_input_nesting_level: of a name with more indexes PHP drops
// the field, and all that the variable held before.
const MaxNesting = 64

// TooDeep reports whether a name, as Name returns it, has more indexes than that.
func TooDeep(name []string) bool { return len(name) > MaxNesting+1 }

// Name returns a field's name as PHP understands it: the variable, then the
// indexes into it, so that a.b[c] is {"a_b", "c"}; nil where PHP drops the
// field. Of one that is TooDeep it returns the beginning. It mirrors
// php_register_variable_ex in PHP's main/php_variables.c.
func Name(s string) []string {
	s = strings.TrimLeft(s, " ")
	s, _, _ = strings.Cut(s, "\x00")
	base, rest, nested := strings.Cut(s, "[")
	if base == "" {
		return nil
	}
	name := []string{fold.Replace(base)}
	for nested && !TooDeep(name) {
		at := rest
		if at != "" && strings.IndexByte(" \t\n\v\f\r", at[0]) >= 0 {
			at = at[1:]
		}
		if strings.HasPrefix(at, "]") {
			name, rest = append(name, AnyItem), at[1:]
		} else {
			index, after, closed := strings.Cut(rest, "]")
			if !closed {
				if len(name) == 1 {
					return []string{fold.Replace(s)}
				}
				return name
			}
			name, rest = append(name, index), after
		}
		rest, nested = strings.CutPrefix(rest, "[")
	}
	return name
}

var fold = strings.NewReplacer(" ", "_", ".", "_", "[", "_")

// Overlap reports whether setting one of two names can set the other, or a part
// of it, or something that it is a part of.
func Overlap(a, b []string) bool {
	for i := range min(len(a), len(b)) {
		if a[i] != b[i] && !(a[i] == AnyItem && isDigits(b[i])) && !(b[i] == AnyItem && isDigits(a[i])) {
			return false
		}
	}
	return len(a) > 0 && len(b) > 0
}

// MediaType returns what PHP takes for the type in a Content-Type, in lower case:
// it looks no further, whatever parameters follow.
func MediaType(contentType string) string {
	if end := strings.IndexAny(contentType, ";, "); end >= 0 {
		contentType = contentType[:end]
	}
	return strings.ToLower(contentType)
}

// MayBeJSON reports whether an app may read a form as JSON, and so miss its fields: it
// begins as JSON does, be it none to another parser, or Laravel takes its type for
// JSON's, and then reads the query in its place.
func MayBeJSON(h http.Header, body []byte) bool {
	kind := strings.Join(HeaderLines(h, "Content-Type"), ",")
	body = bytes.TrimLeft(body, "\ufeff \t\r\n")
	return strings.Contains(kind, "/json") || strings.Contains(kind, "+json") || len(body) > 0 && strings.IndexByte(`{["`, body[0]) >= 0
}

func isDigits(s string) bool { return strings.Trim(s, "0123456789") == "" }

// SameHeader reports whether two header names become the same CGI variable.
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

// HeaderLines returns the lines of a header, in canonical form, and of all others
// that become the same CGI variable.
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

// OverridesMethod reports whether a header is one by which apps are asked for another method, in
// any spelling that PHP can't tell from it.
func OverridesMethod(name string) bool {
	return SameHeader(name, "X-HTTP-Method-Override") || SameHeader(name, "X-HTTP-Method") || SameHeader(name, "X-Method-Override")
}

// MethodsInHeader returns the lines of such headers.
func MethodsInHeader(h map[string][]string) (methods []string) {
	for name, lines := range h {
		if OverridesMethod(name) {
			methods = append(methods, lines...)
		}
	}
	return methods
}
