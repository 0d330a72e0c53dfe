package proxy_test

import (
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"
)

func TestFlow(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, open func(*testing.T) store) {
		t.Run("fresh, then replay", func(t *testing.T) {
			f := newFixture(t, newApp(t), open(t), stripeRoute)
			first := f.expect(f.stripe(`{"id":"evt_1"}`), 200, "fresh")
			again := f.expect(f.stripe(`{"id":"evt_1"}`), 200, "replay")
			if first.body != again.body || f.app.count() != 1 {
				t.Errorf("%q, then %q, after %d hits", first.body, again.body, f.app.count())
			}
			if again.header.Get("Idempotent-Replayed") != "true" || first.header.Get("Idempotent-Replayed") != "" {
				t.Error("Idempotent-Replayed must be set on the replay only")
			}
			if n := f.metric(`oncegate_duplicates_total{route="stripe"}`); n != "1" {
				t.Errorf("%s duplicates were counted, want 1", n)
			}
		})
		t.Run("the body reaches the app unchanged", func(t *testing.T) {
			f := newFixture(t, newApp(t), open(t), acmeRoute("key: [{header: X-Id}]"))
			bodies := []string{
				"{}\n", "{\r\n}\r\n", "\xef\xbb\xbf{}", "{\t}", `{"a":"\/\u00e9"}`, "caf\xe9", "", "\x00\xff", strings.Repeat("x", 1<<20),
			}
			for i, body := range bodies {
				for j, one := range []bool{false, true} { // whole, and in chunks of one byte
					if one && len(body) > 100 {
						continue
					}
					req := f.acme(body, "X-Id", fmt.Sprint(i, "-", j), "Content-Type", "text/x; charset=iso-8859-1")
					if one {
						req.Body, req.ContentLength = io.NopCloser(oneByte{strings.NewReader(body)}), -1
					}
					f.expect(req, 200, "fresh")
					got := f.app.last(t)
					if got.body != body || got.header.Get("Content-Type") != "text/x; charset=iso-8859-1" {
						t.Errorf("body %d: the app got %.40q as %q", i, got.body, got.header.Get("Content-Type"))
					}
					if got.length != int64(len(body)) || got.chunked {
						t.Errorf("body %d: Content-Length = %d (chunked: %v), want %d", i, got.length, got.chunked, len(body))
					}
				}
			}
		})
	})
}

type oneByte struct{ io.Reader }

func (o oneByte) Read(p []byte) (int, error) { return o.Reader.Read(p[:min(1, len(p))]) }

func TestEventAndAttemptHeaders(t *testing.T) {
	t.Parallel()
	f := newFixture(t, newApp(t), newMem(), acmeRoute("key: [{json: /id}]\nscope: s"))
	random := make([]byte, 2000)
	rand.Read(random)
	long := base64.RawURLEncoding.EncodeToString(random)
	for id, want := range map[string]string{
		"evt_1":                  "s:evt_1",
		"a b/c%":                 "s:a%20b%2Fc%25",
		"ünï\u0001":              "s:%C3%BCn%C3%AF%01",
		"#7":                     "s:%237",
		strings.Repeat("x", 256): "s:" + strings.Repeat("x", 256),
		long:                     "s:sha256-" + sha(long),
		strings.Repeat("x", 257): "s:sha256-" + sha(strings.Repeat("x", 257)),
	} {
		body, err := json.Marshal(map[string]string{"id": id})
		if err != nil {
			t.Fatal(err)
		}
		f.expect(f.acme(string(body)), 200, "fresh")
		if got := f.app.last(t).header["Oncegate-Event"]; len(got) != 1 || got[0] != want {
			t.Errorf("ID %.20q: Oncegate-Event = %.100q, want %.100q", id, got, want)
		}
	}
	t.Run("a number and a string are different keys", func(t *testing.T) {
		f.expect(f.acme(`{"id":7}`), 200, "fresh")
		if got := f.app.last(t).header.Get("Oncegate-Event"); got != "s:#7" {
			t.Errorf("got %q", got)
		}
	})
	t.Run("the attempt's number", func(t *testing.T) {
		f.app.reply(500, "")
		for _, want := range []string{"1", "2", "3"} {
			f.expect(f.acme(`{"id":"evt_n"}`), 500, "failed")
			if got := f.app.last(t).header["Oncegate-Attempt"]; len(got) != 1 || got[0] != want {
				t.Errorf("got %q, want %s", got, want)
			}
		}
		f.app.handle(nil)
	})
	t.Run("forged Oncegate headers are removed", func(t *testing.T) {
		forged := []string{"Oncegate-Event", "Oncegate_Event", "oncegate-event", "ONCEGATE_ATTEMPT", "Oncegate.Attempt", "Oncegate-Anything", "oncegate_Result"}
		header := []string{"POST /hooks/acme HTTP/1.1", "Host: h", "X-Sig: " + mac(secret, `{"id":"evt_2"}`)}
		pass := []string{"POST /other HTTP/1.1", "Host: h"}
		for _, name := range forged {
			header, pass = append(header, name+": forged"), append(pass, name+": forged")
		}
		for _, lines := range [][]string{header, pass} {
			if resp := f.raw(`{"id":"evt_2"}`, lines...); resp.status != 200 {
				t.Fatalf("got %d %v", resp.status, resp.err)
			}
			for name, values := range f.app.last(t).header {
				if strings.Contains(strings.Join(values, " "), "forged") {
					t.Errorf("%s: the app got %s: %s", lines[0], name, values)
				}
			}
		}
	})
}

