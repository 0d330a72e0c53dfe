package proxy_test

import (
	"errors"
	"io"
	"strings"
	"syscall"
	"testing"
)

// nginx uses HTTP/1.0 for upstreams by default.
func TestHTTP10(t *testing.T) {
	t.Run("a truncated response ends with a reset", func(t *testing.T) {
		body := `{"id":"evt_1"}`
		for name, ask := range map[string]string{
			"pass-through": "GET /x HTTP/1.0\r\nHost: h\r\n\r\n",
			"route":        "POST /hooks/acme HTTP/1.0\r\nHost: h\r\nX-Sig: " + mac(secret, body) + "\r\nContent-Length: 14\r\n\r\n" + body,
		} {
			// The response has no Content-Length and is too large to store, so it is
			// streamed.
			a := newRawApp(t, func(c *rawConn) {
				if _, ok := c.request(); ok {
					c.write("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2000\r\n" + strings.Repeat("x", 0x2000) + "\r\n")
				}
			})
			r := startFixture(t, a.url, newMem(), "namespace: shop\n"+acmeRoute(jsonID+"\nmax_stored_response: 1KiB"))
			c := r.dial()
			c.write(ask)
			result, err := io.ReadAll(c.in)
			if !errors.Is(err, syscall.ECONNRESET) {
				t.Errorf("%s: got %d bytes and error %v, want a reset", name, len(result), err)
			}
		}
	})
	t.Run("1xx responses are left out for HTTP/1.0", func(t *testing.T) {
		a := newRawApp(t, always("HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\nHTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"))
		r := startFixture(t, a.url, newMem(), "namespace: shop\n"+acmeRoute(jsonID+"\nmode: observe"))
		for _, path := range []string{"/x", "/hooks/acme"} {
			c := r.dial()
			c.write("POST " + path + " HTTP/1.0\r\nHost: h\r\nContent-Length: 2\r\n\r\n{}")
			if s := c.readResponse(t); s.status != 200 || s.body != "ok" || s.header.Get("Link") != "" {
				t.Errorf("%s: got %d %q %q %v", path, s.status, s.header, s.body, s.err)
			}
		}
	})
}
