package routing

import (
	"net/http"
	"path"
	"strings"
)

// Canonical normalizes a raw request target as web servers do, and returns its path. It
// removes the scheme, host, query and fragment, decodes percent-encoding once, and truncates
// at a NUL. It then merges slashes, resolves dot segments and removes trailing slashes.
func Canonical(target string) string {
	p, _ := cutTarget(target)
	return cleanOnce(p)
}

func cleanOnce(p string) string {
	p, _, _ = strings.Cut(unescapeOnce(p), "\x00")
	// Clean never climbs above the root, and merges and trims slashes too.
	return path.Clean("/" + p)
}

// cutTarget splits a target into its path and query, without decoding them. Like PHP, it
// treats any target with a scheme as absolute.
func cutTarget(target string) (p, query string) {
	if !strings.HasPrefix(target, "/") {
		if scheme, rest, ok := strings.Cut(target, ":"); ok && !strings.ContainsAny(scheme, "/?#") {
			target = rest
			if after, ok := strings.CutPrefix(rest, "//"); ok {
				target = ""
				if i := strings.IndexAny(after, "/?#"); i >= 0 {
					target = after[i:]
				}
			}
		}
	}
	i := strings.IndexByte(target, '?')
	j := strings.IndexByte(target, '#')
	if i >= 0 {
		query = target[i+1:] // even after a '#', which some servers do not treat specially
	}
	queryFirst := i >= 0 && i < j
	if j >= 0 && !queryFirst {
		i = j
	}
	if i >= 0 {
		target = target[:i]
	}
	return target, query
}

// plain reports whether p needs no normalization except removing trailing slashes, and
// returns it without them. This is the fast path for most requests.
func plain(p string) (string, bool) {
	if !strings.HasPrefix(p, "/") {
		return "", false
	}
	for len(p) > 1 && p[len(p)-1] == '/' {
		p = p[:len(p)-1]
	}
	for i := range len(p) {
		switch c := p[i]; {
		case !literalBytes[c]:
			return "", false
		case c == '/' && strings.HasPrefix(p[i+1:], "/"), c == '/' && strings.HasPrefix(p[i+1:], "."):
			return "", false
		case c == '.' && i+1 == len(p), c == '.' && p[i+1] == '/':
			return "", false
		}
	}
	return p, true
}

// literalBytes are the bytes that no known server rewrites in a path.
var literalBytes = func() (ok [256]bool) {
	for c := range ok {
		ok[c] = c > ' ' && c < 0x7f && !strings.ContainsRune(`%;\+?#`, rune(c))
	}
	return ok
}()

// unescapeOnce decodes percent-encoding like PHP's rawurldecode, leaving invalid escapes
// unchanged.
func unescapeOnce(s string) string {
	if !strings.Contains(s, "%") {
		return s
	}
	b := make([]byte, 0, len(s))
	for i := 0; i < len(s); i++ {
		if s[i] == '%' && i+2 < len(s) {
			hi, ok1 := unhex(s[i+1])
			lo, ok2 := unhex(s[i+2])
			if ok1 && ok2 {
				b = append(b, hi<<4|lo)
				i += 2
				continue
			}
		}
		b = append(b, s[i])
	}
	return string(b)
}

func unhex(c byte) (byte, bool) {
	switch {
	case '0' <= c && c <= '9':
		return c - '0', true
	case 'a' <= c && c <= 'f':
		return c - 'a' + 10, true
	case 'A' <= c && c <= 'F':
		return c - 'A' + 10, true
	}
	return 0, false
}

// ValidTarget reports whether a target is in origin, absolute or asterisk form (RFC 9112,
// section 3.2). An app might interpret other forms, including that of CONNECT, differently
// from this package.
func ValidTarget(method, target string) bool {
	if method == http.MethodConnect {
		return false
	}
	if target == "*" {
		return method == http.MethodOptions
	}
	return strings.HasPrefix(target, "/") || foldPrefix(target, "http://") || foldPrefix(target, "https://")
}

func foldPrefix(s, prefix string) bool {
	return len(s) >= len(prefix) && strings.EqualFold(s[:len(prefix)], prefix)
}

func foldSuffix(s, suffix string) bool {
	return len(s) >= len(suffix) && strings.EqualFold(s[len(s)-len(suffix):], suffix)
}
