package main

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

// A trusted proxy must start each connection with a PROXY header. Other clients must not be
// able to use one.
func TestProxyProtocol(t *testing.T) {
	t.Parallel()
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, r.Header.Get("X-Forwarded-For"))
	}))
	defer app.Close()
	const request = "GET / HTTP/1.1\r\nHost: h\r\nX-Forwarded-For: 9.9.9.9\r\nConnection: close\r\n\r\n"
	v2 := "\r\n\r\n\x00\r\nQUIT\n\x21\x11\x00\x0c\xcb\x00\x71\x09\x7f\x00\x00\x01\x12\x67\x1f\x90"
	local := "\r\n\r\n\x00\r\nQUIT\n\x20\x00\x00\x00"
	roundTrip := func(t *testing.T, f *fixture, head string) string {
		t.Helper()
		c, err := net.Dial("tcp", strings.TrimPrefix(f.url, "http://"))
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if err := c.SetDeadline(time.Now().Add(30 * time.Second)); err != nil {
			t.Fatal(err)
		}
		if _, err := io.WriteString(c, head+request); err != nil {
			return "closed"
		}
		response, err := http.ReadResponse(bufio.NewReader(c), nil)
		if err != nil {
			return "closed"
		}
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		if err != nil || response.StatusCode != 200 {
			return response.Status
		}
		return string(body)
	}
	t.Run("from a trusted proxy", func(t *testing.T) {
		f := serveProcess(t, app.URL, "proxy_protocol: true\ntrusted_proxies: 127.0.0.1\n")
		for name, c := range map[string]struct{ head, want string }{
			"version 1":       {"PROXY TCP4 203.0.113.9 127.0.0.1 4711 8080\r\n", "203.0.113.9"},
			"version 1, IPv6": {"PROXY TCP6 2001:db8::9 ::1 4711 8080\r\n", "2001:db8::9"},
			"version 2":       {v2, "203.0.113.9"},
			"LOCAL command":   {local, "9.9.9.9"},
			"unknown":         {"PROXY UNKNOWN\r\n", "9.9.9.9"},
			"none":            {"", "closed"},
			"malformed":       {"PROXY TCP4 nobody\r\n", "closed"},
			"unterminated":    {"PROXY " + strings.Repeat("x", 500), "closed"},
		} {
			if got := roundTrip(t, f, c.head); got != c.want {
				t.Errorf("%s: got %q, want %q", name, got, c.want)
			}
		}
	})
	t.Run("from an untrusted client", func(t *testing.T) {
		f := serveProcess(t, app.URL, "proxy_protocol: true\ntrusted_proxies: 10.0.0.0/8\n")
		if got := roundTrip(t, f, ""); got != "127.0.0.1" {
			t.Errorf("without a PROXY header: got %q, want 127.0.0.1", got)
		}
		if got := roundTrip(t, f, "PROXY TCP4 203.0.113.9 127.0.0.1 4711 8080\r\n"); !strings.HasPrefix(got, "400") {
			t.Errorf("with a PROXY header: got %q, want 400", got)
		}
	})
}
