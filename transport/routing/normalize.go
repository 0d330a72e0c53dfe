package routing

import (
	"path"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// interpretations returns the paths that servers and frameworks may normalize p to. The
// canonical path is first.
func interpretations(p string) []string {
	all := []string{cleanOnce(p)}
	decoded := unescapeAll(p)
	if c, _, _ := strings.Cut(decoded, "\x00"); c != "" {
		all = append(all, path.Clean("/"+c))
	}
	all = append(all, normalizeFully(decoded))
	// URL parsers, such as PHP's parse_url, treat the text after two leading slashes as a
	// host.
	slashed := strings.ReplaceAll(decoded, `\`, "/")
	if rest := strings.TrimLeft(slashed, "/"); len(slashed)-len(rest) > 1 {
		if i := strings.IndexByte(rest, '/'); i > 0 {
			all = append(all, path.Clean(rest[i:]), normalizeFully(rest[i:]))
		}
	}
	if cut := strings.IndexAny(decoded, "?#"); cut >= 0 {
		all = append(all, normalizeFully(decoded[:cut])) // for apps that decode before parsing
	}
	if bare := encodedSuffix.ReplaceAllString(p, ""); bare != p {
		all = append(all, normalizeFully(unescapeAll(bare)))
	}
	if p, ok := unresolved(decoded); ok {
		all = append(all, p)
	}
	return all
}

// encodedSuffix matches a segment parameter or a final extension that contains an escape, as in
// /hook.a%2Fb. Spring and Rails remove these before they decode a path, so an encoded slash or dot
// does not end them.
var encodedSuffix = regexp.MustCompile(`;[^/]*%[^/]*|\.[^/.]*%[^/.]*/*$`)

// unresolved returns p as seen by a router that treats ".." as an ordinary segment. For
// example, /hooks/.. matches Laravel's hooks/{tenant}. It returns false if p has no "..".
func unresolved(p string) (string, bool) {
	if !strings.Contains(p, "..") {
		return "", false
	}
	return normalizeFully(strings.ReplaceAll(p, "..", "__")), true
}

// maxLayers is the maximum number of times that a path is decoded. A web server, WordPress
// and a plugin together may decode it three times.
const maxLayers = 6

// unescapeAll repeatedly decodes percent-encoding, including IIS's %uXXXX form.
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

// normalizeFully applies every known normalization to a decoded path:
//
//   - Backslashes become slashes (IIS, WHATWG URL parsers).
//   - Segment parameters after a semicolon are removed (Java servlets).
//   - Spaces and control characters around a segment, and dots after it, are removed (PHP's
//     trim, Windows).
//   - Unicode lookalikes become ASCII.
func normalizeFully(p string) string {
	p, _, _ = strings.Cut(p, "\x00")
	p = strings.ReplaceAll(foldUnicode(p), `\`, "/")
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

// foldUnicode converts overlong UTF-8, compatibility forms such as fullwidth letters, and
// accented letters to ASCII. It removes invisible characters.
func foldUnicode(s string) string {
	if isASCII(s) {
		return s
	}
	s = norm.NFKD.String(fixOverlong(s))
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

// fixOverlong replaces overlong UTF-8 sequences with their shortest form.
func fixOverlong(s string) string {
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

// overlong decodes an overlong UTF-8 sequence at the start of s. size is 0 if there is none.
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
