//go:build integration

package proxy_test

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"oncegate/internal/testenv"
	"oncegate/lock/store/memstore"
)

// uploads is a PHP app that prints the length and hash of the body.
const uploads = `<?php
file_put_contents(__DIR__ . '/runs', 'x', FILE_APPEND);
echo $_SERVER['CONTENT_LENGTH'], ' ', hash('sha256', file_get_contents('php://input'));`

// startUploads starts PHP-FPM with three workers. It returns the upstream URL and a function
// that counts the app's runs.
func startUploads(t *testing.T) (url string, runs func() int) {
	t.Helper()
	root := testenv.Dir(t)
	for name, text := range map[string]string{"/index.php": uploads, "/runs": ""} {
		if err := os.WriteFile(root+name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Chmod(root+"/runs", 0o666); err != nil {
		t.Fatal(err)
	}
	fpm := testenv.PHPFPM(t, testenv.Pool{Children: 3})
	return "fcgi+unix:" + fpm.Socket + "?root=" + root, func() int {
		b, err := os.ReadFile(root + "/runs")
		if err != nil {
			t.Fatal(err)
		}
		return len(b)
	}
}

// A request goes to PHP-FPM only when its body is complete, so slow clients cannot occupy
// workers.
func TestUploads(t *testing.T) {
	url, runs := startUploads(t)
	start := func(t *testing.T) *fixture {
		return startFixture(t, url, memstore.New(), "namespace: shop\n"+acmeRoute(jsonID))
	}
	body := strings.Repeat("0123456789abcde\n", 3<<16) // 3 MiB
	want := fmt.Sprintf("%d %s", len(body), sha(body))

	for name, framed := range map[string]string{"with a length": withLength(body), "in chunks": chunked(body)} {
		t.Run("three uploads "+name+" stall without blocking PHP-FPM", func(t *testing.T) { testThreeUploads(t, start, runs, framed, want) })
		t.Run("Expect: 100-continue, and then a body, "+name, func(t *testing.T) {
			c := start(t).dial()
			head, rest, _ := strings.Cut(framed, "\r\n\r\n")
			c.write(uploadHead + "Expect: 100-continue\r\n" + head + "\r\n\r\n")
			c.until(t, "HTTP/1.1 100 Continue\r\n\r\n")
			c.write(rest)
			if resp := c.readResponse(t); resp.status != 200 || resp.body != want {
				t.Errorf("got %d %q %v, want %q", resp.status, resp.body, resp.err, want)
			}
		})
		t.Run("too large, "+name, func(t *testing.T) {
			f := start(t)
			f.setMaxSpooled(2 << 20)
			c := f.dial()
			before := runs()
			c.write(uploadHead + framed)
			c.readResponse(t).want(t, 413, "malformed")
			if n := runs() - before; n != 0 {
				t.Errorf("the app ran %d times, want 0", n)
			}
		})
	}
	t.Run("an oversized body gets no 100 Continue", func(t *testing.T) {
		f := start(t)
		f.setMaxSpooled(2 << 20)
		c := f.dial()
		c.write(uploadHead + "Expect: 100-continue\r\nContent-Length: 3000000\r\n\r\n")
		if resp := c.readResponse(t); resp.status != 413 {
			t.Errorf("got %d %v", resp.status, resp.err)
		}
	})
	t.Run("disk usage is limited", func(t *testing.T) { testDiskLimit(t, start, body, want) })
	t.Run("a stalled upload gets 408 and never reaches the app", func(t *testing.T) {
		f := start(t)
		f.handler.SetUploadTime(300 * time.Millisecond)
		before := runs()
		for _, sent := range []string{withLength(body)[:100<<10], chunked(body)[:100<<10], "Expect: 100-continue\r\nContent-Length: 3\r\n\r\n"} {
			c := f.dial()
			c.write(uploadHead + sent)
			if strings.HasPrefix(sent, "Expect") {
				c.until(t, "HTTP/1.1 100 Continue\r\n\r\n")
			}
			if resp := c.readResponse(t); resp.status != 408 || resp.result != "malformed" {
				t.Errorf("%.20q: got %d %q %v", sent, resp.status, resp.result, resp.err)
			}
		}
		if n := runs() - before; n != 0 {
			t.Errorf("the app ran %d times", n)
		}
	})
}

func testThreeUploads(t *testing.T, start func(t *testing.T) *fixture, runs func() int, framed string, want string) {
	f := start(t)
	before := runs()
	var stalled []*rawConn
	for range 3 {
		c := f.dial()
		c.write(uploadHead + framed[:100<<10])
		stalled = append(stalled, c)
	}
	testenv.Eventually(t, "the upload is buffered", func() bool { _, bytes := f.engine.InFlight(); return bytes+f.engine.OnDisk() >= 300<<10 })
	for i := range 3 {
		f.expect(f.post("/page", "abc"), 200, "")
		f.expect(f.acme(fmt.Sprintf(`{"id":"evt_%d"}`, i)), 200, "fresh")
	}
	if n := runs() - before; n != 6 {
		t.Errorf("the app ran %d times, want 6", n)
	}
	// One client finishes its upload and the others disconnect.
	stalled[0].write(framed[100<<10:])
	if resp := stalled[0].readResponse(t); resp.status != 200 || resp.body != want {
		t.Errorf("got %d %q %v, want %q", resp.status, resp.body, resp.err, want)
	}
	stalled[1].Close()
	stalled[2].Close()
	testenv.Eventually(t, "the buffer is released", func() bool { _, bytes := f.engine.InFlight(); return bytes+f.engine.OnDisk() == 0 })
	if n := runs() - before; n != 7 {
		t.Errorf("the app ran %d times, want 7; aborted uploads must not reach it", n)
	}
}

func testDiskLimit(t *testing.T, start func(t *testing.T) *fixture, body string, want string) {
	f := start(t)
	f.setMaxSpooled(4 << 20)
	first := f.dial()
	first.write(uploadHead + withLength(body)[:5<<19])
	testenv.Eventually(t, "the upload is on disk", func() bool { return f.engine.OnDisk() >= 2<<20 })
	second := f.dial()
	second.write(uploadHead + withLength(body))
	rejected := second.readResponse(t)
	rejected.want(t, 503, "overload")
	wantHeaderSet(t, rejected.header, "Retry-After")
	if resp := f.send(f.post("/upload", "small")); resp.status != 200 || resp.body != "5 "+sha("small") {
		t.Errorf("a small one: got %d %q %v", resp.status, resp.body, resp.err)
	}
	first.write(withLength(body)[5<<19:])
	if resp := first.readResponse(t); resp.status != 200 || resp.body != want {
		t.Errorf("the first: got %d %q %v", resp.status, resp.body, resp.err)
	}
	if resp := f.send(f.post("/upload", body)); resp.status != 200 || resp.body != want {
		t.Errorf("upload after the disk was freed: got %d %q %v", resp.status, resp.body, resp.err)
	}
}
