package keyextract

import (
	"net/http"
	"strings"

	"oncegate/delivery/phpvars"
)

// readCookie returns the cookies that PHP takes for this name, or with a trailing * for
// any that begins so. Browsers do send a name twice, for a host and for its domain, and
// frameworks disagree on which one counts: so then the value is all of them, with their
// names. It is empty where none has a value.
func readCookie(h http.Header, name string) string {
	name, wild := strings.CutSuffix(name, "*")
	want := cookieVariable(name)
	var pairs []string
	last := ""
	for _, line := range h["Cookie"] {
		for pair := range strings.SplitSeq(line, ";") {
			pair = strings.TrimLeft(pair, " \t")
			have, value, _ := strings.Cut(pair, "=")
			have = cookieVariable(have)
			if have != want && !(wild && strings.HasPrefix(have, want)) {
				continue
			}
			pairs = append(pairs, pair)
			if strings.Trim(value, "\" \t") != "" {
				last = value
			}
		}
	}
	if len(pairs) == 1 || last == "" {
		return last
	}
	return strings.Join(pairs, ";")
}

// cookieVariable returns the entry of $_COOKIE that a cookie sets.
func cookieVariable(name string) string {
	if variable := phpvars.Name(urlDecode(name)); variable != nil {
		return variable[0]
	}
	return ""
}
