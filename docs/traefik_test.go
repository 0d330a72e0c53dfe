package docs_test

import (
	"regexp"
	"strings"
	"testing"
)

// Traefik matches a path in which %2F is still encoded, but Django and Laravel decode it before they
// choose a handler.
func TestTraefikRulesMatchEncodedSlashes(t *testing.T) {
	rules := regexp.MustCompile("PathRegexp\\(`(.+?)`\\)").FindAllStringSubmatch(readFile(t, "guides/compose.md"), -1)
	if len(rules) == 0 {
		t.Fatal("the guide has no rule for Traefik")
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
