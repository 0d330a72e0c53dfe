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

func asItIs(l net.Listener) net.Listener { return l }

func readsAll(w http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body)
	if r.URL.Path == "/large" {
		_, _ = w.Write(make([]byte, 32<<20)) // more than the buffers of two sockets hold
	}
}

// TestStrangers: whoever takes all slots and does not do his part makes room
// for who does.
func TestStrangers(t *testing.T) {
	for _, implementation := range []Implementation{Builtin, Standard} {
		t.Run(string(implementation), func(t *testing.T) { testStrangers(t, implementation) })
	}
}

func testStrangers(t *testing.T, implementation Implementation) {
	const request, post = "GET / HTTP/1.1\r\nHost: h\r\n\r\n", "POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 100000\r\n\r\n"
	const slots = 4
	proxied := func(l net.Listener) net.Listener {
		return WithProxyProtocol(l, func() []netip.Prefix { return []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")} })
	}
	for _, c := range []struct {
		name, begin string
		drips       bool // and goes on, byte by byte
		wrap        func(net.Listener) net.Listener
		hello       string // of an honest sender
	}{
		{"who sends nothing", "", false, asItIs, ""},
		{"one byte of a head", "G", false, asItIs, ""},
		{"a head byte by byte", "GET / HTTP/1.1\r\nX: ", true, asItIs, ""},
		{"idle after a request", request, false, asItIs, ""},
		{"one byte after a request", request + "G", false, asItIs, ""},
		{"half a head after a request", request + "GET / HTTP/1.1\r\nHo", false, asItIs, ""},
		{"a body that doesn't come", post, false, asItIs, ""},
		{"a body byte by byte", post, true, asItIs, ""},
		{"an answer that nobody reads", "GET /large HTTP/1.1\r\nHost: h\r\n\r\n", false, asItIs, ""},
		{"a refusal whose rest doesn't end", "PUT / HTTP/1.1\r\nHost: a\"b\r\nContent-Length: 100000\r\n\r\n", true, asItIs, ""},
		{"no PROXY header", "", false, proxied, "PROXY UNKNOWN\r\n"},
		{"a PROXY header byte by byte", "PROXY ", true, proxied, "PROXY UNKNOWN\r\n"},
		{"a head after a PROXY header", "PROXY UNKNOWN\r\nG", true, proxied, "PROXY UNKNOWN\r\n"},
		{"a refusal after a PROXY header", "PROXY UNKNOWN\r\nPUT / HTTP/1.1\r\nHost: a\"b\r\nContent-Length: 100000\r\n\r\n", true, proxied, "PROXY UNKNOWN\r\n"},
	} {
		t.Run("S09 "+c.name, func(t *testing.T) {
			t.Parallel()
			r := newRigWith(t, c.wrap(listen(t)), Options{Handler: http.HandlerFunc(readsAll), MaxConnections: slots, Implementation: implementation})
			start := time.Now()
			for range 3 * slots {
				v := testenv.Dial(t, r.addr)
				_, _ = io.WriteString(v, c.begin) // the next may have its slot already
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
				t.Error("there was no room until the strangers' time was over")
			}
		})
	}
}