func TestRequestUntouched(t *testing.T) {
	t.Parallel()
	f := newFixture(t, newApp(t), newMem(), acmeRoute("key: [{header: X-Id}]\nalso_page: true"))
	ask := func(id, first string, more ...string) clientResponse {
		return f.raw("{}", append([]string{first, "X-Id: " + id, "X-Sig: " + mac(secret, "{}")}, more...)...)
	}
	t.Run("Host, X-Forwarded-* and other headers", func(t *testing.T) { testHeadersAreForwarded(t, ask, f) })
	t.Run("the target, byte for byte", func(t *testing.T) {
		for i, target := range []string{"/hooks/acme?a=%zz&b;c", "/hooks/acme/", "/hooks/acme?", "/hooks/acme?a=%2f+%41"} {
			if resp := ask(fmt.Sprint("48-", i), "POST "+target+" HTTP/1.1", "Host: h"); resp.status != 200 || resp.result != "fresh" {
				t.Errorf("%s: got %d %q %v %s", target, resp.status, resp.result, resp.err, resp.body)
			} else if got := f.app.last(t).target; got != target {
				t.Errorf("%s became %s", target, got)
			}
		}
		if got := f.app.last(t).host; got != "h" {
			t.Errorf("the host became %q", got)
		}
	})
	t.Run("no URL variant bypasses the route", func(t *testing.T) { testNoVariantBypassesRoute(t, f) })
	t.Run("methods", func(t *testing.T) { testMethods(t, f) })
	t.Run("GET with a body or a method override", func(t *testing.T) {
		before := f.app.count()
		for _, method := range []string{"GET", "HEAD", "OPTIONS"} {
			with := f.post("/hooks/acme", `{"id":"1"}`)
			streamed := f.post("/hooks/acme", `{"id":"1"}`)
			streamed.ContentLength = -1
			pretends := f.post("/hooks/acme?id=1", "", "X_http_method-override", "POST")
			for _, req := range []*http.Request{with, streamed, pretends} {
				req.Method = method
				if resp := f.expect(req, 405, "malformed"); resp.header.Get("Allow") != "POST" {
					t.Errorf("%s: Allow = %q", method, resp.header["Allow"])
				}
			}
		}
		f.wantHits(before)
	})
	t.Run("oncegate handles Expect itself", func(t *testing.T) {
		c := f.dial()
		c.write("POST /hooks/acme HTTP/1.1\r\nHost: h\r\nX-Id: e\r\nX-Sig: " + mac(secret, "{}") + "\r\nExpect: 100-continue\r\nContent-Length: 2\r\n\r\n")
		line, _ := c.in.ReadString('\n')
		if line != "HTTP/1.1 100 Continue\r\n" {
			t.Fatalf("got %q", line)
		}
		c.in.ReadString('\n')
		c.write("{}")
		if resp := c.readResponse(t); resp.status != 200 || f.app.last(t).header.Get("Expect") != "" {
			t.Errorf("got %d %v; the app received Expect %q", resp.status, resp.err, f.app.last(t).header["Expect"])
		}
		c = f.dial()
		c.write("POST /hooks/acme HTTP/1.1\r\nHost: h\r\nX-Id: e\r\nExpect: 100-continue\r\nContent-Length: 2\r\n\r\n")
		if resp := c.readResponse(t); resp.status != 401 {
			t.Errorf("unsigned request: got %d %v, want 401 without 100 Continue", resp.status, resp.err)
		}
	})
	t.Run("deadlines do not carry over to the next request", testDeadlinesDoNotCarryOver)
}

func testHeadersAreForwarded(t *testing.T, ask func(id string, first string, more ...string) clientResponse, f *fixture) {
	lines := []string{
		"Host: Pub.Example:8443", "X-Forwarded-For: 1.2.3.4", "X-Forwarded-For: 5.6.7.8", "X-Forwarded-Proto: https",
		"X-Forwarded-Host: a", "Forwarded: for=1.2.3.4", "X-Real-Ip: 1.2.3.4", "Cookie: a=1", "Cookie: b=2",
		"Traceparent: 00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01", "Content-Encoding: br",
	}
	if resp := ask("76", "POST /hooks/acme HTTP/1.1", lines...); resp.status != 200 {
		t.Fatalf("got %d %v", resp.status, resp.err)
	}
	got := f.app.last(t)
	if got.host != "Pub.Example:8443" {
		t.Errorf("Host is %q", got.host)
	}
	want := http.Header{
		"X-Id": {"76"}, "X-Sig": {mac(secret, "{}")}, "Content-Length": {"2"},
		"Oncegate-Event": {"acme:76"}, "Oncegate-Attempt": {"1"},
	}
	for _, line := range lines[1:] {
		name, value, _ := strings.Cut(line, ": ")
		want[name] = append(want[name], value)
	}
	want["X-Forwarded-For"] = []string{"1.2.3.4, 5.6.7.8, 127.0.0.1"}
	for name, values := range want {
		if fmt.Sprint(got.header[name]) != fmt.Sprint(values) {
			t.Errorf("%s is %q, want %q", name, got.header[name], values)
		}
	}
	for name := range got.header {
		if want[name] == nil {
			t.Errorf("the app got an unexpected header %s: %q", name, got.header[name])
		}
	}
}

