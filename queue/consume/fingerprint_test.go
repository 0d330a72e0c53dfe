package consume

import (
	"slices"
	"testing"
)

func TestFingerprint(t *testing.T) {
	body, user := Header{"body", "{}"}, Header{"user", "1"}
	fingerprint := Fingerprint("payments/1", []Header{body, user, {"Traceparent", "first"}})
	for name, c := range map[string]struct {
		id    string
		parts []Header
		same  bool
	}{
		"in another order":             {"payments/1", []Header{user, body}, true},
		"in another trace":             {"payments/1", []Header{body, user, {"Traceparent", "second"}}, true},
		"with an added header":         {"payments/1", []Header{{"replayed-by", "alice"}, body, user}, true},
		"in another queue":             {"refunds/1", []Header{body, user}, false},
		"with a changed value":         {"payments/1", []Header{body, {"user", "2"}}, false},
		"with a shifted name boundary": {"payments/1", []Header{body, {"use", "r1"}}, false},
		"without a part":               {"payments/1", []Header{body}, false},
	} {
		if HasFingerprint(fingerprint, c.id, c.parts) != c.same {
			t.Errorf("%s: want %t", name, c.same)
		}
	}
	if HasFingerprint("", "payments/1", nil) {
		t.Error("an empty fingerprint matched")
	}
	if HasFingerprint(Fingerprint("bags/1", []Header{{"baggage_id", "1"}}), "bags/1", []Header{{"baggage_id", "2"}}) {
		t.Error("baggage_id was ignored as if it were a tracing header")
	}
	many := slices.Repeat([]Header{user}, 1000)
	fingerprint = Fingerprint("payments/1", many)
	if len(fingerprint) > 2<<10 || !HasFingerprint(fingerprint, "payments/1", many) {
		t.Errorf("the fingerprint of many parts is too long or does not match: %s", fingerprint)
	}
}
