package proxy

import (
	"encoding/json"
	"io"
	"net"
	"net/http"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/engine/problem"
	"oncegate/telemetry/outcome"
	"oncegate/transport/forward"
)

// sortedLines splits a request into its first line, sorted header lines and body.
func sortedLines(request string) (first string, header []string, body string) {
	head, body, _ := strings.Cut(request, "\r\n\r\n")
	first, rest, _ := strings.Cut(head, "\r\n")
	header = strings.Split(rest, "\r\n")
	slices.Sort(header)
	return first, header, body
}

func TestPassUntouched(t *testing.T) {
	t.Parallel()
	fixture := startPass(t, respondAlways(okResponse))
	same := []string{ // "category: request"
		"target: GET /a%2Fb/%2e%2e/c HTTP/1.1\nHost: h",
		"target: GET //x HTTP/1.1\nHost: h",
		"target: GET /x//y HTTP/1.1\nHost: h",
		"target: GET /caf%C3%A9?q=a;b&c=%zz&d HTTP/1.1\nHost: h",
		"target: GET /a;b=c? HTTP/1.1\nHost: h",
		"target: GET /x/../y#z HTTP/1.1\nHost: h",
		"target: GET /caf\xc3\xa9|{}\"^`\\ HTTP/1.1\nHost: h",
		"target: GET http://h/a//b HTTP/1.1\nHost: h",
		"target: OPTIONS * HTTP/1.1\nHost: h",
		"headers: GET / HTTP/1.1\nHost: Pub.Example:8443\nX-Forwarded-For: 1.2.3.4, 5.6.7.8\nX-Forwarded-For: 9.9.9.9\nX-Forwarded-Proto: https\nX-Forwarded-Host: a\nForwarded: for=1.2.3.4\nX-Real-Ip: 1.2.3.4",
		"headers: POST / HTTP/1.1\nHost: h\nUser-Agent: \nAccept-Encoding: br\nContent-Length: 0",
		"headers: GET / HTTP/1.1\nHost: h\nContent-Length: 0",
		"headers: DELETE / HTTP/1.1\nHost: h",
		"headers: PURGE /x HTTP/1.1\nHost: h\nContent-Length: 0",
		"headers: GET / HTTP/1.1\nHost: h\nTe: trailers",
		"headers: POST / HTTP/1.1\nHost: h\nContent-Length: 3\nCookie: a=1\nCookie: b=2\nX-Latin: caf\xe9\n\nabc",
		"framing: POST / HTTP/1.1\nHost: h\nTransfer-Encoding: chunked\n\n3\r\nabc\r\n0\r\n\r\n",
		"framing: POST / HTTP/1.1\nHost: h\nTransfer-Encoding: chunked\n\n0\r\n\r\n",
		"headers: POST / HTTP/1.1\nHost: h\nTransfer-Encoding: chunked\nTrailer: X-Sum\n\n3\r\nabc\r\n0\r\nX-Sum: 9\r\n\r\n",
		"headers: POST / HTTP/1.1\nHost: h\nIdempotency-Key: k\nContent-Length: 0",
	}
	for _, request := range same {
		id, raw, _ := strings.Cut(request, ": ")
		t.Run(id+" "+strings.ReplaceAll(raw, "\n", " "), func(t *testing.T) {
			head, body, _ := strings.Cut(raw, "\n\n")
			raw := strings.ReplaceAll(head, "\n", "\r\n") + "\r\n\r\n" + body
			before := len(fixture.seen())
			c := fixture.dial(t)
			c.write(raw)
			if resp, b := c.readResponse(t, "GET"); resp.StatusCode != 200 || b != "ok" {
				t.Fatalf("got %d %q", resp.StatusCode, b)
			}
			wantFirst, wantHeader, wantBody := sortedLines(raw)
			first, header, got := sortedLines(fixture.seen()[before])
			if first != wantFirst {
				t.Errorf("forwarded request line = %q, want %q", first, wantFirst)
			}
			if !slices.Equal(header, wantHeader) {
				t.Errorf("forwarded headers = %q, want %q", header, wantHeader)
			}
			if got != wantBody {
				t.Errorf("forwarded body = %q, want %q", got, wantBody)
			}
		})
	}
}

