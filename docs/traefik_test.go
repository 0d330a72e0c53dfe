package docs_test

import (
	"regexp"
	"strings"
	"testing"
)

// Traefik matches a path in which %2F is still encoded, but Django and Laravel decode it before they
// choose a handler.
func TestTraefikRulesMatchEncodedSlashes(t *testing.T) {
	text := readFile(t, "guides/compose.md") + readFile(t, "../deploy/compose/traefik.yaml")
	rules := regexp.MustCompile("PathRegexp\\(`(.+?)`\\)").FindAllStringSubmatch(text, -1)
	if len(rules) != 3 {
		t.Fatalf("found %d rules for Traefik, want two in labels and one in a file", len(rules))
	}
	for _, rule := range rules {
		pattern := regexp.MustCompile(strings.ReplaceAll(rule[1], "$$", "$")) // Compose's escape
		for _, path := range []string{"/stripe/webhook", "/stripe%2Fwebhook", "/stripe%2fwebhook", "/%2Fstripe/webhook"} {
			if !pattern.MatchString(path) {
				t.Errorf("%s does not match %s, so that URL bypasses oncegate", pattern, path)
			}
		}
	}
}
