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
	t.Parallel()
	t.Run("a truncated response ends with a reset", func(t *testing.T) {
		a := newRawApp(t, func(c *rawConn) {
			if _, ok := c.request(); ok {
				c.write("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2000\r\n" + strings.Repeat("x", 0x2000) + "\r\n")
			}
		})
		c := startFixture(t, a.url, newMem(), "namespace: shop\n"+acmeRoute(jsonID)).dial()
		c.write("GET /x HTTP/1.0\r\nHost: h\r\n\r\n")
		if result, err := io.ReadAll(c.in); !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("got %d bytes and error %v, want a reset", len(result), err)
		}
	})
	t.Run("1xx responses are left out for HTTP/1.0", func(t *testing.T) {
		a := newRawApp(t, always("HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\nHTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"))
		f := startFixture(t, a.url, newMem(), "namespace: shop\n"+acmeRoute(jsonID+"\nmode: observe"))
		for _, path := range []string{"/x", "/hooks/acme"} {
			c := f.dial()
			c.write("POST " + path + " HTTP/1.0\r\nHost: h\r\nContent-Length: 2\r\n\r\n{}")
			resp := c.readResponse(t)
			if resp.status != 200 {
				t.Errorf("%s: status = %d (%v), want 200", path, resp.status, resp.err)
			}
			resp.wantBody(t, "ok")
			wantHeader(t, resp.header, "Link", "")
		}
	})
}
