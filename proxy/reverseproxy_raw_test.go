package proxy

import (
	"bufio"
	"bytes"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"oncegate/config"
	"oncegate/proxy/internal/passthrough"
	"oncegate/transport/clientconn"
	"oncegate/transport/forward"
)

// A passRig is a client, a pass and an app at the level of their sockets.
type passRig struct {
	front  *Server
	pass   *passthrough.ReverseProxy
	errors *lockedBuffer // what net/http's server logged

	mu       sync.Mutex // guards all below
	requests []string   // that the app read whole
	reported []error
}

// An appConn is one connection to the app.
type appConn struct {
	net.Conn
	in  *bufio.Reader
	rig *passRig
}

// startPass puts a pass in front of an app that serves each connection so.
func startPass(t *testing.T, serve func(*appConn)) *passRig {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	rig := &passRig{errors: new(lockedBuffer)}
	var wg sync.WaitGroup
	wg.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			wg.Go(func() {
				defer c.Close()
				serve(&appConn{c, bufio.NewReader(c), rig})
			})
		}
	})
	app, err := forward.New(forward.Upstream{Scheme: "http", Address: l.Addr().String(), IdleTimeout: time.Minute}, forward.Options{})
	if err != nil {
		t.Fatal(err)
	}
	rig.passTo(app)
	rig.front = StartServer(t, rig, rig.errors)
	t.Cleanup(func() {
		rig.pass.CloseTunnels()
		rig.front.Close()
		app.Close()
		l.Close()
		wg.Wait()
	})
	return rig
}

func (r *passRig) passTo(app forward.Streamer) {
	r.pass = passthrough.New(app, passthrough.Options{Report: func(_ *http.Request, err error) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.reported = append(r.reported, err)
	}})
}

func (r *passRig) ServeHTTP(to http.ResponseWriter, req *http.Request) {
	c := new(config.Config)
	r.pass.Serve(to, req, c, clientconn.NewPacedBody(to, req, r.pass.Pace(c)))
}

// request reads a whole request from the client's side and writes it down.
func (c *appConn) request() (string, bool) {
	var seen strings.Builder
	req, err := http.ReadRequest(bufio.NewReader(io.TeeReader(oneByte{c.in}, &seen)))
	if err != nil {
		return "", false
	}
	if _, err := io.Copy(io.Discard, req.Body); err != nil {
		return "", false
	}
	c.rig.mu.Lock()
	defer c.rig.mu.Unlock()
	c.rig.requests = append(c.rig.requests, seen.String())
	return seen.String(), true
}

func (c *appConn) say(s string) { io.WriteString(c, s) }

// oneByte keeps the reader above it from taking more than its request.
type oneByte struct{ io.Reader }

func (o oneByte) Read(p []byte) (int, error) { return o.Reader.Read(p[:1]) }

func (r *passRig) seen() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.requests)
}

func (r *passRig) reports() []error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.reported)
}

// dial connects a client that says and hears raw bytes.
func (r *passRig) dial(t *testing.T) *rawClient {
	t.Helper()
	c, err := net.Dial("tcp", r.front.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	c.SetDeadline(time.Now().Add(30 * time.Second))
	return &rawClient{c, bufio.NewReader(c)}
}

type rawClient struct {
	net.Conn
	in *bufio.Reader
}

func (c *rawClient) say(s string) { io.WriteString(c, s) }

// until reads up to and including the given end.
func (c *rawClient) until(t *testing.T, end string) string {
	t.Helper()
	var b []byte
	for !bytes.HasSuffix(b, []byte(end)) {
		x, err := c.in.ReadByte()
		if err != nil {
			t.Fatalf("heard %q, then %v; waiting for %q", b, err, end)
		}
		b = append(b, x)
	}
	return string(b)
}

// answer reads one answer.
func (c *rawClient) answer(t *testing.T, method string) (*http.Response, string) {
	t.Helper()
	resp, err := http.ReadResponse(c.in, &http.Request{Method: method})
	if err != nil {
		t.Fatal(err)
	}
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp, string(b)
}

// A lockedBuffer is a log that may be read while it is written.
type lockedBuffer struct {
	mu sync.Mutex // guards b
	b  bytes.Buffer
}

func (b *lockedBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.Write(p)
}

func (b *lockedBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.String()
}

const okAnswer = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"

// sayAlways answers every request alike.
func sayAlways(answer string) func(*appConn) {
	return func(c *appConn) {
		for {
			if _, more := c.request(); !more {
				return
			}
			c.say(answer)
		}
	}
}