func TestPassRemovesUnsafeHeaders(t *testing.T) {
	t.Parallel()
	fixture := startPass(t, respondAlways(okResponse))
	tests := []struct{ name, send, want string }{
		{"h2c", "GET / HTTP/1.1\r\nHost: h\r\nConnection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: AAMAAABk\r\n\r\n", "GET / HTTP/1.1\r\nHost: h\r\n\r\n"},
		{"h2c beside websocket", "GET / HTTP/1.1\r\nHost: h\r\nConnection: Upgrade\r\nUpgrade: websocket, h2c\r\n\r\n", "GET / HTTP/1.1\r\nHost: h\r\n\r\n"},
		{"h2c on a second line", "GET / HTTP/1.1\r\nHost: h\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nUpgrade: h2c\r\n\r\n", "GET / HTTP/1.1\r\nHost: h\r\n\r\n"},
		{"headers listed after an empty Connection line", "GET / HTTP/1.1\r\nHost: h\r\nConnection:\r\nConnection: X-A, X-Forwarded-For\r\nX-A: 1\r\nX-Forwarded-For: 1.2.3.4\r\nX-B: 1\r\n\r\n", "GET / HTTP/1.1\r\nHost: h\r\nX-B: 1\r\n\r\n"},
		{"Connection: Content-Length", "POST / HTTP/1.1\r\nHost: h\r\nConnection: Content-Length\r\nContent-Length: 3\r\n\r\nabc", "POST / HTTP/1.1\r\nContent-Length: 3\r\nHost: h\r\n\r\nabc"},
		{"oncegate's own names", "GET / HTTP/1.1\r\nHost: h\r\nOncegate-Event: a\r\noncegate_attempt: 1\r\nOncegate.Event: b\r\n\r\n", "GET / HTTP/1.1\r\nHost: h\r\n\r\n"},
		{"oncegate's own names in trailers", "POST / HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\nTrailer: Oncegate-Event, X-Sum\r\n\r\n3\r\nabc\r\n0\r\nOncegate-Event: a\r\nOncegate-Attempt: 1\r\nX-Sum: 9\r\n\r\n", "POST / HTTP/1.1\r\nHost: h\r\nTrailer: X-Sum\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n0\r\nX-Sum: 9\r\n\r\n"},
		{"both Content-Length and chunked encoding", "POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 50\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n0\r\n\r\n", "POST / HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n0\r\n\r\n"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			before := len(fixture.seen())
			c := fixture.dial(t)
			c.write(tt.send)
			c.readResponse(t, "GET")
			first, header, body := sortedLines(fixture.seen()[before])
			if got := first + "\r\n" + strings.Join(header, "\r\n") + "\r\n\r\n" + body; got != tt.want {
				t.Fatalf("the app got %q\nwant %q", got, tt.want)
			}
		})
	}
	for _, target := range []string{"http:/stripe/webhook", "x:stripe/webhook", "ftp://h/stripe/webhook", "*"} {
		t.Run(target+" is rejected", func(t *testing.T) {
			before := len(fixture.seen())
			c := fixture.dial(t)
			c.write("POST " + target + " HTTP/1.1\r\nHost: h\r\nContent-Length: 0\r\n\r\n")
			if resp, _ := c.readResponse(t, "POST"); resp.StatusCode != 400 {
				t.Fatalf("got %d, want 400", resp.StatusCode)
			}
			if len(fixture.seen()) != before {
				t.Fatal("the request reached the app")
			}
		})
	}
	t.Run("CONNECT is rejected", func(t *testing.T) {
		c := fixture.dial(t)
		c.write("CONNECT h:80 HTTP/1.1\r\nHost: h\r\n\r\n")
		if resp, _ := c.readResponse(t, "GET"); resp.StatusCode != 400 {
			t.Fatalf("got %d", resp.StatusCode)
		}
	})
}

