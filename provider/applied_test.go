package provider

import (
	"slices"
	"strings"
	"testing"

	"oncegate/keyextract"
	"oncegate/verify"
)

// applied are the failures from the field that are tried on every preset. not
// says why one has nothing to try.
var applied = []struct {
	id   string
	not  func(*rig) string
	test func(*rig, *testing.T)
	// least is on how many presets it has to be tried, so that a reason doesn't come
	// to cover all of them.
	least int
}{
	{"B01 nothing there is no key", withoutKey, (*rig).testNothing, 55},
	{"B03 large numbers", withoutJSON, (*rig).testNumbers, 40},
	{"B04 a value that stands twice", withoutKey, (*rig).testTwice, 55},
	{"B08 another ID beside the signature", unsigned, (*rig).testOtherID, 60},
	{"B10 B11 each part of the key counts", withoutKey, (*rig).testParts, 55},
	{"B13 batches", noBatch, (*rig).testBatch, 8},
	{"B14 forms", noForm, (*rig).testForm, 6},
	{"B17 bytes beside the JSON", notWhole, (*rig).testBytes, 40},
	{"B19 several signatures", noSignatureHeader, (*rig).testSeveral, 40},
	{"B20 a time that is none", noTime, (*rig).testNoTime, 15},
	{"duplicates, retries and resends", withoutKey, (*rig).testAgain, 55},
}

// TestApplied tries each of them on each preset.
func TestApplied(t *testing.T) {
	var rigs []*rig
	for _, p := range all(t) {
		rigs = append(rigs, newRig(t, p))
	}
	for _, c := range applied {
		t.Run(c.id, func(t *testing.T) {
			tried := 0
			for _, b := range rigs {
				if c.not(b) != "" {
					continue
				}
				tried++
				t.Run(b.Name, func(t *testing.T) { c.test(b, t) })
			}
			if tried < c.least {
				t.Errorf("tried on %d presets, want %d at least", tried, c.least)
			}
		})
	}
}

func withoutKey(b *rig) string {
	switch {
	case len(b.Key) == 0:
		return "reads no key"
	case strings.HasPrefix(b.Each, "form:"):
		return "a batch in a form, which package keyextract's scripts take apart"
	case slices.ContainsFunc(b.Key, func(p keyextract.Selector) bool { return p.Digest != "" && !p.Optional }):
		return "its key is a digest, which is never absent and has no parts"
	}
	return ""
}

func withoutJSON(b *rig) string {
	if why := withoutKey(b); why != "" {
		return why
	}
	for _, p := range b.Key {
		if p.JSON != "" || slices.ContainsFunc(p.First, func(one keyextract.Selector) bool { return one.JSON != "" }) {
			return ""
		}
	}
	return "no part of its key is JSON, so none is a number"
}

func unsigned(b *rig) string {
	switch {
	case withoutKey(b) != "":
		return withoutKey(b)
	case b.verifier == nil:
		return "nothing is signed, and it is observed or says who calls"
	}
	return ""
}

func noBatch(b *rig) string {
	switch {
	case b.Each == "":
		return "one event a delivery"
	case strings.HasPrefix(b.Each, "xml:"), strings.HasPrefix(b.Each, "form:"):
		return "XML or a form, which package keyextract's scripts take apart"
	}
	return ""
}

func noForm(b *rig) string {
	if why := withoutKey(b); why != "" {
		return why
	}
	if !strings.Contains(b.Sample.Header["Content-Type"], "urlencoded") {
		return "its sample is no form"
	}
	return ""
}

func notWhole(b *rig) string {
	if b.verifier == nil || !whole(b.Verify) {
		return "the body isn't signed as a whole"
	}
	return ""
}

func noSignatureHeader(b *rig) string {
	s := b.scheme()
	switch {
	case b.verifier == nil || b.secret == "" || b.secret == "api-secret":
		return "no secret of the route's signs"
	case len(s.Header) == 0 || s.JWT != "" || s.Token || s.Basic:
		return "one value says who sends, or the signature stands in the body, once"
	case s.ForbiddenHeaders != nil && s.List == "", s.Envelope != nil:
		return "only one signature can stand there"
	}
	return ""
}

func noTime(b *rig) string {
	if b.verifier == nil || b.scheme().Time == nil {
		return "no time is signed"
	}
	return ""
}

// scheme is the first scheme, or the first of its alternatives.
func (b *rig) scheme() verify.Spec {
	if s := b.Verify[0]; len(s.Any) == 0 {
		return s
	}
	return b.Verify[0].Any[0]
}
