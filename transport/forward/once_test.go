package forward_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"oncegate/internal/testenv"
	"oncegate/transport/forward"
)

// The app reads a request and closes the connection without responding.
// http.Transport would resend some of these requests.
func TestExactlyOneSend(t *testing.T) {
	headers := map[string][]string{
		"no key":            nil,
		"Idempotency-Key":   {"Idempotency-Key", "k1"},
		"X-Idempotency-Key": {"X-Idempotency-Key", "k1"},
	}
	for name, header := range headers {
		for _, method := range []string{"POST", "GET"} {
			for _, body := range []string{"", `{"id":"evt_1"}`, strings.Repeat("x", 300<<10)} {
				t.Run(method+" with "+name+" is sent once", func(t *testing.T) {
					app := startRaw(t, func(c *rawConn) {
						if text, _ := c.request(); strings.HasPrefix(text, "GET /page") {
							c.send(ok)
							c.request()
						}
					})
					cl := client(t, app, forward.Options{})
					mustRead(t, pages{cl}, getPage())
					r := post(body, header...)
					r.Method = method
					_, _, err := read(t, cl, r)
					wantError(t, err, forward.Broken, true)
					if got := len(app.seen()); got != 2 {
						t.Fatalf("the app read %d requests, want the first and one more", got)
					}
					if app.connections() != 2 {
						t.Fatalf("%d connections, want the idle one and a new one", app.connections())
					}
				})
			}
		}
	}
}

func TestIdleClose(t *testing.T) {
	t.Run("the app closes idle connections", testAppClosesIdleConnections)
	t.Run("the client closes idle connections", testClientClosesIdleConnections)
	t.Run("unsolicited data prevents reuse", testUnsolicitedBytes)
	t.Run("unsolicited data buffered by TLS prevents reuse", testUnsolicitedBytesInTLS)
}

func testAppClosesIdleConnections(t *testing.T) {
	closed := make(chan bool)
	app := startRaw(t, func(c *rawConn) {
		if _, more := c.request(); more {
			c.send(ok)
			c.Close() // after a keep-alive response, as on an idle timeout
			closed <- true
		}
	})
	cl := client(t, app, forward.Options{})
	for range 200 {
		mustRead(t, pages{cl}, getPage())
		<-closed
	}
	if got := len(app.seen()); got != 200 {
		t.Fatalf("the app saw %d requests, want 200", got)
	}
}

func testClientClosesIdleConnections(t *testing.T) {
	gone := make(chan bool)
	app := startRaw(t, func(c *rawConn) {
		c.request()
		c.send(ok)
		c.request() // ends when the connection does
		gone <- true
	})
	cl := clientOf(t, forward.Upstream{Scheme: "http", Address: app.Addr().String(), IdleTimeout: 20 * time.Millisecond}, forward.Options{})
	mustRead(t, pages{cl}, getPage())
	select {
	case <-gone:
	case <-time.After(10 * time.Second):
		t.Fatal("the connection was kept beyond its idle time")
	}
}

func testUnsolicitedBytes(t *testing.T) {
	written := make(chan bool, 1)
	app := startRaw(t, func(c *rawConn) {
		for {
			if _, more := c.request(); !more {
				return
			}
			c.send(ok)
			c.send("HTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\nforged")
			written <- true
		}
	})
	cl := client(t, app, forward.Options{})
	for range 5 {
		if _, body := mustRead(t, pages{cl}, getPage()); body != "ok" {
			t.Fatalf("got %q", body)
		}
		<-written
	}
}

