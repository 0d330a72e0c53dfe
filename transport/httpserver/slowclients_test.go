package httpserver

import (
	"io"
	"net"
	"net/http"
	"net/netip"
	"testing"
	"time"

	"oncegate/internal/testenv"
)

func unwrapped(l net.Listener) net.Listener { return l }

func readsAll(w http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body)
	if r.URL.Path == "/large" {
		_, _ = w.Write(make([]byte, 32<<20)) // larger than the socket buffers
	}
}

// Slow clients that use up the connection limit must not lock out other clients.
func TestSlowClientsAreEvicted(t *testing.T) {
	for _, implementation := range []Implementation{Builtin, Standard} {
		t.Run(string(implementation), func(t *testing.T) { testSlowClientsAreEvicted(t, implementation) })
	}
}

func testSlowClientsAreEvicted(t *testing.T, implementation Implementation) {
	const request, post = "GET / HTTP/1.1\r\nHost: h\r\n\r\n", "POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 100000\r\n\r\n"
	const slots = 4
	proxied := func(l net.Listener) net.Listener {
		return WithProxyProtocol(l, func() []netip.Prefix { return []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")} })
	}
	for _, c := range []struct {
		name, begin string
		drips       bool // keep sending one byte at a time
		wrap        func(net.Listener) net.Listener
		hello       string // the PROXY header that a legitimate client sends
	}{
		{"no data", "", false, unwrapped, ""},
		{"one byte", "G", false, unwrapped, ""},
		{"trickling headers", "GET / HTTP/1.1\r\nX: ", true, unwrapped, ""},
		{"idle after a request", request, false, unwrapped, ""},
		{"one byte after a request", request + "G", false, unwrapped, ""},
		{"partial headers after a request", request + "GET / HTTP/1.1\r\nHo", false, unwrapped, ""},
		{"missing body", post, false, unwrapped, ""},
		{"a body byte by byte", post, true, unwrapped, ""},
		{"unread response", "GET /large HTTP/1.1\r\nHost: h\r\n\r\n", false, unwrapped, ""},
		{"trickling after a rejection", "PUT / HTTP/1.1\r\nHost: a\"b\r\nContent-Length: 100000\r\n\r\n", true, unwrapped, ""},
		{"no PROXY header", "", false, proxied, "PROXY UNKNOWN\r\n"},
		{"a PROXY header byte by byte", "PROXY ", true, proxied, "PROXY UNKNOWN\r\n"},
		{"trickling headers after a PROXY header", "PROXY UNKNOWN\r\nG", true, proxied, "PROXY UNKNOWN\r\n"},
		{"a rejection after a PROXY header", "PROXY UNKNOWN\r\nPUT / HTTP/1.1\r\nHost: a\"b\r\nContent-Length: 100000\r\n\r\n", true, proxied, "PROXY UNKNOWN\r\n"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			r := newFixtureWith(t, c.wrap(listen(t)), Options{Handler: http.HandlerFunc(readsAll), MaxConnections: slots, Implementation: implementation})
			start := time.Now()
			for range 3 * slots {
				v := testenv.Dial(t, r.addr)
				_, _ = io.WriteString(v, c.begin) // the connection may already have been evicted
				if c.drips {
					go func() {
						for err := error(nil); err == nil; time.Sleep(10 * time.Millisecond) {
							_, err = io.WriteString(v, "x")
						}
					}()
				}
			}
			for range 2 * slots {
				v := testenv.Dial(t, r.addr)
				_, _ = io.WriteString(v, c.hello)
				v.Get("/")
				v.ReadResponse(t)
				v.Close()
			}
			if time.Since(start) > headerTimeout {
				t.Error("no slot became free until the slow clients timed out")
			}
		})
	}
}
