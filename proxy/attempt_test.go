package proxy_test

import (
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"oncegate/internal/testenv"
	"oncegate/lock"
)

// A failure describes an unsuccessful attempt and its expected result.
type failure struct {
	name        string
	response    func(w http.ResponseWriter, r *http.Request)
	url         func(t *testing.T) string // overrides the app's URL
	status      int
	result      string
	state       lock.State
	cause       lock.Cause
	mayStillRun bool // the app may still be running
	waits       bool // the attempt ends at app_limit
}

func failures() []failure {
	gone := func(*testing.T) string { return "http://127.0.0.1:1" }
	abort := func(w http.ResponseWriter, _ *http.Request) { panic(http.ErrAbortHandler) }
	return []failure{
		{name: "500", response: func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(500) }, status: 500, result: "failed", state: lock.StateUnknown, cause: lock.CauseResponded},
		{name: "404", response: func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(404) }, status: 404, result: "failed", state: lock.StateReleased, cause: lock.CauseResponded},
		{name: "connection refused", url: gone, status: 502, result: "unreached", state: lock.StateReleased, cause: lock.CauseUnsent},
		{name: "unknown host", url: func(*testing.T) string { return "http://nowhere.invalid:80" }, status: 502, result: "unreached", state: lock.StateReleased, cause: lock.CauseUnsent},
		{name: "server without TLS", url: func(t *testing.T) string {
			return strings.Replace(newRawApp(t, func(c *rawConn) { c.write("HTTP/1.1 200 OK\r\n\r\n") }).url, "http:", "https:", 1)
		}, status: 502, result: "unreached", state: lock.StateReleased, cause: lock.CauseUnsent},
		{name: "untrusted certificate", url: func(t *testing.T) string {
			return newTLS(t)
		}, status: 502, result: "unreached", state: lock.StateReleased, cause: lock.CauseUnsent},
		{name: "timeout", waits: true, response: func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }, status: 504, result: "unknown", state: lock.StateUnknown, cause: lock.CauseTimeout},
		{name: "reset before the response", response: abort, status: 502, result: "unknown", state: lock.StateUnknown, cause: lock.CauseBroken, mayStillRun: true},
		{name: "reset during the response", response: func(w http.ResponseWriter, r *http.Request) {
			io.WriteString(w, "part")
			w.(http.Flusher).Flush()
			abort(w, r)
		}, status: 502, result: "unknown", state: lock.StateUnknown, cause: lock.CauseBroken, mayStillRun: true},
		{name: "truncated error response", response: func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Length", "100")
			w.WriteHeader(400)
			io.WriteString(w, "part")
			w.(http.Flusher).Flush()
			abort(w, r)
		}, status: 502, result: "unknown", state: lock.StateUnknown, cause: lock.CauseBroken, mayStillRun: true},
	}
}

// fixtures starts two replicas with the given app_limit. The first one encounters the
// failure.
func (f failure) fixtures(t *testing.T, s store, limit string) (one, other *fixture) {
	route := jsonID + "\nwait: 50ms\n"
	a := newApp(t)
	if f.waits {
		limit = "2s"
		route = jsonID + "\nwait: 20s\n" // in the store, the limit ends a moment after the request's
	}
	yaml := "namespace: shop\n" + limitedRoute(route, limit)
	url := a.URL
	if f.url != nil {
		url = f.url(t)
	}
	if f.response != nil {
		a.handle(f.response)
	}
	other = startFixture(t, a.URL, s, yaml)
	one = startFixture(t, url, s, yaml)
	one.app, other.app = a, a
	return one, other
}

// TestFailures checks the sender's response and the claim's state for each kind of failure,
// with real connections and on every store. Package engine tests the other statuses.
func TestFailures(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, open func(*testing.T) store) {
		for _, f := range failures() {
			t.Run(f.name+": the sender's next try is the next attempt", func(t *testing.T) {
				one, other := f.fixtures(t, open(t), "0s")
				resp := one.expect(one.acme(`{"id":"evt_1"}`), f.status, f.result)
				if f.waits {
					testenv.Eventually(t, "the app has the request", func() bool { return one.app.count() == 1 })
				}
				if f.result != "failed" && resp.header.Get("Retry-After") == "" {
					t.Error("no Retry-After")
				}
				if c := one.claim("acme"); c.State != f.state || c.Cause != f.cause {
					t.Errorf("the claim is %s (%s), want %s (%s)", c.State, c.Cause, f.state, f.cause)
				}
				hits := other.app.count()
				other.app.handle(nil)
				other.expect(other.acme(`{"id":"evt_1"}`), 200, "fresh")
				other.expect(other.acme(`{"id":"evt_1"}`), 200, "replay")
				other.wantHits(hits + 1)
				if got := other.app.last(t).header.Get("Oncegate-Attempt"); got != "2" {
					t.Errorf("Oncegate-Attempt = %q, want 2", got)
				}
				want := "0"
				if f.state == lock.StateUnknown {
					want = "1"
				}
				if got := other.metric(`oncegate_possible_second_runs_total{scope="acme"}`); got != want {
					t.Errorf("%s second runs were counted, want %s", got, want)
				}
			})
			t.Run(f.name+": no retry while the app may still be running", func(t *testing.T) {
				one, other := f.fixtures(t, open(t), "60s")
				began := time.Now()
				one.expect(one.acme(`{"id":"evt_1"}`), f.status, f.result)
				other.app.handle(nil)
				hits := other.app.count()
				if !f.mayStillRun {
					other.expect(other.acme(`{"id":"evt_1"}`), 200, "fresh")
					return
				}
				resp := other.expect(other.acme(`{"id":"evt_1"}`), 503, "settling")
				if after, _ := strconv.Atoi(resp.header.Get("Retry-After")); after > 60 || after < 59-int(time.Since(began).Seconds()) {
					t.Errorf("Retry-After = %d, want the remainder of the 60 s app_limit", after)
				}
				other.wantHits(hits)
			})
		}
	})
}

