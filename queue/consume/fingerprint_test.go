package consume

import (
	"slices"
	"testing"
)

func TestFingerprint(t *testing.T) {
	body, user := Header{"body", "{}"}, Header{"user", "1"}
	fingerprint := Fingerprint("payments/1", []Header{body, user, {"Traceparent", "first"}})
	for name, c := range map[string]struct {
		place string
		parts []Header
		same  bool
	}{
		"in another order":  {"payments/1", []Header{user, body}, true},
		"in another trace":  {"payments/1", []Header{body, user, {"Traceparent", "second"}}, true},
		"with a tool's own": {"payments/1", []Header{{"replayed-by", "alice"}, body, user}, true},
		"in another queue":  {"refunds/1", []Header{body, user}, false},
		"of another user":   {"payments/1", []Header{body, {"user", "2"}}, false},
		"cut elsewhere":     {"payments/1", []Header{body, {"use", "r1"}}, false},
		"without a part":    {"payments/1", []Header{body}, false},
	} {
		if HasFingerprint(fingerprint, c.place, c.parts) != c.same {
			t.Errorf("%s: want %t", name, c.same)
		}
	}
	if HasFingerprint("", "payments/1", nil) {
		t.Error("a place is believed without a fingerprint")
	}
	if HasFingerprint(Fingerprint("bags/1", []Header{{"baggage_id", "1"}}), "bags/1", []Header{{"baggage_id", "2"}}) {
		t.Error("a name that begins like a tracer's is left out")
	}
	many := slices.Repeat([]Header{user}, 1000)
	fingerprint = Fingerprint("payments/1", many)
	if len(fingerprint) > 2<<10 || !HasFingerprint(fingerprint, "payments/1", many) {
		t.Errorf("of many parts: %s", fingerprint)
	}
}