func testUnsolicitedBytesInTLS(t *testing.T) {
	certified := httptest.NewTLSServer(nil)
	defer certified.Close()
	roots := x509.NewCertPool()
	roots.AddCert(certified.Certificate())
	server := &tls.Config{Certificates: certified.TLS.Certificates, DynamicRecordSizingDisabled: true}
	page := strings.Repeat("a", 12000) // a single TLS record, larger than the client's buffer
	app := startRawOn(t, tls.NewListener(testenv.Listen(t, "127.0.0.1:0"), server), always(
		"HTTP/1.1 200 OK\r\nContent-Length: 12000\r\n\r\n"+page+"HTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\nforged"))
	cl := clientOf(t, forward.Upstream{Scheme: "https", Address: app.Addr().String(), Host: "example.com", IdleTimeout: time.Minute},
		forward.Options{TLS: &tls.Config{RootCAs: roots}})
	for range 2 {
		resp, err := pages{cl}.Forward(t.Context(), getPage())
		if err != nil {
			t.Fatal(err)
		}
		if body, err := forward.ReadAll(resp.Body, resp.Length); string(body) != page {
			t.Errorf("got %.20q (%v)", body, err)
		}
		resp.Body.Close()
	}
}

func TestBeforeFirstByte(t *testing.T) {
	app := startRaw(t, always(ok))
	cl := client(t, app, forward.Options{})
	ended := errors.New("the lease has expired")
	r := post("{}")
	r.BeforeFirstByte = func() error { return ended }
	if _, _, err := read(t, cl, r); err != ended {
		t.Fatalf("got %v, want the error itself", err)
	}
	if n := len(app.seen()); n != 0 {
		t.Fatalf("the app saw %d requests", n)
	}
	r.BeforeFirstByte = func() error { return nil }
	mustRead(t, cl, r)
}

func TestErrors(t *testing.T) {
	refused := startRawOn(t, testenv.Listen(t, fmt.Sprint("127.0.0.1:", testenv.Port(t))), always(ok)) // no other test will use this port
	refused.Close()
	silent := startRaw(t, func(c *rawConn) { c.request(); c.request() })
	half := startRaw(t, func(c *rawConn) {
		c.request()
		c.send("HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\nhalf")
		c.request()
	})
	forever := startRaw(t, func(c *rawConn) {
		c.request()
		for range 1000 {
			c.send("HTTP/1.1 102 Processing\r\n\r\n")
		}
	})
	tests := []struct {
		name   string
		app    *rawApp
		change func(*forward.Request)
		kind   forward.Kind
		sent   bool
	}{
		{"refused", refused, nil, forward.Unreached, false},
		{"timeout before the headers", silent, nil, forward.Timeout, true},
		{"timeout during the body", half, nil, forward.Timeout, true},
		{"unexpected 101", startRaw(t, always("HTTP/1.1 101 Switching Protocols\r\nUpgrade: h2c\r\nConnection: Upgrade\r\n\r\n")), nil, forward.Upgraded, true},
		{"too many 1xx responses", forever, nil, forward.Broken, true},
		{"not HTTP", startRaw(t, always("SSH-2.0-x\r\n\r\n")), nil, forward.Broken, true},
		{"status 0", startRaw(t, always("HTTP/1.1 000 x\r\n\r\n")), nil, forward.Broken, true},
		{"oversized headers", startRaw(t, always("HTTP/1.1 200 OK\r\nX: "+strings.Repeat("x", 300<<10))), nil, forward.Broken, true},
		{"line break in a value", silent, func(r *forward.Request) { r.Header["X-A"] = []string{"a\r\nb: c"} }, forward.Invalid, false},
		{"space in a name", silent, func(r *forward.Request) { r.Header["X A"] = []string{"a"} }, forward.Invalid, false},
		{"space in the target", silent, func(r *forward.Request) { r.Target = "/a b" }, forward.Invalid, false},
		{"line break in the host", silent, func(r *forward.Request) { r.Host = "a\r\nb" }, forward.Invalid, false},
		{"line break in the method", silent, func(r *forward.Request) { r.Method = "A\r\nB" }, forward.Invalid, false},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			cl := client(t, tt.app, forward.Options{})
			r := post("{}")
			if tt.change != nil {
				tt.change(r)
			}
			ctx := t.Context()
			if tt.kind == forward.Timeout {
				var cancel context.CancelFunc
				ctx, cancel = context.WithTimeout(ctx, 2*time.Second)
				defer cancel()
			}
			err := forwardError(ctx, cl, r)
			wantError(t, err, tt.kind, tt.sent)
		})
	}
	t.Run("a name that does not resolve", testNameThatDoesNotResolve)
	t.Run("timeout before the first byte", func(t *testing.T) { testTimeoutBeforeFirstByte(t, silent) })
	t.Run("canceled by the caller", func(t *testing.T) { testCanceledByCaller(t, half) })
}