func TestPassResponses(t *testing.T) {
	t.Parallel()
	t.Run("the response is unchanged", func(t *testing.T) {
		const response = "HTTP/1.1 203 Non-Authoritative Information\r\nContent-Length: 5\r\nSet-Cookie: a=1\r\nSet-Cookie: b=2\r\n\r\n<htm>"
		c := startPass(t, respondAlways(response)).dial(t)
		c.write("GET / HTTP/1.1\r\nHost: h\r\n\r\n")
		if got := c.until(t, "<htm>"); got != response {
			t.Fatalf("got %q", got)
		}
	})
	t.Run("1xx responses are unchanged", func(t *testing.T) {
		c := startPass(t, respondAlways("HTTP/1.1 103 Early Hints\r\nLink: </a.css>\r\n\r\n"+okResponse)).dial(t)
		c.write("GET / HTTP/1.1\r\nHost: h\r\n\r\n")
		if got, want := c.until(t, "ok"), "HTTP/1.1 103 Early Hints\r\nLink: </a.css>\r\n\r\n"+okResponse; got != want {
			t.Fatalf("got %q, want %q", got, want)
		}
	})
	t.Run("trailers, announced or not", func(t *testing.T) {
		c := startPass(t, respondAlways("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\nTrailer: X-Sum\r\n\r\n2\r\nok\r\n0\r\nX-Sum: 9\r\nX-More: 1\r\n\r\n")).dial(t)
		c.write("GET / HTTP/1.1\r\nHost: h\r\n\r\n")
		resp, body := c.readResponse(t, "GET")
		if body != "ok" {
			t.Errorf(`body = %q, want "ok"`, body)
		}
		if got := resp.Trailer.Get("X-Sum"); got != "9" {
			t.Errorf(`announced trailer = %q, want "9"`, got)
		}
		if got := resp.Trailer.Get("X-More"); got != "1" {
			t.Errorf(`unannounced trailer = %q, want "1"`, got)
		}
	})
	t.Run("server-sent events are flushed immediately", testEventsAreFlushed)
	t.Run("the app responds during the upload", func(t *testing.T) {
		c := startPass(t, func(c *appConn) {
			c.in.ReadString('\n')
			c.write("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nhi\r\n")
			io.Copy(io.Discard, c.in)
		}).dial(t)
		c.write("POST / HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n")
		c.until(t, "hi\r\n")
	})
	t.Run("Expect is passed to the app", testExpectIsPassedToApp)
}

func testEventsAreFlushed(t *testing.T) {
	result := make(chan bool)
	c := startPass(t, func(c *appConn) {
		c.request()
		c.write("HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n\r\n")
		for range 3 {
			c.write("9\r\ndata: 1\n\n\r\n")
			<-result
		}
		c.write("0\r\n\r\n")
	}).dial(t)
	c.write("GET / HTTP/1.1\r\nHost: h\r\n\r\n")
	for range 3 {
		c.until(t, "data: 1\n\n")
		result <- true
	}
	c.until(t, "0\r\n\r\n")
}

func testExpectIsPassedToApp(t *testing.T) {
	c := startPass(t, respondAlways("")).dial(t)
	c.write("PUT / HTTP/1.1\r\nHost: h\r\nExpect: 100-continue\r\nContent-Length: 3\r\n\r\n")
	c.until(t, "100 Continue\r\n\r\n") // sent after a timeout, because this app never responds
	fixture := startPass(t, func(c *appConn) {
		for line := ""; line != "\r\n"; {
			line, _ = c.in.ReadString('\n')
		}
		c.write("HTTP/1.1 417 No\r\nContent-Length: 0\r\nConnection: close\r\n\r\n")
	})
	c = fixture.dial(t)
	c.write("PUT / HTTP/1.1\r\nHost: h\r\nExpect: 100-continue\r\nContent-Length: 3\r\n\r\n")
	if got := c.until(t, "\r\n"); got != "HTTP/1.1 417 Expectation Failed\r\n" {
		t.Fatalf("got %q", got)
	}
}

