package proxy_test

import (
	"io"
	"net/http"
	"strings"
	"testing"
)

func TestRepeatedUnknownOutcomesHoldTheEvent(t *testing.T) {
	t.Parallel()
	const body = `{"id":"e"}`
	onStores(t, func(t *testing.T, open func(*testing.T) store) {
		f := newFixture(t, newApp(t), open(t), acmeRoute(jsonID+"\nmax_unknown_attempts: 3"))
		f.app.reply(500, "")
		for range 3 {
			f.expect(f.acme(body), 500, "failed")
		}
		f.expect(f.acme(body), 503, "held")
	})
}

func TestLargeResponseWithoutDiskSpace(t *testing.T) {
	t.Parallel()
	f := newFixture(t, newApp(t), newMem(), acmeRoute(jsonID))
	f.setMaxSpooled(1 << 20)
	f.app.handle(func(w http.ResponseWriter, req *http.Request) {
		io.CopyN(w, zeros{}, 3<<20)
		if strings.HasSuffix(req.Header.Get("Oncegate-Event"), "truncated") {
			panic(http.ErrAbortHandler)
		}
	})
	f.expect(f.acme(`{"id":"truncated"}`), 502, "unknown")
	for _, result := range []string{"fresh", "replay"} {
		if got := f.expect(f.acme(`{"id":"complete"}`), 200, result); got.body != "" || got.header.Get("Oncegate-Answer") != "stub" {
			t.Errorf("%s: got %d bytes and %v, want a stub", result, len(got.body), got.header)
		}
	}
	if n := f.engine.OnDisk(); n != 0 {
		t.Errorf("%d bytes are left on disk", n)
	}
}

func (f *fixture) getPage() *http.Request {
	req := f.post("/page", "")
	req.Method = http.MethodGet
	return req
}

// A web server that is reloading may close a connection just as its next request arrives.
func TestClosedIdleConnectionFailsNoRequest(t *testing.T) {
	t.Parallel()
	app := newRawApp(t, func(c *rawConn) {
		c.request()
		c.write("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")
		c.in.Peek(1)
	})
	f := startFixture(t, app.url, newMem(), "namespace: shop\n"+acmeRoute(jsonID))
	for req, result := range map[*http.Request]string{f.acme(`{"id":"e"}`): "fresh", f.post("/form", "{}"): "", f.getPage(): ""} {
		f.expect(f.getPage(), 200, "")
		f.expect(req, 200, result)
	}
}

func TestLateBytesAreNotTheNextResponse(t *testing.T) {
	t.Parallel()
	app := newRawApp(t, func(c *rawConn) {
		c.request()
		c.write("HTTP/1.1 304 Not Modified\r\n\r\n")
		c.in.Peek(1)
		c.write("HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nlate")
	})
	f := startFixture(t, app.url, newMem(), "namespace: shop\n"+acmeRoute(jsonID))
	f.expect(f.getPage(), 304, "")
	f.expect(f.acme(`{"id":"e"}`), 304, "failed")
	f.expect(f.getPage(), 304, "")
	f.expect(f.getPage(), 304, "")
}
