package dashboard

import (
	"html"
	"regexp"
	"strings"
)

// linkOn returns the address of the first link on the page at target whose text starts with label.
func (f *fixture) linkOn(target, label string) string {
	f.Helper()
	found := regexp.MustCompile(`href="([^"]*)">` + label).FindStringSubmatch(f.get(target))
	if found == nil {
		f.Fatalf("%s has no link %q", target, label)
	}
	return html.UnescapeString(found[1])
}

// wantRows checks the number of events that the page at target lists.
func (f *fixture) wantRows(target string, want int) {
	f.Helper()
	if got := strings.Count(f.get(target), `type="checkbox" name="event"`); got != want {
		f.Errorf("%s lists %d events, want %d", target, got, want)
	}
}
