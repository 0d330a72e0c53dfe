package cli

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"
)

func TestPlainWriter(t *testing.T) {
	for name, c := range map[string][2]string{
		"text":                          {"evt_1\tdone\nélan ✓ 日本\u00a0x", "evt_1\tdone\nélan ✓ 日本\u00a0x"},
		"window title sequence":         {"evt\x1b]0;owned\a", `evt\u001b]0;owned\u0007`},
		"carriage return":               {"held\rdone", `held\u000ddone`},
		"CRLF":                          {"held\r\r\ndone", "held\\u000d\r\ndone"},
		"right-to-left override":        {"evt_\u202etxt.exe", `evt_\u202etxt.exe`},
		"zero-width characters":         {"evt\u200b_1\ufeff", `evt\u200b_1\ufeff`},
		"8-bit control character":       {"\u009b31m", `\u009b31m`},
		"invalid UTF-8":                 {"\x9b31m\xff", `\x9b31m\xff`},
		"surrogate pair":                {"\U000e0041", `\udb40\udc41`},
		"a line separator":              {"a\u2028b", `a\u2028b`},
		"character split across writes": {"✓", "✓"},
	} {
		t.Run(name, func(t *testing.T) {
			for _, step := range []int{1, 2, len(c[0])} {
				var got bytes.Buffer
				w := &plainWriter{w: &got}
				for text := c[0]; text != ""; {
					n := min(step, len(text))
					if k, err := w.Write([]byte(text[:n])); k != n || err != nil {
						t.Fatalf("Write = %d, %v; want %d", k, err, n)
					}
					text = text[n:]
				}
				want := strings.TrimSuffix(c[1], `\xff`) // a trailing partial character may still be buffered
				if s := got.String(); s != c[1] && s != want {
					t.Errorf("unexpected output %q", s)
				}
			}
		})
	}
}

// The output must always be printable, and escaping must not change the meaning of JSON.
func FuzzPlainWriter(f *testing.F) {
	f.Add("evt\x1b[31m\u202e\U000e0041\xff")
	f.Add("held\rdone\r")
	f.Fuzz(func(t *testing.T, s string) {
		var got bytes.Buffer
		if _, err := (&plainWriter{w: &got}).Write([]byte(s + "\n")); err != nil {
			t.Fatal(err)
		}
		// A carriage return is allowed only as part of a line ending.
		for _, r := range strings.ReplaceAll(got.String(), "\r\n", "\n") {
			if r == utf8.RuneError && !strings.ContainsRune(s, utf8.RuneError) || r != '\n' && r != '\t' && !unicode.IsGraphic(r) {
				t.Fatalf("%q becomes %q", s, got.String())
			}
		}
		text, err := json.Marshal(s)
		if err != nil {
			t.Fatal(err)
		}
		got.Reset()
		if _, err := (&plainWriter{w: &got}).Write(text); err != nil {
			t.Fatal(err)
		}
		var before, after string
		if err := json.Unmarshal(text, &before); err != nil {
			t.Fatal(err)
		}
		if err := json.Unmarshal(got.Bytes(), &after); err != nil || after != before {
			t.Fatalf("%q becomes %q: %v", before, after, err)
		}
	})
}
