package forward_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"oncegate/internal/testenv"
	"oncegate/transport/forward"
)

// The app reads a whole request on a connection that has been used before, and
// closes without a word. Go's transport sends some of these twice.
func TestExactlyOneSend(t *testing.T) {
	headers := map[string][]string{
		"no key":            nil,
		"Idempotency-Key":   {"Idempotency-Key", "k1"},
		"X-Idempotency-Key": {"X-Idempotency-Key", "k1"},
	}
	for name, header := range headers {
		for _, method := range []string{"POST", "GET"} {
			for _, body := range []string{"", `{"id":"evt_1"}`, strings.Repeat("x", 300<<10)} {
				t.Run("B37 "+method+" with "+name+" is sent once", func(t *testing.T) {
					app := startRaw(t, func(c *rawConn) {
						if _, more := c.request(); more {
							c.say(ok)
						}
						c.request()
					})
					cl := client(t, app, forward.Options{})
					mustRead(t, cl, post("warm"))
					r := post(body, header...)
					r.Method = method
					_, _, err := read(t, cl, r)
					wantError(t, err, forward.Broken, true)
					if got := len(app.seen()); got != 2 {
						t.Fatalf("the app read %d requests, want the first and one more", got)
					}
					if app.connections() != 1 {
						t.Fatalf("%d connections, want the warmed one only", app.connections())
					}
				})
			}
		}
	}
}

func TestIdleClose(t *testing.T) {
	t.Run("B37 an app that closes idle connections costs nothing", testAppThatClosesIdleConnectionsCostsNothing)
	t.Run("B37 the app closes while the lease is being renewed", testAppClosesWhileLeaseIsBeingRenewed)
	t.Run("this side closes first", testThisSideClosesFirst)
	t.Run("bytes that nobody asked for end a connection", testUnsolicitedBytes)
	t.Run("and so do those that TLS has read ahead", testUnsolicitedBytesInTLS)
}

func testAppThatClosesIdleConnectionsCostsNothing(t *testing.T) {
	closed := make(chan bool)
	app := startRaw(t, func(c *rawConn) {
		if _, more := c.request(); more {
			c.say(ok)
			c.Close() // after a keep-alive answer, as on an idle timeout
			closed <- true
		}
	})
	cl := client(t, app, forward.Options{})
	for range 200 {
		mustRead(t, cl, post("{}", "Idempotency-Key", "k"))
		<-closed
	}
	if got := len(app.seen()); got != 200 {
		t.Fatalf("the app saw %d requests, want 200", got)
	}
}

func testAppClosesWhileLeaseIsBeingRenewed(t *testing.T) {
	leave := make(chan bool)
	left := make(chan bool)
	var once sync.Once
	app := startRaw(t, func(c *rawConn) {
		c.request()
		c.say(ok)
		once.Do(func() { <-leave; c.Close(); close(left) })
		if _, more := c.request(); more {
			c.say(ok)
		}
	})
	cl := client(t, app, forward.Options{})
	mustRead(t, cl, post(""))
	calls := 0
	r := post("{}")
	r.BeforeFirstByte = func() error {
		calls++
		if calls == 1 {
			close(leave)
			<-left
			time.Sleep(time.Millisecond) // as a renewal does, it outlasts the look at the connection
		}
		return nil
	}
	mustRead(t, cl, r)
	if calls != 2 {
		t.Fatalf("BeforeFirstByte was called %d times, want once a connection", calls)
	}
}

func testThisSideClosesFirst(t *testing.T) {
	gone := make(chan bool)
	app := startRaw(t, func(c *rawConn) {
		c.request()
		c.say(ok)
		c.request() // ends when the connection does
		gone <- true
	})
	cl := clientOf(t, forward.Upstream{Scheme: "http", Address: app.Addr().String(), IdleTimeout: 20 * time.Millisecond}, forward.Options{})
	mustRead(t, cl, post(""))
	select {
	case <-gone:
	case <-time.After(10 * time.Second):
		t.Fatal("the connection was kept beyond its idle time")
	}
}

func testUnsolicitedBytes(t *testing.T) {
	declared := make(chan bool, 1)
	app := startRaw(t, func(c *rawConn) {
		for {
			if _, more := c.request(); !more {
				return
			}
			c.say(ok)
			c.say("HTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\nforged")
			declared <- true
		}
	})
	cl := client(t, app, forward.Options{})
	for range 5 {
		if _, body := mustRead(t, cl, post("")); body != "ok" {
			t.Fatalf("got %q", body)
		}
		<-declared
	}
}

