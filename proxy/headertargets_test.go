package proxy_test

import (
	"strings"
	"testing"
)

func TestNoBypassByHEADOrHeader(t *testing.T) {
	t.Parallel()
	t.Run("HEAD on a route that accepts GET events", func(t *testing.T) {
		f := newFixture(t, newApp(t), newMem(), acmeRoute("key: {query: id}\nmethods: [GET]"))
		req := f.post("/hooks/acme?id=1", "")
		req.Method = "HEAD"
		if resp := f.expect(req, 405, "malformed"); resp.header.Get("Allow") != "GET" {
			t.Errorf("Allow = %q", resp.header["Allow"])
		}
		f.wantHits(0)
	})
	t.Run("a header overrides the target", func(t *testing.T) {
		const off = "  off: {path: /hooks/off, verify: none, mode: off}\n"
		f := newFixture(t, newApp(t), newMem(), acmeRoute("key: {header: X-Id}")+off)
		for _, line := range []string{
			"X-Original-URL: /hooks/acme", "X-Rewrite-URL: /index.php//hooks/acme/?x=y", "x_original_url: http://h/hooks/acme",
			"X-Original-URL: /\r\nX-Original-URL: /hooks/acme",
		} {
			if resp := f.raw("{}", "POST /other HTTP/1.1", "Host: h", "X-Id: 1", line); resp.status != 401 || resp.result != "unverified" {
				t.Errorf("%s: got %d %q %v", line, resp.status, resp.result, resp.err)
			}
		}
		for target, elsewhere := range map[string]string{"/hooks/off": "/hooks/acme", "/hooks/acme": "/hooks/off"} {
			if resp := f.raw("{}", "POST "+target+" HTTP/1.1", "Host: h", "X-Original-URL: "+elsewhere); resp.status != 400 {
				t.Errorf("%s, and %s in a header: got %d %q %v", target, elsewhere, resp.status, resp.result, resp.err)
			}
		}
		f.wantHits(0)
		for _, line := range []string{"X-Original-URL: /hooks/other", "X-Original-URL: /other", "X-Original-URI: /hooks/acme"} {
			if resp := f.raw("{}", "POST /other HTTP/1.1", "Host: h", line); resp.status != 200 || resp.result != "" {
				t.Errorf("%s: got %d %q %v", line, resp.status, resp.result, resp.err)
			}
		}
		f.wantHits(3)
	})
}

// Each target costs a lookup, so hundreds of them would occupy a processor for seconds.
func TestTooManyTargetsInHeadersAreRejected(t *testing.T) {
	t.Parallel()
	f := newFixture(t, newApp(t), newMem(), acmeRoute("key: {header: X-Id}"))
	for lines, want := range map[int]int{3: 200, 4: 400} {
		header := ""
		for i := range lines {
			header += strings.Repeat("\r\nX-Original-URL: /other"+strings.Repeat("s", i), 2)
		}
		if resp := f.raw("{}", "POST /other HTTP/1.1", "Host: h"+header); resp.status != want {
			t.Errorf("%d targets: got status %d, want %d", lines, resp.status, want)
		}
	}
}

// Gunicorn removes the value of the client's SCRIPT_NAME header from the path.
func TestNoBypassByScriptName(t *testing.T) {
	t.Parallel()
	shop := newApp(t)
	f := newFixture(t, newApp(t), newMem(), `
routes:
  hook: {path: /stripe/webhook, `+signedRoute+`}
  tenants: {path_prefix: /hooks/, `+signedRoute+`}
  open: {path_prefix: /open/, verify: none, mode: off}
  watched: {path_prefix: /watched/, mode: observe, upstream: "`+shop.URL+`", `+signedRoute+`}
  paypal: {path: /paypal/ipn, mode: observe, `+signedRoute+`}
  shop: {path: /shop/stripe/webhook, upstream: "`+shop.URL+`", `+signedRoute+`}
`)
	for _, c := range []struct {
		target, lines string
		status        int
	}{
		{"/x/stripe/webhook", "SCRIPT_NAME: /x", 401},
		{"/a/b/stripe/webhook?c", "script_name: b", 401},
		{"/xstripe/webhook", "SCRIPT_NAME: /y\r\nScript_Name: /x", 401},
		{"http://x/x/stripe/webhook", "SCRIPT_NAME: /x", 401},
		{"/x/stripe/webhook", "SCRIPT_NAME: /x\xa0", 400},
		{"/watched/stripe/webhook", "SCRIPT_NAME: /watched", 400},
		{"/x/hooks/acme?a=/paypal/ipn", "SCRIPT_NAME: /x", 400},
		{"/x/hooks/acme?a=/watched/b", "SCRIPT_NAME: /x", 400},
		{"/hooks/stripe/webhook", "SCRIPT_NAME: /hooks", 400},
		{"/shop/stripe/webhook", "SCRIPT_NAME: /shop", 401}, // a different app is mounted at /shop
		{"/hooks/open/a", "SCRIPT_NAME: /hooks", 401},
		{"/x/cart", "SCRIPT_NAME: /x", 200},
		{"/x/stripe/webhook", "X-Script-Name: /x", 200},
	} {
		if resp := f.raw("{}", "POST "+c.target+" HTTP/1.1", "Host: h", "X-Id: 1", c.lines); resp.status != c.status {
			t.Errorf("%s, %q: got %d %q, want %d", c.target, c.lines, resp.status, resp.result, c.status)
		}
	}
	f.wantHits(2)
}
