package display_test

import (
	"testing"

	"oncegate/admin/display"
)

func TestSentenceEndsOnce(t *testing.T) {
	for text, want := range map[string]string{
		"refunded": "refunded.", "refunded. ": "refunded.", "why?": "why?", "wait...": "wait...", "wait…": "wait…",
		"返金済み。": "返金済み。", "see (a)": "see (a).",
	} {
		if got := display.Sentence(text); got != want {
			t.Errorf("Sentence(%q) = %q, want %q", text, got, want)
		}
	}
}

func TestVisible(t *testing.T) {
	for _, c := range []struct {
		name        string
		previous, r rune
		want        bool
	}{
		{"a letter", 0, 'é', true},
		{"an ideographic space", 'a', '\u3000', true},
		{"a non-joiner in Persian", 'ی', '\u200c', true},
		{"a joiner in an emoji", '👩', '\u200d', true},
		{"a joiner in a key", '1', '\u200d', false},
		{"a second joiner", '\u200d', '\u200d', false},
		{"a zero-width space", 'é', '\u200b', false},
		{"a change of direction", 'é', '\u202e', false},
		{"an escape", 'é', '\x1b', false},
	} {
		if got := display.Visible(c.previous, c.r); got != c.want {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}