func testNoVariantBypassesRoute(t *testing.T, f *fixture) {
	before := f.app.count()
	for _, target := range []string{
		"/hooks/acme", "/hooks/acme/", "//hooks/acme", "/hooks%2Facme", "/hooks%2facme", "/x/../hooks/acme", "/hooks/acme%00", "/index.php/hooks/acme",
		"/index.phphooks/acme", "http://h/hooks/acme", "https://h/hooks//acme", "/hooks/acme?x", "/hooks/acme#x", "/%68ooks/acme", "/hooks/x/%2e%2e/acme",
		"/hooks/acme;x", "/hooks/acme%2500", "/hooks\\acme", "/hooks/acme%0a", "/app.php/hooks/acme", "/?/hooks/acme",
	} {
		if resp := f.raw("{}", "POST "+target+" HTTP/1.1", "Host: h", "X-Id: 1"); resp.status != 401 || resp.result != "unverified" {
			t.Errorf("%s: got %d %q %v", target, resp.status, resp.result, resp.err)
		}
	}
	for _, target := range []string{"http:/hooks/acme", "x:hooks/acme"} {
		if resp := f.raw("{}", "POST "+target+" HTTP/1.1", "Host: h", "X-Id: 1", "X-Sig: "+mac(secret, "{}")); resp.status != 400 {
			t.Errorf("%s: got %d %q %v", target, resp.status, resp.result, resp.err)
		}
	}
	f.wantHits(before)
	for _, target := range []string{"/HOOKS/acme", "/hooks/acme/x", "/hooks/acmes"} {
		resp := f.raw("{}", "POST "+target+" HTTP/1.1", "Host: h")
		if resp.status != 200 || resp.result != "" {
			t.Errorf("%s: got %d %q, want it passed through", target, resp.status, resp.result)
		}
		f.app.last(t).wantTarget(t, target)
	}
}

func testMethods(t *testing.T, f *fixture) {
	for _, method := range []string{"GET", "HEAD", "OPTIONS"} {
		req := f.post("/hooks/acme?hub.challenge=x", "")
		req.Method = method
		f.expect(req, 200, "")
		if got := f.app.last(t); got.method != method || got.target != "/hooks/acme?hub.challenge=x" {
			t.Errorf("the app got %s %s", got.method, got.target)
		}
	}
	before := f.app.count()
	for _, method := range []string{"PUT", "DELETE", "PATCH", "PURGE", "post"} {
		req := f.acme("{}", "X-Id", "405")
		req.Method = method
		if resp := f.expect(req, 405, "malformed"); resp.header.Get("Allow") != "POST" {
			t.Errorf("%s: Allow = %q", method, resp.header["Allow"])
		}
	}
	f.wantHits(before)
}

func testDeadlinesDoNotCarryOver(t *testing.T) {
	t.Parallel()
	const soon = 2 * time.Second
	f := newFixture(t, newApp(t), newMem(), acmeRoute(jsonID+"\nwait: 50s"))
	f.handler.SetTimes(soon, soon)
	c := f.dial()
	body := `{"id":"evt_0"}`
	ask := "POST /hooks/acme HTTP/1.1\r\nHost: h\r\nX-Sig: " + mac(secret, body) + "\r\nContent-Length: 14\r\n\r\n" + body
	for i, request := range []string{ask, "GET /pass HTTP/1.1\r\nHost: h\r\n\r\n", ask} {
		c.write(request)
		if resp := c.readResponse(t); resp.status != 200 {
			t.Fatalf("request %d: %d %v", i, resp.status, resp.err)
		}
		time.Sleep(soon * 5 / 4) // past the request's deadlines
	}
	arrived, release := f.app.hold(t)
	first := f.sendAsync(f.acme(`{"id":"evt_1"}`))
	<-arrived
	second := f.sendAsync(f.acme(`{"id":"evt_1"}`))
	f.inFlight(2)
	time.Sleep(soon * 5 / 4)
	release()
	if resp := <-first; resp.result != "fresh" {
		t.Errorf("the first got %d %q %v", resp.status, resp.result, resp.err)
	}
	if resp := <-second; !sameResult(resp.result, "replay") {
		t.Errorf("the second got %d %q %v", resp.status, resp.result, resp.err)
	}
}
