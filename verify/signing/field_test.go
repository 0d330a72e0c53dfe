package signing

import (
	"encoding/json/jsontext"
	"testing"
)

func FuzzSetJSON(f *testing.F) {
	for _, doc := range []string{` { } `, `null`, `[1]`, `{"a": [{"b": 1}, {"c": 1.50 }, [], null]}`} {
		f.Add([]byte(doc))
	}
	f.Fuzz(func(t *testing.T, doc []byte) {
		if !jsontext.Value(doc).IsValid() {
			return
		}
		if got := setJSON(doc, []string{"a", "*", "b"}, markSignature); !jsontext.Value(got).IsValid() {
			t.Errorf("got %s, want valid JSON", got)
		}
	})
}
