package config

import (
	"regexp"
	"strings"
	"testing"
)

// FuzzSuccessBody compares a pattern with the equivalent regular expression.
func FuzzSuccessBody(f *testing.F) {
	f.Add("OK*", " ok", "ay")
	f.Add("* OK", "is ok", " no more")
	f.Add("a*ab**b", "aab", "b")
	f.Fuzz(func(t *testing.T, pattern, start, rest string) {
		expression, err := regexp.Compile("^" + strings.ReplaceAll(regexp.QuoteMeta(normalizeBody(pattern)), `\*`, ".*") + "$")
		if err != nil {
			return // too large
		}
		start = strings.ToValidUTF8(start, "")
		r := &Route{SuccessBodies: []SuccessBody{NewSuccessBody(200, 200, pattern)}}
		want := expression.MatchString(normalizeBody(start + rest))
		if got := r.BodySucceeds(200, []byte(start+rest), true); got != want {
			t.Errorf("%q matches %q: %t, want %t", pattern, start+rest, got, want)
		}
		if !want && r.BodySucceeds(200, []byte(start), false) {
			t.Errorf("%q matches the beginning %q, but not the whole body", pattern, start)
		}
	})
}