func TestPassIsSentOnce(t *testing.T) {
	t.Parallel()
	for name, request := range map[string]string{
		"a keyed POST":                    "POST / HTTP/1.1\r\nHost: h\r\nIdempotency-Key: k\r\nContent-Length: 2\r\n\r\n{}",
		"a keyed POST without a body":     "POST / HTTP/1.1\r\nHost: h\r\nIdempotency-Key: k\r\nContent-Length: 0\r\n\r\n",
		"an X-keyed POST without a body":  "POST / HTTP/1.1\r\nHost: h\r\nX-Idempotency-Key: k\r\nContent-Length: 0\r\n\r\n",
		"a keyed POST without any length": "POST / HTTP/1.1\r\nHost: h\r\nX-Idempotency-Key: k\r\n\r\n",
		"a GET with a body":               "GET / HTTP/1.1\r\nHost: h\r\nContent-Length: 2\r\n\r\n{}",
	} {
		t.Run(name, func(t *testing.T) {
			var warm atomic.Bool
			fixture := startPass(t, func(c *appConn) {
				if _, more := c.request(); more && !warm.Swap(true) {
					c.write(okResponse)
					c.request()
				}
			})
			c := fixture.dial(t)
			c.write("GET /warm HTTP/1.1\r\nHost: h\r\n\r\n")
			c.readResponse(t, "GET")
			c.write(request)
			resp, body := c.readResponse(t, "POST")
			if resp.StatusCode != 502 || resp.Header.Get("Content-Type") != "application/problem+json" {
				t.Fatalf("got %d %q", resp.StatusCode, body)
			}
			if n := len(fixture.seen()); n != 2 {
				t.Fatalf("the app read %d requests, want the first and one more", n)
			}
			if r := fixture.reports(); len(r) != 1 || problem.Of(r[0]).Kind != outcome.Unknown {
				t.Fatalf("reported: %v", r)
			}
		})
	}
}

func TestPassPartialResponse(t *testing.T) {
	t.Parallel()
	for name, response := range map[string]string{
		"a length": "HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\n" + strings.Repeat("x", 40),
		"chunks":   "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n",
	} {
		t.Run(name, func(t *testing.T) {
			fixture := startPass(t, func(c *appConn) { c.request(); c.write(response) })
			c := fixture.dial(t)
			c.write("GET / HTTP/1.1\r\nHost: h\r\n\r\n")
			resp, err := http.ReadResponse(c.in, nil)
			if err == nil { // the connection may also close before the headers
				var b []byte
				if b, err = io.ReadAll(resp.Body); err == nil {
					t.Fatalf("truncated body %q looked complete", b)
				}
			}
			if r := fixture.reports(); len(r) != 1 {
				t.Fatalf("reported: %v, want once", r)
			}
			if s := fixture.errors.String(); s != "" {
				t.Fatalf("the server logged %q", s)
			}
		})
	}
}

func TestPassUnreachable(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l.Close()
	app, err := forward.New(forward.Upstream{Scheme: "http", Address: l.Addr().String()}, forward.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer app.Close()
	fixture := startPass(t, respondAlways(okResponse))
	fixture.passTo(app)
	c := fixture.dial(t)
	c.write("POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 2\r\n\r\n{")
	resp, body := c.readResponse(t, "POST")
	var doc struct {
		Type, Result string
		Status       int
	}
	if err := json.Unmarshal([]byte(body), &doc); err != nil {
		t.Fatal(err)
	}
	if resp.StatusCode != 502 {
		t.Errorf("status = %v, want 502", resp.StatusCode)
	}
	if doc.Status != 502 {
		t.Errorf("the problem's status = %v, want 502", doc.Status)
	}
	if doc.Type != "about:blank" {
		t.Errorf(`the problem's type = %q, want "about:blank"`, doc.Type)
	}
	if doc.Result != "unreached" {
		t.Errorf(`the problem's result = %q, want "unreached"`, doc.Result)
	}
	if r := fixture.reports(); len(r) != 1 || problem.Of(r[0]).Kind != outcome.Unreached {
		t.Fatalf("reported: %v", r)
	}
	// The unread body must not be parsed as the next request.
	c.write("}POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 2\r\n\r\n{}")
	if b, err := io.ReadAll(c.in); len(b) > 0 || err != nil && !strings.Contains(err.Error(), "reset") {
		t.Errorf("read %q, %v, want the end of the connection", b, err)
	}
	if s := fixture.errors.String(); s != "" {
		t.Errorf("the server logged %q", s)
	}
}

func TestPassClientLeaves(t *testing.T) {
	t.Parallel()
	tests := []struct{ name, send string }{
		{"while the app works", "GET / HTTP/1.1\r\nHost: h\r\n\r\n"},
		{"after a body", "POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 2\r\n\r\n{}"},
		{"in the middle of a body", "POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 200\r\n\r\n{}"},
		{"in the middle of a chunked body", "POST / HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			arrived, left := make(chan bool), make(chan bool)
			fixture := startPass(t, func(c *appConn) {
				for line := ""; line != "\r\n"; {
					line, _ = c.in.ReadString('\n')
				}
				arrived <- true
				io.Copy(io.Discard, c.in)
				close(left)
			})
			c := fixture.dial(t)
			c.write(tt.send)
			<-arrived
			c.Close()
			select {
			case <-left:
			case <-time.After(10 * time.Second):
				t.Fatal("the request to the app was not canceled")
			}
			if n := len(fixture.seen()); n != 0 {
				t.Fatal("the app saw a whole request")
			}
		})
	}
}

