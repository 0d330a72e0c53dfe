package sender

import (
	"strings"
	"testing"
)

func TestResultHeaderIsSanitized(t *testing.T) {
	for in, want := range map[string]string{"fresh": "fresh", "": "-", "\x1b[31m": "-", strings.Repeat("a", 33): "-"} {
		if got := sanitizeResult(in); got != want {
			t.Errorf("sanitizeResult(%q) = %q", in, got)
		}
	}
}