func testUnsolicitedBytesInTLS(t *testing.T) {
	certified := httptest.NewTLSServer(nil)
	defer certified.Close()
	roots := x509.NewCertPool()
	roots.AddCert(certified.Certificate())
	server := &tls.Config{Certificates: certified.TLS.Certificates, DynamicRecordSizingDisabled: true}
	page := strings.Repeat("a", 12000) // one record, and most of it is read past our own buffer
	app := startRawOn(t, tls.NewListener(testenv.Listen(t, "127.0.0.1:0"), server), always(
		"HTTP/1.1 200 OK\r\nContent-Length: 12000\r\n\r\n"+page+"HTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\nforged"))
	cl := clientOf(t, forward.Upstream{Scheme: "https", Address: app.Addr().String(), Host: "example.com", IdleTimeout: time.Minute},
		forward.Options{TLS: &tls.Config{RootCAs: roots}})
	for range 2 {
		a, err := cl.Forward(t.Context(), post(""))
		if err != nil {
			t.Fatal(err)
		}
		if body, err := forward.ReadAll(a.Body, a.Length); string(body) != page {
			t.Errorf("got %.20q (%v)", body, err)
		}
		a.Body.Close()
	}
}

func TestBeforeFirstByte(t *testing.T) {
	app := startRaw(t, always(ok))
	cl := client(t, app, forward.Options{})
	ended := errors.New("the lease is over")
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
	if app.connections() != 1 {
		t.Fatal("the unused connection was not kept")
	}
}

func TestErrors(t *testing.T) {
	refused := startRawOn(t, testenv.Listen(t, fmt.Sprint("127.0.0.1:", testenv.Port(t))), always(ok)) // a port that nobody else gets
	refused.Close()
	silent := startRaw(t, func(c *rawConn) { c.request(); c.request() })
	half := startRaw(t, func(c *rawConn) {
		c.request()
		c.say("HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\nhalf")
		c.request()
	})
	forever := startRaw(t, func(c *rawConn) {
		c.request()
		for range 1000 {
			c.say("HTTP/1.1 102 Processing\r\n\r\n")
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
		{"no answer in time", silent, nil, forward.Timeout, true},
		{"half an answer in time", half, nil, forward.Timeout, true},
		{"101 unasked", startRaw(t, always("HTTP/1.1 101 Switching Protocols\r\nUpgrade: h2c\r\nConnection: Upgrade\r\n\r\n")), nil, forward.Upgraded, true},
		{"1xx without end", forever, nil, forward.Broken, true},
		{"not HTTP", startRaw(t, always("SSH-2.0-x\r\n\r\n")), nil, forward.Broken, true},
		{"status 0", startRaw(t, always("HTTP/1.1 000 x\r\n\r\n")), nil, forward.Broken, true},
		{"endless head", startRaw(t, always("HTTP/1.1 200 OK\r\nX: "+strings.Repeat("x", 300<<10))), nil, forward.Broken, true},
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
	t.Run("time over before the first byte", func(t *testing.T) { testTimeOverBeforeFirstByte(t, silent) })
	t.Run("cut by the caller", func(t *testing.T) { testCutByCaller(t, half) })
}

// forwardError returns what ends a request or the reading of its answer.
func forwardError(ctx context.Context, cl forward.App, r *forward.Request) error {
	a, err := cl.Forward(ctx, r)
	if err == nil {
		for b := make([]byte, 100); err == nil; {
			_, err = a.Body.Read(b)
		}
		a.Body.Close()
	}
	return err
}

func testNameThatDoesNotResolve(t *testing.T) {
	cl := clientOf(t, forward.Upstream{Scheme: "http", Address: "no-such-host.invalid:80"}, forward.Options{})
	_, _, err := read(t, cl, post(""))
	wantError(t, err, forward.Unreached, false)
}

func testTimeOverBeforeFirstByte(t *testing.T, silent *rawApp) {
	ctx, cancel := context.WithTimeout(t.Context(), -1)
	defer cancel()
	_, err := client(t, silent, forward.Options{}).Forward(ctx, post(""))
	wantError(t, err, forward.Unreached, false)
}

func testCutByCaller(t *testing.T, half *rawApp) {
	cl := client(t, half, forward.Options{})
	ctx, cancel := context.WithCancelCause(t.Context())
	a, err := cl.Forward(ctx, post(""))
	if err != nil {
		t.Fatal(err)
	}
	released := errors.New("released by an operator")
	cancel(released)
	b := make([]byte, 100)
	for err == nil {
		_, err = a.Body.Read(b)
	}
	wantError(t, err, forward.Broken, true)
	if !errors.Is(err, released) {
		t.Fatalf("got %v, want the cause", err)
	}
}

func TestHTTPServerKeepsUp(t *testing.T) {
	cl := client(t, startRaw(t, always(ok)), forward.Options{MaxIdle: 2})
	var wg sync.WaitGroup
	for range 16 {
		wg.Go(func() {
			for range 50 {
				if a, body, err := read(t, cl, post("{}")); err != nil || a.Status != http.StatusOK || body != "ok" {
					t.Errorf("got %v %q %v", a, body, err)
					return
				}
			}
		})
	}
	wg.Wait()
}
