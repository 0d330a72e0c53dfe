package proxy_test

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"net/url"
	"path"
	"strconv"
	"strings"
	"testing"
	"time"

	"oncegate/internal/testenv"
)

// FuzzHandler sends arbitrary requests. The handler must not panic, and the app's webhook
// must receive only signed and claimed events, each at most once.
func FuzzHandler(fuzz *testing.F) {
	const body = `{"id":"evt_1"}`
	for _, seed := range []struct{ target, header, body string }{
		{"/hooks/acme", "X-A: b", body}, {"//hooks/./acme/?a", "X-A: b", "{}"}, {"/hooks%2Facme%00", "Connection: X-Sig", body},
		{"/index.php/hooks/acme", "Transfer-Encoding: chunked", "2\r\n{}\r\n0\r\n\r\n"}, {"http://x/hooks/acme", "X_Sig: a\r\nOncegate_Event: b", ""},
		{"/other", "Upgrade: h2c\r\nConnection: Upgrade", ""}, {"/hooks/acme", "Expect: 100-continue\r\nContent-Type: application/x-www-form-urlencoded", "id=1"},
		{"x:hooks/acme", "X-Sig: zz\r\nX-Sig: 00", "\x00"}, {"*", "X-A: b", ""}, {"/hooks/acme#", "Content-Encoding: gzip", "\x1f\x8b"},
	} {
		fuzz.Add(seed.target, seed.header, seed.body, false)
		fuzz.Add(seed.target, seed.header, seed.body, true)
	}
	f := newFixture(fuzz, newApp(fuzz), newMem(), acmeRoute(jsonID+"\nmax_body: 4KiB"))
	events := map[string]bool{} // events that have reached the app
	fuzz.Fuzz(func(t *testing.T, target, header, body string, sign bool) {
		if sign {
			header += "\r\nX-Sig: " + mac(secret, body)
		}
		for range 2 {
			f.sendFuzzed(t, target, header, body)
		}
		testenv.Eventually(t, "no delivery is in flight", func() bool { n, _ := f.engine.InFlight(); return n == 0 })
		if strings.Contains(f.log.Take(), "panic") {
			t.Error("the handler panicked")
		}
		for _, hit := range f.app.take() {
			event := hit.header.Get("Oncegate-Event")
			if event == "" {
				if hit.method == http.MethodPost && routed(hit.target) {
					t.Errorf("the app got %s %s without a claim", hit.method, hit.target)
				}
				continue
			}
			if hit.header.Get("X-Sig") != mac(secret, hit.body) {
				t.Errorf("the app got %q without a valid signature", hit.body)
			}
			if events[event] {
				t.Errorf("%s reached the app twice", event)
			}
			events[event] = true
			for name := range hit.header {
				folded := strings.ToLower(strings.ReplaceAll(name, "_", "-"))
				if strings.HasPrefix(folded, "oncegate-") && name != "Oncegate-Event" && name != "Oncegate-Attempt" {
					t.Errorf("the app got %s", name)
				}
			}
		}
	})
}

// sendFuzzed sends a possibly malformed request and discards the response.
func (f *fixture) sendFuzzed(t *testing.T, target, header, body string) {
	c, err := net.Dial("tcp", f.front.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	c.SetDeadline(time.Now().Add(5 * time.Second))
	io.WriteString(c, "POST "+target+" HTTP/1.1\r\nHost: h\r\nConnection: close\r\n"+header+"\r\n")
	if !strings.Contains(strings.ToLower(header), "transfer-encoding") {
		io.WriteString(c, "Content-Length: "+strconv.Itoa(len(body))+"\r\n")
	}
	io.WriteString(c, "\r\n"+body)
	c.(*net.TCPConn).CloseWrite()
	if resp, err := http.ReadResponse(bufio.NewReader(c), nil); err == nil {
		io.Copy(io.Discard, resp.Body)
		resp.Body.Close()
	}
	c.Close()
}

// routed reports whether a simple router would send target to the webhook handler.
func routed(target string) bool {
	if i := strings.IndexAny(target, "?#"); i >= 0 {
		target = target[:i]
	}
	decoded, err := url.PathUnescape(target)
	return err == nil && path.Clean("/"+decoded) == "/hooks/acme"
}
