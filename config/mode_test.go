package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestWhenVerified(t *testing.T) {
	const secret = ", secrets: whsec_5d41402abc4b2a76b9719d911017c592"
	for _, c := range []struct{ name, top, route, mode, prefix string }{
		{"payments, by the route", "enforce", "provider: stripe, mode: when-verified" + secret, "when-verified", "a stranger gets in by sending no signature"},
		{"payments, not by the top level", "when-verified", "provider: stripe" + secret, "enforce", "stays enforced"},
		{"others, by the top level", "when-verified", "provider: github" + secret, "when-verified", "a stranger gets in by sending no signature"},
		{"not without a safe key", "when-verified", "provider: peach-links", "observe", "is observed"},
		{"not without a scheme", "enforce", "verify: none, key: {json: /id}, mode: when-verified", "", "this route verifies nothing"},
	} {
		t.Run("P11 "+c.name, func(t *testing.T) {
			loaded, err := Load(writeConfig(t, "upstream: http://127.0.0.1:1\nstate_dir: /tmp\nmode: "+c.top+"\nroutes:\n  a: {path: /a, "+c.route+"}\n"))
			mode, prefix := "", fmt.Sprint(err)
			if err == nil {
				mode, prefix = loaded.Routes[0].ModeName(), fmt.Sprint(loaded.Warnings)
			}
			if mode != c.mode || !strings.Contains(prefix, c.prefix) {
				t.Errorf("mode %q: %s", mode, prefix)
			}
		})
	}
}