func TestPassWebSocket(t *testing.T) {
	t.Parallel()
	const ask = "GET /socket HTTP/1.1\r\nHost: h\r\nConnection: keep-alive, Upgrade\r\nUpgrade: WebSocket\r\nSec-WebSocket-Key: a\r\n\r\n"
	echo := func(c *appConn) {
		c.request()
		c.write("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\nhello")
		io.Copy(c, c.in)
		c.write("bye")
	}
	t.Run("bidirectional traffic and half close", func(t *testing.T) {
		fixture := startPass(t, echo)
		c := fixture.dial(t)
		c.write(ask)
		c.until(t, "\r\n\r\nhello")
		for range 3 {
			c.write("\x81\x05ping\xff")
			c.until(t, "\x81\x05ping\xff")
		}
		c.Conn.(*net.TCPConn).CloseWrite()
		c.until(t, "bye")
		if _, err := c.in.ReadByte(); err != io.EOF {
			t.Fatalf("after the end: %v", err)
		}
		_, header, _ := sortedLines(fixture.seen()[0])
		if !slices.Contains(header, "Upgrade: WebSocket") || !slices.Contains(header, "Connection: Upgrade") {
			t.Fatalf("the app got %q", header)
		}
	})
	t.Run("closeTunnels closes the connection", func(t *testing.T) {
		fixture := startPass(t, echo)
		c := fixture.dial(t)
		c.write(ask)
		c.until(t, "hello")
		fixture.pass.closeTunnels()
		if b, err := io.ReadAll(c.in); err != nil && len(b) > len("bye") {
			t.Fatalf("got %q, %v", b, err)
		}
	})
	t.Run("unexpected 101", func(t *testing.T) {
		fixture := startPass(t, respondAlways("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: h2c\r\n\r\n"))
		for _, ask := range []string{"GET / HTTP/1.1\r\nHost: h\r\n\r\n", ask} {
			c := fixture.dial(t)
			c.write(ask)
			if resp, _ := c.readResponse(t, "GET"); resp.StatusCode != 502 {
				t.Fatalf("got %d, want 502", resp.StatusCode)
			}
		}
	})
}

// Streaming 64 MiB in each direction must not buffer the bodies.
func TestPassLargeBodies(t *testing.T) {
	const size = 64 << 20
	fixture := startPass(t, func(c *appConn) {
		for line := ""; line != "\r\n"; {
			line, _ = c.in.ReadString('\n')
		}
		if n, _ := io.CopyN(io.Discard, c.in, size); n != size {
			return
		}
		c.write("HTTP/1.1 200 OK\r\nContent-Length: 67108864\r\n\r\n")
		io.CopyN(c, zeros{}, size)
	})
	c := fixture.dial(t)
	c.SetDeadline(time.Now().Add(2 * time.Minute))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	c.write("POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 67108864\r\n\r\n")
	if _, err := io.CopyN(c, zeros{}, size); err != nil {
		t.Fatal(err)
	}
	c.until(t, "\r\n\r\n")
	if n, err := io.CopyN(io.Discard, c.in, size); n != size {
		t.Fatalf("%d bytes came back: %v", n, err)
	}
	runtime.ReadMemStats(&after)
	if grown := after.TotalAlloc - before.TotalAlloc; grown > 8<<20 {
		t.Fatalf("%d MiB were allocated", grown>>20)
	}
}

type zeros struct{}

func (zeros) Read(p []byte) (int, error) { clear(p); return len(p), nil }
