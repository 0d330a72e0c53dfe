package nginxconf

import "testing"

const tricky = `# server {
server{listen 80; # }
  location ~ "^/a{2};#" { return 200 'it\'s }'; }
  set $x ${host}a#b;
  if ($a = "b") {}
}`

func TestParse(t *testing.T) {
	b, err := Parse("site", tricky)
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
	if err != nil || b.Format("") != want || b[0].Block.Named("set")[0].Where() != "site:4" {
		t.Errorf("%v\n%s", err, b.Format(""))
	}
	for _, wrong := range []string{"a {", "}", "a", `a "b;`, ";"} {
		if _, err := Parse("site", wrong); err == nil {
			t.Errorf("%q is taken", wrong)
		}
	}
}

// What was written reads the same, and a block opens where it is said to.
func FuzzParse(f *testing.F) {
	f.Add(tricky)
	f.Fuzz(func(t *testing.T, text string) {
		b, err := Parse("", text)
		if err != nil {
			return
		}
		for _, d := range b.All() {
			if d.Open > 0 && text[d.Open-1] != '{' {
				t.Errorf("%s opens at %d", d.Name, d.Open)
			}
		}
		if again, err := Parse("", b.Format("")); err != nil || again.Format("") != b.Format("") {
			t.Errorf("%q reads as %q: %v", b.Format(""), again.Format(""), err)
		}
	})
}
