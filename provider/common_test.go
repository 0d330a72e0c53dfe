package provider

import (
	"slices"
	"strings"
	"testing"

	"oncegate/keyextract"
	"oncegate/verify"
)

// commonChecks lists the tests that run for every preset. If a test does not apply to a
// preset, its skip function returns the reason.
var commonChecks = []struct {
	id   string
	skip func(*fixture) string
	test func(*fixture, *testing.T)
	// minPresets is the minimum number of presets for which the test must run. It catches a
	// skip function that excludes too many.
	minPresets int
}{
	{"missing values yield no key", withoutKey, (*fixture).testMissingValues, 55},
	{"large numbers", withoutJSON, (*fixture).testNumbers, 40},
	{"duplicate values yield no key", withoutKey, (*fixture).testTwice, 55},
	{"changed ID with the same signature", unsigned, (*fixture).testOtherID, 60},
	{"each selector affects the key", withoutKey, (*fixture).testEachSelector, 55},
	{"batches", noBatch, (*fixture).testBatch, 8},
	{"forms", noForm, (*fixture).testForm, 6},
	{"extra bytes invalidate the signature", notWhole, (*fixture).testBytes, 40},
	{"several signatures", noSignatureHeader, (*fixture).testMultipleSignatures, 40},
	{"invalid timestamps", noTime, (*fixture).testInvalidTimestamp, 15},
	{"duplicates, retries and resends", withoutKey, (*fixture).testRedelivery, 55},
}

func TestCommonChecks(t *testing.T) {
	var fixtures []*fixture
	for _, p := range all(t) {
		fixtures = append(fixtures, newFixture(t, p))
	}
	for _, c := range commonChecks {
		t.Run(c.id, func(t *testing.T) {
			tried := 0
			for _, f := range fixtures {
				if c.skip(f) != "" {
					continue
				}
				tried++
				t.Run(f.Name, func(t *testing.T) { c.test(f, t) })
			}
			if tried < c.minPresets {
				t.Errorf("tested %d presets, want at least %d", tried, c.minPresets)
			}
		})
	}
}

func withoutKey(f *fixture) string {
	switch {
	case len(f.Key) == 0:
		return "reads no key"
	case strings.HasPrefix(f.Each, "form:"):
		return "batches in forms are tested in package keyextract"
	case slices.ContainsFunc(f.Key, func(s keyextract.Selector) bool { return s.Digest != "" && !s.Optional }):
		return "the key is a digest, which is always present"
	}
	return ""
}

func withoutJSON(f *fixture) string {
	if why := withoutKey(f); why != "" {
		return why
	}
	for _, s := range f.Key {
		if s.JSON != "" || slices.ContainsFunc(s.First, func(one keyextract.Selector) bool { return one.JSON != "" }) {
			return ""
		}
	}
	return "the key has no JSON values"
}

func unsigned(f *fixture) string {
	switch {
	case withoutKey(f) != "":
		return withoutKey(f)
	case f.verifier == nil:
		return "deliveries are not signed"
	}
	return ""
}

func noBatch(f *fixture) string {
	switch {
	case f.Each == "":
		return "deliveries are not batches"
	case strings.HasPrefix(f.Each, "xml:"), strings.HasPrefix(f.Each, "form:"):
		return "XML and form batches are tested in package keyextract"
	}
	return ""
}

func noForm(f *fixture) string {
	if why := withoutKey(f); why != "" {
		return why
	}
	if !strings.Contains(f.Sample.Header["Content-Type"], "urlencoded") {
		return "the sample is not a form"
	}
	return ""
}

func notWhole(f *fixture) string {
	if f.verifier == nil || !signsWholeBody(f.Verify) {
		return "the body isn't signed as a whole"
	}
	return ""
}

func noSignatureHeader(f *fixture) string {
	s := f.scheme()
	switch {
	case f.verifier == nil || f.secret == "" || f.secret == "api-secret":
		return "the route's secret is not used for signing"
	case len(s.Header) == 0 || s.JWT != "" || s.Token || s.Basic:
		return "the scheme uses a token or a signature in the body"
	case s.ForbiddenHeaders != nil && s.List == "", s.Envelope != nil:
		return "the scheme allows only one signature"
	}
	return ""
}

func noTime(f *fixture) string {
	if f.verifier == nil || f.scheme().Time == nil {
		return "no time is signed"
	}
	return ""
}

// scheme returns the provider's first signature scheme. If that is a list of alternatives,
// it returns the first of them.
func (f *fixture) scheme() verify.Spec {
	if s := f.Verify[0]; len(s.Any) == 0 {
		return s
	}
	return f.Verify[0].Any[0]
}
