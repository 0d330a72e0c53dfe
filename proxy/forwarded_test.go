package proxy_test

import (
	"net/http"
	"slices"
	"testing"

	"oncegate/lock"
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

// Load balancers and service meshes often connect from an address that trusted_proxies lacks.
func TestAppThatRequiresHTTPSWorksBehindAnUnlistedProxy(t *testing.T) {
	t.Parallel()
	start := func(t *testing.T, mode string) *fixture {
		f := newFixture(t, newApp(t), newMem(), "trusted_proxies: 10.0.0.0/8"+acmeRoute("key: {json: /id}\nmode: "+mode))
		f.app.handle(func(w http.ResponseWriter, r *http.Request) {
			if r.Header.Get("X-Forwarded-Proto") != "https" {
				http.Redirect(w, r, "https://shop.example"+r.RequestURI, http.StatusMovedPermanently)
			}
		})
		return f
	}
	const event = `{"id":"evt_1"}`
	https := []string{"X-Forwarded-Proto", "https"}

	t.Run("page", func(t *testing.T) {
		f := start(t, "enforce")
		f.expect(f.post("/page", "", https...), 200, "")
	})
	t.Run("observe", func(t *testing.T) {
		f := start(t, "observe")
		f.expect(f.acme(event, https...), 200, "observed")
	})
	t.Run("enforce", func(t *testing.T) {
		f := start(t, "enforce")
		f.expect(f.acme(event, https...), 200, "fresh")
	})
	t.Run("inbox", func(t *testing.T) {
		f := start(t, "inbox")
		f.inbox.Start()
		f.expect(f.acme(event, https...), 200, "accepted")
		f.becomes("acme", "evt_1", lock.StateDone)
	})
	t.Run("plain HTTP is still redirected", func(t *testing.T) {
		f := start(t, "enforce")
		f.expect(f.post("/page", "", "X-Forwarded-Proto", "http"), 301, "")
	})
}