func TestAppResponses(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, open func(*testing.T) store) {
		t.Run("non-2xx responses are relayed but not stored", func(t *testing.T) {
			f := newFixture(t, newApp(t), open(t), acmeRoute(jsonID))
			for _, status := range []int{300, 301, 302, 303, 304, 307, 308, 400, 401, 404, 409, 410, 419, 422, 425, 429, 499, 500, 502, 503, 504, 599} {
				send := func() *http.Request { return f.acme(fmt.Sprintf(`{"id":"evt_%d"}`, status)) }
				f.app.handle(func(w http.ResponseWriter, _ *http.Request) {
					w.Header().Set("Location", f.url+"/elsewhere")
					w.Header().Set("Retry-After", "7")
					w.WriteHeader(status)
					if status != 304 {
						fmt.Fprint(w, "no: ", status)
					}
				})
				hits := f.app.count()
				resp := f.expect(send(), status, "failed")
				wantHeader(t, resp.header, "Location", f.url+"/elsewhere")
				wantHeader(t, resp.header, "Retry-After", "7")
				if status != 304 {
					resp.wantBody(t, fmt.Sprint("no: ", status))
				}
				f.app.handle(nil)
				second := f.expect(send(), 200, "fresh")
				if third := f.expect(send(), 200, "replay"); third.body != second.body {
					t.Errorf("%d: %q, then %q", status, second.body, third.body)
				}
				f.wantHits(hits + 2)
			}
		})
		t.Run("a POST is sent once, whatever its headers", func(t *testing.T) { testPOSTIsSentOnce(t, open) })
		t.Run("a truncated response makes the outcome unknown", func(t *testing.T) {
			for _, response := range []string{
				"HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\n" + strings.Repeat("x", 40),
				"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n",
				"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n0\r\n",
				"HTTP/1.1 200 OK\r\nContent-Le", "HTTP/1.1 2", "HTTP/1.1 100 Continue\r\n\r\n", "nonsense\r\n\r\n",
			} {
				raw := newRawApp(t, func(c *rawConn) { c.request(); c.write(response) })
				f := startFixture(t, raw.url, open(t), "namespace: shop\n"+acmeRoute(jsonID))
				f.expect(f.acme(`{"id":"evt_1"}`), 502, "unknown")
				c := f.claim("acme")
				if c.State != lock.StateUnknown || c.Cause != lock.CauseBroken {
					t.Errorf("%.40q: the claim is %s (%s), want unknown (broken)", response, c.State, c.Cause)
				}
				if c.Response.Status != 0 {
					t.Errorf("%.40q: stored status = %d, want none", response, c.Response.Status)
				}
				if resp := f.send(f.post("/pass", "{}")); resp.err == nil && resp.status != 502 {
					t.Errorf("%.40q: truncated pass-through response looked complete: %d %q", response, resp.status, resp.body)
				}
				if n := raw.count(); n != 2 {
					t.Errorf("%d requests reached the app, want 2", n)
				}
			}
		})
	})
	t.Run("a connection that the app closed is noticed before anything is sent", testClosedConnectionIsDetected)
	t.Run("1xx responses and trailers are dropped", test1xxAndTrailersAreDropped)
	t.Run("connection errors are classified in the log", testConnectionErrorClasses)
	t.Run("the route overrides statuses", testStatusOverrides)
}

