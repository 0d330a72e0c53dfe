package proxy_test

import (
	"slices"
	"testing"
)

// X-Forwarded-For is handled the same way for pages, observed routes and enforced routes.
func TestForwardedFor(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, top, sent, want string }{
		{"no trusted proxies", "", "1.2.3.4", "1.2.3.4, 127.0.0.1"},
		{"the peer is trusted", "trusted_proxies: 127.0.0.1\n", "1.2.3.4", "1.2.3.4"},
		{"the peer is not trusted", "trusted_proxies: 10.0.0.0/8\n", "1.2.3.4", "127.0.0.1"},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := newFixture(t, newApp(t), newMem(), c.top+acmeRoute("key: {header: X-Id}")+"  seen: {path: /seen, verify: none, key: {header: X-Id}, mode: observe}\n")
			for _, path := range []string{"/page", "/seen", "/hooks/acme"} {
				f.raw("{}", "POST "+path+" HTTP/1.1", "Host: h", "X-Id: 1", "X-Sig: "+mac(secret, "{}"), "X-Forwarded-For: "+c.sent)
				got := f.app.last(t)
				got.wantTarget(t, path)
				if lines := got.header["X-Forwarded-For"]; !slices.Equal(lines, []string{c.want}) {
					t.Errorf("%s: X-Forwarded-For = %q, want only %q", path, lines, c.want)
				}
			}
		})
	}
}
