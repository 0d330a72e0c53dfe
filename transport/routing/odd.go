package routing

import (
	"path"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// readings returns what a path that is not plain may stand for: what every server
// makes of it first.
func readings(p string) []string {
	all := []string{cleanOnce(p)}
	decoded := unescapeAll(p)
	if c, _, _ := strings.Cut(decoded, "\x00"); c != "" {
		all = append(all, path.Clean("/"+c))
	}
	all = append(all, neat(decoded))
	// What parses the target as a URL, as PHP's parse_url and WHATWG's do, takes
	// what follows two slashes for a host.
	slashed := strings.ReplaceAll(decoded, `\`, "/")
	if rest := strings.TrimLeft(slashed, "/"); len(slashed)-len(rest) > 1 {
		if i := strings.IndexByte(rest, '/'); i > 0 {
			all = append(all, path.Clean(rest[i:]), neat(rest[i:]))
		}
	}
	if cut := strings.IndexAny(decoded, "?#"); cut >= 0 {
		all = append(all, neat(decoded[:cut])) // decoded before it was parsed
	}
	if p, ok := unresolved(decoded); ok {
		all = append(all, p)
	}
	return all
}

// unresolved returns a path with two dots as a framework's router reads it, to which they
// are a name like any other: /hooks/.. fits Laravel's hooks/{tenant}.
func unresolved(p string) (string, bool) {
	if !strings.Contains(p, "..") {
		return "", false
	}
	return neat(strings.ReplaceAll(p, "..", "__")), true
}

// maxLayers bounds the layers of percent-encoding that are taken off: a server in
// front, WordPress and an app's own decoding are three.
const maxLayers = 6

// unescapeAll decodes percent-encoding until there is none, %uXXXX (IIS) too.
func unescapeAll(s string) string {
	for range maxLayers {
		next := unescapeOnce(unescapeU(s))
		if next == s {
			break
		}
		s = next
	}
	return s
}

func unescapeU(s string) string {
	if !strings.Contains(s, "%u") && !strings.Contains(s, "%U") {
		return s
	}
	b := make([]byte, 0, len(s))
	for i := 0; i < len(s); i++ {
		if r, ok := codeUnit(s[i:]); ok {
			b = utf8.AppendRune(b, r)
			i += len("%uXXXX") - 1
			continue
		}
		b = append(b, s[i])
	}
	return string(b)
}

func codeUnit(s string) (r rune, ok bool) {
	if len(s) < len("%uXXXX") || s[0] != '%' || s[1]|0x20 != 'u' {
		return 0, false
	}
	for i := 2; i < 6; i++ {
		digit, ok := unhex(s[i])
		if !ok {
			return 0, false
		}
		r = r<<4 | rune(digit)
	}
	return r, true
}

// neat brings a decoded path to what is left of it when everything is taken away
// that some server or framework takes away: backslashes are slashes (IIS, WHATWG),
// what follows a semicolon belongs to its segment's parameters (Java's servlets),
// blanks, control characters and dots at a segment's edges are none (PHP's trim, a
// regular expression's $, Windows), and letters are what they look like to who
// folds them.
func neat(p string) string {
	p, _, _ = strings.Cut(p, "\x00")
	p = strings.ReplaceAll(lookalike(p), `\`, "/")
	segments := strings.Split(p, "/")
	for i, s := range segments {
		s, _, _ = strings.Cut(s, ";")
		s, _, _ = strings.Cut(s, "::$") // NTFS streams
		s = strings.TrimFunc(s, isEdge)
		if s != "." && s != ".." {
			s = strings.TrimRightFunc(s, func(r rune) bool { return r == '.' || isEdge(r) })
		}
		segments[i] = s
	}
	return path.Clean("/" + strings.Join(segments, "/"))
}

func isEdge(r rune) bool {
	return r <= ' ' || r == '+' || r == 0x7f || unicode.IsSpace(r) || unicode.IsControl(r) || r == utf8.RuneError
}

// lookalike makes ASCII of what is longer than it need be (overlong UTF-8), of
// compatibility forms such as fullwidth letters and slashes, and of letters with
// marks; invisible characters are dropped.
func lookalike(s string) string {
	if isASCII(s) {
		return s
	}
	s = norm.NFKD.String(shortest(s))
	return strings.Map(func(r rune) rune {
		switch {
		case unicode.Is(unicode.Mn, r), unicode.Is(unicode.Cf, r):
			return -1
		case r == '\u2044', r == '\u2215', r == '\u29f8': // slashes with no compatibility form
			return '/'
		case r == '\u2216', r == '\u29f5':
			return '\\'
		}
		return r
	}, s)
}

func isASCII(s string) bool {
	for i := range len(s) {
		if s[i] >= utf8.RuneSelf {
			return false
		}
	}
	return true
}

// shortest writes overlong UTF-8 as it should have been written.
func shortest(s string) string {
	b := make([]byte, 0, len(s))
	for i := 0; i < len(s); {
		if r, size := utf8.DecodeRuneInString(s[i:]); r != utf8.RuneError || size > 1 {
			b = append(b, s[i:i+size]...)
			i += size
			continue
		}
		r, size := overlong(s[i:])
		if size == 0 {
			b = append(b, s[i])
			i++
			continue
		}
		b = utf8.AppendRune(b, r)
		i += size
	}
	return string(b)
}

// overlong decodes a sequence of two to four bytes for what is below 0x800.
func overlong(s string) (r rune, size int) {
	switch c := s[0]; {
	case c == 0xc0 || c == 0xc1:
		r, size = rune(c&0x1f), 2
	case c == 0xe0:
		size = 3
	case c == 0xf0:
		size = 4
	default:
		return 0, 0
	}
	if len(s) < size {
		return 0, 0
	}
	for i := 1; i < size; i++ {
		if s[i]&0xc0 != 0x80 {
			return 0, 0
		}
		r = r<<6 | rune(s[i]&0x3f)
	}
	return r, size
}
