package nginxconf

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

const tricky = `# server {
server{listen 80; # }
  location ~ "^/a{2};#" { return 200 'it\'s }'; }
  set $x ${host}a#b;
  if ($a = "b") {}
}`

func TestParse(t *testing.T) {
	ds, err := Parse("site", tricky)
	want := `server {
    listen 80;
    location ~ "^/a{2};#" {
        return 200 'it\'s }';
    }
    set $x ${host}a#b;
    if ($a = "b" ) {
    }
}
`
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, ds.Format("")); diff != "" {
		t.Fatalf("directives (-want +got):\n%s", diff)
	}
	if got := ds[0].Block.Named("set")[0].Where(); got != "site:4" {
		t.Errorf("Where() = %q, want %q", got, "site:4")
	}
	for _, wrong := range []string{"a {", "}", "a", `a "b;`, ";"} {
		if _, err := Parse("site", wrong); err == nil {
			t.Errorf("Parse(%q) succeeded, want an error", wrong)
		}
	}
}

// Formatted output must parse to the same directives, and Open must point just after a
// brace.
func FuzzParse(f *testing.F) {
	f.Add(tricky)
	f.Fuzz(func(t *testing.T, text string) {
		ds, err := Parse("", text)
		if err != nil {
			return
		}
		for _, d := range ds.All() {
			if d.Open > 0 && text[d.Open-1] != '{' {
				t.Errorf("%s: Open = %d, which is not after a brace", d.Name, d.Open)
			}
		}
		if again, err := Parse("", ds.Format("")); err != nil || again.Format("") != ds.Format("") {
			t.Errorf("round trip changed %q to %q (error: %v)", ds.Format(""), again.Format(""), err)
		}
	})
}

func FuzzParseDuration(f *testing.F) {
	f.Add("1h 30m5")
	f.Add("15000w15000w")
	f.Fuzz(func(t *testing.T, text string) {
		if got, _ := ParseDuration(text); got < 0 {
			t.Errorf("ParseDuration(%q) = %v, want at least 0", text, got)
		}
	})
}
