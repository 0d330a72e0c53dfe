package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestWhenVerified(t *testing.T) {
	const secret = ", secrets: whsec_5d41402abc4b2a76b9719d911017c592"
	for _, c := range []struct{ name, top, route, mode, message string }{
		{"payment route sets it", "enforce", "provider: stripe, mode: when-verified" + secret, "when-verified", "forwards unsigned requests"},
		{"payment route does not inherit it", "when-verified", "provider: stripe" + secret, "enforce", "stays enforced"},
		{"other routes inherit it", "when-verified", "provider: github" + secret, "when-verified", "forwards unsigned requests"},
		{"observed preset stays observed", "when-verified", "provider: peach-links", "observe", "defaults to mode: observe"},
		{"requires a scheme", "enforce", "verify: none, key: {json: /id}, mode: when-verified", "", "requires a signature scheme"},
	} {
		t.Run(c.name, func(t *testing.T) {
			loaded, err := Load(writeConfig(t, "upstream: http://127.0.0.1:1\nstate_dir: /tmp\nmode: "+c.top+"\nroutes:\n  a: {path: /a, "+c.route+"}\n"))
			mode, message := "", fmt.Sprint(err)
			if err == nil {
				mode, message = loaded.Routes[0].ModeName(), fmt.Sprint(loaded.Warnings)
			}
			if mode != c.mode || !strings.Contains(message, c.message) {
				t.Errorf("got mode %q and %s, want mode %q and %q", mode, message, c.mode, c.message)
			}
		})
	}
}