func testPOSTIsSentOnce(t *testing.T, open func(*testing.T) store) {
	for _, path := range []string{"/hooks/acme", "/handshake", "/observed", "/pass"} {
		for _, name := range []string{"Idempotency-Key", "X-Idempotency-Key", "X-Other"} {
			for _, body := range []string{`{"id":"x"}`, ""} {
				// The app responds to a GET, and disconnects after reading any other request.
				raw := newRawApp(t, func(c *rawConn) {
					if req, ok := c.request(); ok && req.Method == http.MethodGet {
						c.write("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok")
						c.request()
					}
				})
				f := startFixture(t, raw.url, open(t), "namespace: shop\n"+presetYAML("shaker", "handshakes: [{name: h, when: {header: X-Id, present: true}}]")+acmeRoute("key: [{header: X-Id}]")+`
  handshake: {path: /handshake, provider: shaker, verify: none, key: [{header: X-Id}]}
  observed: {path: /observed, verify: none, key: [{header: X-Id}], mode: observe}
`)
				if resp := f.send(f.getPage()); resp.status != 200 {
					t.Fatalf("page response = %+v, want 200", resp)
				}
				resp := f.send(f.post(path, body, "X-Id", "1", name, "k", "X-Sig", mac(secret, body)))
				if resp.status != 502 || raw.count() != 2 {
					t.Errorf("%s, %s, body %q: %d %q; the app read %d requests, want the first and one more", path, name, body, resp.status, resp.result, raw.count())
				}
				if path == "/hooks/acme" {
					if c := f.claim("acme"); c.State != lock.StateUnknown {
						t.Errorf("the claim is %s", c.State)
					}
				}
			}
		}
	}
}

func testClosedConnectionIsDetected(t *testing.T) {
	closed := make(chan bool)
	raw := newRawApp(t, func(c *rawConn) {
		if _, ok := c.request(); ok {
			c.write("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok")
			c.Close()
			closed <- true
		}
	})
	f := startFixture(t, raw.url, newMem(), "namespace: shop\n"+acmeRoute(jsonID))
	for i := range 50 {
		f.expect(f.acme(fmt.Sprintf(`{"id":"evt_%d"}`, i)), 200, "fresh")
		<-closed
	}
}

func test1xxAndTrailersAreDropped(t *testing.T) {
	raw := newRawApp(t, always("HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\nHTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\nTrailer: X-Sum\r\n\r\n2\r\nok\r\n0\r\nX-Sum: 1\r\n\r\n"))
	f := startFixture(t, raw.url, newMem(), "namespace: shop\n"+acmeRoute(jsonID))
	c := f.dial()
	body := `{"id":"evt_1"}`
	c.write("POST /hooks/acme HTTP/1.1\r\nHost: h\r\nX-Sig: " + mac(secret, body) + "\r\nContent-Length: 14\r\n\r\n" + body)
	head := c.until(t, "\r\n\r\nok")
	if !strings.HasPrefix(head, "HTTP/1.1 200 OK\r\n") {
		t.Errorf("response = %q, want it to start with status 200", head)
	}
	if want := "Content-Length: 2\r\n"; !strings.Contains(head, want) {
		t.Errorf("the response lacks %q:\n%s", want, head)
	}
	if strings.Contains(head, "Trailer") {
		t.Errorf("the response must not contain Trailer:\n%s", head)
	}
}

func testConnectionErrorClasses(t *testing.T) {
	for url, class := range map[string]string{newTLS(t): "tls", "http://nowhere.invalid:80": "dns", "http://127.0.0.1:1": "refused", "http+unix:/nowhere.sock": "refused"} {
		f := startFixture(t, url, newMem(), "namespace: shop\n"+acmeRoute(jsonID))
		f.expect(f.acme(`{"id":"evt_1"}`), 502, "unreached")
		testenv.Eventually(t, "the log has the class "+class, func() bool { return strings.Contains(f.log.String(), `"error":"`+class+`"`) })
	}
}

func testStatusOverrides(t *testing.T) {
	f := newFixture(t, newApp(t), newMem(), acmeRouteFrom("statuses: {unverified: 500, unkeyed: 410, malformed: 444, mismatch: 423, unknown: 503}", jsonID+"\non_mismatch: reject\nmax_body: 100B"))
	f.expect(f.post("/hooks/acme", "{}"), 500, "unverified")
	f.expect(f.acme("{}"), 410, "unkeyed")
	f.expect(f.acme("{"), 444, "malformed")
	f.expect(f.acme(strings.Repeat("x", 101)), 413, "malformed")
	put := f.acme("{}")
	put.Method = "PUT"
	f.expect(put, 405, "malformed")
	f.expect(f.acme(`{"id":"evt_1"}`), 200, "fresh")
	f.expect(f.acme(`{"id":"evt_1","x":1}`), 423, "mismatch")
	f.app.handle(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	if resp := f.expect(f.acme(`{"id":"evt_2"}`), 503, "unknown"); !slices.Equal(resp.header["Retry-After"], []string{"5"}) {
		t.Errorf("Retry-After is %q", resp.header["Retry-After"])
	}
}

// newTLS returns the URL of a server with an untrusted certificate.
func newTLS(t *testing.T) string {
	s := httptest.NewUnstartedServer(http.NotFoundHandler())
	s.Config.ErrorLog = log.New(io.Discard, "", 0)
	s.StartTLS()
	t.Cleanup(s.Close)
	return s.URL
}
