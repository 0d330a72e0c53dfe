package routing

import (
	"net/http"
	"path"
	"strings"
)

// Canonical returns the path that a raw request target stands for by what every
// web server does to it: a scheme and a host are dropped, a query and a fragment
// are dropped (nginx and Symfony both cut at a raw '#'), one layer of
// percent-encoding is decoded, what follows a NUL is dropped, slashes are merged,
// dots resolved, and trailing slashes dropped.
func Canonical(target string) string {
	p, _ := cutTarget(target)
	return cleanOnce(p)
}

func cleanOnce(p string) string {
	p, _, _ = strings.Cut(unescapeOnce(p), "\x00")
	// Clean never climbs above the root, and merges and trims slashes too.
	return path.Clean("/" + p)
}

// cutTarget returns the part of a target that is a path, still encoded, and
// what follows its first question mark. A target without a slash in front is taken
// as an absolute one if it has a scheme, as PHP does it.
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
		query = target[i+1:] // also behind a fragment: some cut there, some don't
	}
	if j >= 0 && (i < 0 || j < i) {
		i = j
	}
	if i >= 0 {
		target = target[:i]
	}
	return target, query
}

// plain returns a path without its trailing slashes, if that is all there is to
// change in it in any reading. Most paths are such, so this is what a request that
// is no delivery pays.
func plain(p string) (string, bool) {
	if !strings.HasPrefix(p, "/") {
		return "", false
	}
	for len(p) > 1 && p[len(p)-1] == '/' {
		p = p[:len(p)-1]
	}
	for i := range len(p) {
		switch c := p[i]; {
		case !asIs[c]:
			return "", false
		case c == '/' && i+1 < len(p) && (p[i+1] == '/' || p[i+1] == '.'):
			return "", false
		case c == '.' && (i+1 == len(p) || p[i+1] == '/'):
			return "", false
		}
	}
	return p, true
}

// asIs are the bytes that mean themselves to everybody.
var asIs = func() (ok [256]bool) {
	for c := range ok {
		ok[c] = c > ' ' && c < 0x7f && !strings.ContainsRune(`%;\+?#`, rune(c))
	}
	return ok
}()

// unescapeOnce decodes percent-encoding as PHP's rawurldecode does: what is not
// an escape stays as it is.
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

// ValidTarget reports whether a target has one of the forms that a server is asked
// with (RFC 9112, section 3.2): origin, absolute, asterisk. Others, CONNECT's
// among them, could mean something to an app that they don't mean here.
func ValidTarget(method, target string) bool {
	if method == http.MethodConnect {
		return false
	}
	return strings.HasPrefix(target, "/") || target == "*" && method == http.MethodOptions ||
		foldPrefix(target, "http://") || foldPrefix(target, "https://")
}

func foldPrefix(s, prefix string) bool {
	return len(s) >= len(prefix) && strings.EqualFold(s[:len(prefix)], prefix)
}
