package proxy_test

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"
)

// An app is a test server that records requests and sends configurable responses.
type app struct {
	*httptest.Server

	mu      sync.Mutex // guards the fields below
	hits    []hit
	handler http.HandlerFunc // if nil, respond with 200 and the request's number
}

// A hit is a request that the app received.
type hit struct {
	method, target, host string
	header               http.Header
	length               int64
	chunked              bool
	body                 string
}

func (h hit) wantTarget(t testing.TB, want string) {
	t.Helper()
	if h.target != want {
		t.Errorf("the app got target %q, want %q", h.target, want)
	}
}

// wantHeader checks that the header has exactly one value, which is want.
func (h hit) wantHeader(t testing.TB, name, want string) {
	t.Helper()
	if got := h.header[name]; len(got) != 1 || got[0] != want {
		t.Errorf("the app got %s %.300q, want only %.300q", name, got, want)
	}
}

func (h hit) wantBody(t testing.TB, want string) {
	t.Helper()
	if h.body != want {
		t.Errorf("the app got body %.300q, want %.300q", h.body, want)
	}
}

func newApp(t testing.TB) *app {
	a := &app{}
	a.Server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		a.mu.Lock()
		if err == nil {
			a.hits = append(a.hits, hit{r.Method, r.RequestURI, r.Host, r.Header, r.ContentLength, len(r.TransferEncoding) > 0, string(body)})
		}
		n, handler := len(a.hits), a.handler
		a.mu.Unlock()
		if handler != nil {
			r.Body = io.NopCloser(bytes.NewReader(body))
			handler(w, r)
			return
		}
		fmt.Fprintf(w, "response %d", n)
	}))
	a.Config.DisableGeneralOptionsHandler = true
	a.Start()
	t.Cleanup(a.Close)
	return a
}

func (a *app) handle(f http.HandlerFunc) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.handler = f
}

// reply makes the app respond with a fixed status and body.
func (a *app) reply(status int, body string) {
	a.handle(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		io.WriteString(w, body)
	})
}

// hold makes the app block requests until release is called. Each request is sent on
// arrived.
func (a *app) hold(t *testing.T) (arrived <-chan *http.Request, release func()) {
	c, open := make(chan *http.Request, 1000), make(chan struct{})
	release = sync.OnceFunc(func() { close(open) })
	t.Cleanup(release)
	a.handle(func(w http.ResponseWriter, r *http.Request) {
		c <- r
		<-open
		io.WriteString(w, "held")
	})
	return c, release
}

func (a *app) count() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.hits)
}

func (a *app) last(t *testing.T) hit {
	t.Helper()
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.hits) == 0 {
		t.Fatal("nothing reached the app")
	}
	return a.hits[len(a.hits)-1]
}

// take returns and clears the recorded requests.
func (a *app) take() []hit {
	a.mu.Lock()
	defer a.mu.Unlock()
	hits := a.hits
	a.hits = nil
	return hits
}

// A rawApp is a test app that uses sockets directly.
type rawApp struct {
	url string

	mu       sync.Mutex // guards requests
	requests []string   // the method and target of each complete request
}

// A rawConn is a connection of a rawApp or of a test client.
type rawConn struct {
	net.Conn
	in  *bufio.Reader
	app *rawApp
}

// newRawApp starts an app that calls serve for each connection.
func newRawApp(t *testing.T, serve func(*rawConn)) *rawApp {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	a := &rawApp{url: "http://" + l.Addr().String()}
	var wg sync.WaitGroup
	wg.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			wg.Go(func() {
				defer c.Close()
				serve(&rawConn{c, bufio.NewReader(c), a})
			})
		}
	})
	t.Cleanup(func() { l.Close(); wg.Wait() })
	return a
}

// request reads and records one request.
func (c *rawConn) request() (*http.Request, bool) {
	req, err := http.ReadRequest(c.in)
	if err != nil {
		return nil, false
	}
	if _, err := io.Copy(io.Discard, req.Body); err != nil {
		return nil, false
	}
	c.app.mu.Lock()
	defer c.app.mu.Unlock()
	c.app.requests = append(c.app.requests, req.Method+" "+req.RequestURI)
	return req, true
}

// always returns a handler that sends the same response to every request.
func always(response string) func(*rawConn) {
	return func(c *rawConn) {
		for {
			if _, more := c.request(); !more {
				return
			}
			c.write(response)
		}
	}
}

func (c *rawConn) write(s string) { io.WriteString(c, s) }

func (a *rawApp) count() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.requests)
}

// dial opens a raw connection to oncegate.
func (f *fixture) dial() *rawConn {
	f.t.Helper()
	c, err := net.Dial("tcp", f.front.Listener.Addr().String())
	if err != nil {
		f.t.Fatal(err)
	}
	f.t.Cleanup(func() { c.Close() })
	c.SetDeadline(time.Now().Add(30 * time.Second))
	return &rawConn{Conn: c, in: bufio.NewReader(c)}
}

// until reads up to and including the given end.
func (c *rawConn) until(t *testing.T, end string) string {
	t.Helper()
	var b []byte
	for !bytes.HasSuffix(b, []byte(end)) {
		x, err := c.in.ReadByte()
		if err != nil {
			t.Fatalf("read %q, then %v; waiting for %q", b, err, end)
		}
		b = append(b, x)
	}
	return string(b)
}

// readResponse reads one response.
func (c *rawConn) readResponse(t testing.TB) clientResponse {
	t.Helper()
	resp, err := http.ReadResponse(c.in, nil)
	if err != nil {
		return clientResponse{err: err}
	}
	body, err := io.ReadAll(resp.Body)
	return clientResponse{resp.StatusCode, resp.Header.Get("Oncegate-Result"), resp.Header, string(body), err}
}

// raw sends a request given as lines and a body. A Content-Length is added.
func (f *fixture) raw(body string, lines ...string) clientResponse {
	f.t.Helper()
	c := f.dial()
	defer c.Close()
	c.write(strings.Join(lines, "\r\n") + fmt.Sprintf("\r\nContent-Length: %d\r\n\r\n%s", len(body), body))
	return c.readResponse(f.t)
}