// forwardError sends r, reads the response and returns the first error.
func forwardError(ctx context.Context, cl forward.App, r *forward.Request) error {
	resp, err := cl.Forward(ctx, r)
	if err == nil {
		for b := make([]byte, 100); err == nil; {
			_, err = resp.Body.Read(b)
		}
		resp.Body.Close()
	}
	return err
}

func testNameThatDoesNotResolve(t *testing.T) {
	cl := clientOf(t, forward.Upstream{Scheme: "http", Address: "no-such-host.invalid:80"}, forward.Options{})
	_, _, err := read(t, cl, post(""))
	wantError(t, err, forward.Unreached, false)
}

func testTimeoutBeforeFirstByte(t *testing.T, silent *rawApp) {
	ctx, cancel := context.WithTimeout(t.Context(), -1)
	defer cancel()
	_, err := client(t, silent, forward.Options{}).Forward(ctx, post(""))
	wantError(t, err, forward.Unreached, false)
}

func testCanceledByCaller(t *testing.T, half *rawApp) {
	cl := client(t, half, forward.Options{})
	ctx, cancel := context.WithCancelCause(t.Context())
	resp, err := cl.Forward(ctx, post(""))
	if err != nil {
		t.Fatal(err)
	}
	released := errors.New("released by an operator")
	cancel(released)
	b := make([]byte, 100)
	for err == nil {
		_, err = resp.Body.Read(b)
	}
	wantError(t, err, forward.Broken, true)
	if !errors.Is(err, released) {
		t.Fatalf("got %v, want the cause", err)
	}
}

func TestConcurrentRequests(t *testing.T) {
	cl := client(t, startRaw(t, always(ok)), forward.Options{MaxIdle: 2})
	var wg sync.WaitGroup
	for range 16 {
		wg.Go(func() {
			for range 50 {
				resp, body, err := read(t, pages{cl}, getPage())
				if err != nil {
					t.Error(err)
					return
				}
				if resp.Status != http.StatusOK || body != "ok" {
					t.Errorf("got %d %q, want 200 ok", resp.Status, body)
					return
				}
			}
		})
	}
	wg.Wait()
}

func php(t *testing.T, socket, root string, o forward.Options) forward.App {
	t.Helper()
	return clientOf(t, forward.Upstream{Scheme: "fcgi", Address: socket, Root: root}, o)
}

// The app reads the whole request and then disconnects.
func TestFastCGISentOnce(t *testing.T) {
	l, err := net.Listen("unix", filepath.Join(testenv.Dir(t), "s"))
	if err != nil {
		t.Fatal(err)
	}
	requests := make(chan bool, 10)
	app := startRawOn(t, l, func(c *rawConn) {
		if readFastCGI(c.in) {
			requests <- true
		}
	})
	for _, body := range []string{"", "{}", strings.Repeat("x", 300<<10)} {
		t.Run(fmt.Sprintf("%d bytes", len(body)), func(t *testing.T) {
			cl := php(t, app.Addr().String(), "/srv", forward.Options{})
			_, _, err := read(t, cl, post(body, "Idempotency-Key", "k"))
			wantError(t, err, forward.Broken, true)
			if n := len(requests); n != 1 {
				t.Fatalf("the app read %d requests, want 1", n)
			}
			<-requests
		})
	}
	t.Run("no app", func(t *testing.T) {
		_, _, err := read(t, php(t, "/nonexistent.sock", "/srv", forward.Options{}), post(""))
		wantError(t, err, forward.Unreached, false)
	})
}

// readFastCGI reads records up to the end of the body.
func readFastCGI(r io.Reader) bool {
	for {
		var header [8]byte
		if _, err := io.ReadFull(r, header[:]); err != nil {
			return false
		}
		n := int64(header[4])<<8 + int64(header[5]) + int64(header[6])
		if _, err := io.CopyN(io.Discard, r, n); err != nil {
			return false
		}
		if header[1] == 5 && n == 0 {
			return true
		}
	}
}
