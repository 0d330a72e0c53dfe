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
			for _, b := range fixtures {
				if c.skip(b) != "" {
					continue
				}
				tried++
				t.Run(b.Name, func(t *testing.T) { c.test(b, t) })
			}
			if tried < c.minPresets {
				t.Errorf("tested %d presets, want at least %d", tried, c.minPresets)
			}
		})
	}
}

func withoutKey(b *fixture) string {
	switch {
	case len(b.Key) == 0:
		return "reads no key"
	case strings.HasPrefix(b.Each, "form:"):
		return "batches in forms are tested in package keyextract"
	case slices.ContainsFunc(b.Key, func(p keyextract.Selector) bool { return p.Digest != "" && !p.Optional }):
		return "the key is a digest, which is always present"
	}
	return ""
}

func withoutJSON(b *fixture) string {
	if why := withoutKey(b); why != "" {
		return why
	}
	for _, p := range b.Key {
		if p.JSON != "" || slices.ContainsFunc(p.First, func(one keyextract.Selector) bool { return one.JSON != "" }) {
			return ""
		}
	}
	return "the key has no JSON values"
}

func unsigned(b *fixture) string {
	switch {
	case withoutKey(b) != "":
		return withoutKey(b)
	case b.verifier == nil:
		return "deliveries are not signed"
	}
	return ""
}

func noBatch(b *fixture) string {
	switch {
	case b.Each == "":
		return "deliveries are not batches"
	case strings.HasPrefix(b.Each, "xml:"), strings.HasPrefix(b.Each, "form:"):
		return "XML and form batches are tested in package keyextract"
	}
	return ""
}

func noForm(b *fixture) string {
	if why := withoutKey(b); why != "" {
		return why
	}
	if !strings.Contains(b.Sample.Header["Content-Type"], "urlencoded") {
		return "the sample is not a form"
	}
	return ""
}

func notWhole(b *fixture) string {
	if b.verifier == nil || !signsWholeBody(b.Verify) {
		return "the body isn't signed as a whole"
	}
	return ""
}

func noSignatureHeader(b *fixture) string {
	s := b.scheme()
	switch {
	case b.verifier == nil || b.secret == "" || b.secret == "api-secret":
		return "the route's secret is not used for signing"
	case len(s.Header) == 0 || s.JWT != "" || s.Token || s.Basic:
		return "the scheme uses a token or a signature in the body"
	case s.ForbiddenHeaders != nil && s.List == "", s.Envelope != nil:
		return "the scheme allows only one signature"
	}
	return ""
}

func noTime(b *fixture) string {
	if b.verifier == nil || b.scheme().Time == nil {
		return "no time is signed"
	}
	return ""
}

// scheme returns the provider's first signature scheme. If that is a list of alternatives,
// it returns the first of them.
func (b *fixture) scheme() verify.Spec {
	if s := b.Verify[0]; len(s.Any) == 0 {
		return s
	}
	return b.Verify[0].Any[0]
}
