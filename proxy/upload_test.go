package proxy_test

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"oncegate/internal/testenv"
	"oncegate/lock/memlock"
)

// uploads is an app that says what it got.
const uploads = `<?php
file_put_contents(__DIR__ . '/runs', 'x', FILE_APPEND);
echo $_SERVER['CONTENT_LENGTH'], ' ', hash('sha256', file_get_contents('php://input'));`

// startUploads starts PHP-FPM with three workers, and returns where it is and how
// often its app has run.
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

// chunked is a body in one chunk.
func chunked(body string) string {
	return fmt.Sprintf("Transfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n", len(body), body)
}

// long is a body that says how long it is.
func long(body string) string {
	return fmt.Sprintf("Content-Length: %d\r\n\r\n%s", len(body), body)
}

const uploadHead = "POST /upload HTTP/1.1\r\nHost: h\r\nContent-Type: application/octet-stream\r\n"

// TestUploads: a worker of PHP-FPM is asked when the whole body is here, so that
// nobody holds one by sending slowly.
func TestUploads(t *testing.T) {
	url, runs := startUploads(t)
	start := func(t *testing.T, more string) *rig {
		return startRig(t, url, memlock.New(), "namespace: shop\n"+more+acmeRoute(jsonID))
	}
	body := strings.Repeat("0123456789abcde\n", 3<<16) // 3 MiB
	want := fmt.Sprintf("%d %s", len(body), sha(body))

	for name, framed := range map[string]string{"that say their length": long(body), "in chunks": chunked(body)} {
		t.Run("N82 three uploads "+name+" that stall keep nobody from PHP-FPM", func(t *testing.T) { testThreeUploads(t, start, runs, framed, want) })
		t.Run("N82 Expect: 100-continue, and then a body, "+name, func(t *testing.T) {
			c := start(t, "").dial()
			head, rest, _ := strings.Cut(framed, "\r\n\r\n")
			c.say(uploadHead + "Expect: 100-continue\r\n" + head + "\r\n\r\n")
			c.until(t, "HTTP/1.1 100 Continue\r\n\r\n")
			c.say(rest)
			if s := c.record(t); s.status != 200 || s.body != want {
				t.Errorf("got %d %q %v, want %q", s.status, s.body, s.err, want)
			}
		})
		t.Run("N82 too large, "+name, func(t *testing.T) {
			c := start(t, "client_max_body_size: 2MiB\n").dial()
			before := runs()
			c.say(uploadHead + framed)
			if s := c.record(t); s.status != 413 || s.result != "malformed" || runs() != before {
				t.Errorf("got %d %q %v; the app ran %d times", s.status, s.result, s.err, runs()-before)
			}
		})
	}
	t.Run("N82 what is too large is not asked for", func(t *testing.T) {
		c := start(t, "client_max_body_size: 2MiB\n").dial()
		c.say(uploadHead + "Expect: 100-continue\r\nContent-Length: 3000000\r\n\r\n")
		if s := c.record(t); s.status != 413 {
			t.Errorf("got %d %v", s.status, s.err)
		}
	})
	t.Run("N82 no more on disk than may be", func(t *testing.T) { testNoMoreOnDiskThanMayBe(t, start, body, want) })
	t.Run("N82 who stalls for too long is told so, and its app hears nothing", func(t *testing.T) {
		r := start(t, "client_body_timeout: 300ms\n")
		before := runs()
		for _, sent := range []string{long(body)[:100<<10], chunked(body)[:100<<10], "Expect: 100-continue\r\nContent-Length: 3\r\n\r\n"} {
			c := r.dial()
			c.say(uploadHead + sent)
			if strings.HasPrefix(sent, "Expect") {
				c.until(t, "HTTP/1.1 100 Continue\r\n\r\n")
			}
			if s := c.record(t); s.status != 408 || s.result != "malformed" {
				t.Errorf("%.20q: got %d %q %v", sent, s.status, s.result, s.err)
			}
		}
		if n := runs() - before; n != 0 {
			t.Errorf("the app ran %d times", n)
		}
	})
}

func testThreeUploads(t *testing.T, start func(t *testing.T, more string) *rig, runs func() int, framed string, want string) {
	r := start(t, "")
	before := runs()
	var stalled []*wire
	for range 3 {
		c := r.dial()
		c.say(uploadHead + framed[:100<<10])
		stalled = append(stalled, c)
	}
	eventually(t, func() bool { _, bytes := r.engine.InFlight(); return bytes+r.engine.OnDisk() >= 300<<10 })
	for i := range 3 {
		r.expect(r.post("/page", "abc"), 200, "")
		r.expect(r.acme(fmt.Sprintf(`{"id":"evt_%d"}`, i)), 200, "fresh")
	}
	if n := runs() - before; n != 6 {
		t.Errorf("the app ran %d times, want 6", n)
	}
	// One goes on after all, the others leave.
	stalled[0].say(framed[100<<10:])
	if s := stalled[0].record(t); s.status != 200 || s.body != want {
		t.Errorf("got %d %q %v, want %q", s.status, s.body, s.err, want)
	}
	stalled[1].Close()
	stalled[2].Close()
	eventually(t, func() bool { _, bytes := r.engine.InFlight(); return bytes+r.engine.OnDisk() == 0 })
	if n := runs() - before; n != 7 {
		t.Errorf("the app ran %d times, want 7: who leaves in the middle is nothing to it", n)
	}
}

func testNoMoreOnDiskThanMayBe(t *testing.T, start func(t *testing.T, more string) *rig, body string, want string) {
	r := start(t, "client_body_temp_size: 4MiB\n")
	first := r.dial()
	first.say(uploadHead + long(body)[:5<<19])
	eventually(t, func() bool { return r.engine.OnDisk() >= 2<<20 })
	second := r.dial()
	second.say(uploadHead + long(body))
	if s := second.record(t); s.status != 503 || s.result != "overload" || s.header.Get("Retry-After") == "" {
		t.Errorf("one more: got %d %q %v", s.status, s.result, s.err)
	}
	if s := r.send(r.post("/upload", "small")); s.status != 200 || s.body != "5 "+sha("small") {
		t.Errorf("a small one: got %d %q %v", s.status, s.body, s.err)
	}
	first.say(long(body)[5<<19:])
	if s := first.record(t); s.status != 200 || s.body != want {
		t.Errorf("the first: got %d %q %v", s.status, s.body, s.err)
	}
	if s := r.send(r.post("/upload", body)); s.status != 200 || s.body != want {
		t.Errorf("and then: got %d %q %v", s.status, s.body, s.err)
	}
}

// TestStalledUploads: an app that gets what passes through as it comes is let go
// of where that comes too slowly.
func TestStalledUploads(t *testing.T) {
	ended := make(chan error, 10)
	app := newRawApp(t, func(c *wire) {
		for {
			req, err := http.ReadRequest(c.in)
			if err != nil {
				return
			}
			_, err = io.Copy(io.Discard, req.Body)
			ended <- err
			if err != nil {
				return
			}
			c.say("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok")
		}
	})
	for name, framed := range map[string]string{"with its length": "Content-Length: 300000\r\n\r\n", "in chunks": "Transfer-Encoding: chunked\r\n\r\n493e0\r\n"} {
		for what, mode := range map[string]string{"a page": "enforce", "what is observed": "observe"} {
			t.Run("N82 "+what+" "+name+" that stalls", func(t *testing.T) {
				r := startRig(t, app.url, newMem(), "namespace: shop\nclient_body_timeout: 300ms\n"+acmeRoute(jsonID+"\nmode: "+mode))
				path := map[string]string{"enforce": "/upload", "observe": "/hooks/acme"}[mode]
				c := r.dial()
				c.say("POST " + path + " HTTP/1.1\r\nHost: h\r\n" + framed + strings.Repeat("x", 100_000))
				if err := <-ended; err == nil {
					t.Error("the app got a whole body")
				}
				if s := c.record(t); s.status != 408 || s.result != "malformed" {
					t.Errorf("got %d %q %v", s.status, s.result, s.err)
				}
			})
		}
	}
	t.Run("N82 one that drips", func(t *testing.T) { testOneThatDrips(t, app, ended) })
	t.Run("N82 too large for what may pass", func(t *testing.T) {
		r := startRig(t, app.url, newMem(), "namespace: shop\nclient_max_body_size: 1MiB\n"+acmeRoute(jsonID))
		c := r.dial()
		c.say(uploadHead + long(strings.Repeat("x", 2<<20)))
		if s := c.record(t); s.status != 413 {
			t.Errorf("got %d %v", s.status, s.err)
		}
		c = r.dial()
		c.say(uploadHead + chunked(strings.Repeat("x", 2<<20)))
		if err := <-ended; err == nil {
			t.Error("the app got a whole body")
		}
		if s := c.record(t); s.status != 413 {
			t.Errorf("in chunks: got %d %v", s.status, s.err)
		}
	})
}

func testOneThatDrips(t *testing.T, app *rawApp, ended chan error) {
	r := startRig(t, app.url, newMem(), "namespace: shop\nclient_body_timeout: 300ms\n"+acmeRoute(jsonID))
	c := r.dial()
	c.say(uploadHead + "Content-Length: 300000\r\n\r\n")
	stop := make(chan struct{})
	defer close(stop)
	go func() {
		for {
			select {
			case <-stop:
				return
			case <-time.After(20 * time.Millisecond):
				c.say("x")
			}
		}
	}()
	if err := <-ended; err == nil {
		t.Error("the app got a whole body")
	}
	if s := c.record(t); s.status != 408 {
		t.Errorf("got %d %v", s.status, s.err)
	}
}

// N82: the app may take its time when it has the body, and so may the next request.
func TestStalledUploadsLeaveNoDeadline(t *testing.T) {
	t.Parallel()
	const limit = 2 * time.Second
	a := newApp(t)
	r := newRig(t, a, newMem(), "client_body_timeout: "+limit.String()+"\n"+acmeRoute(jsonID))
	a.answer(func(w http.ResponseWriter, req *http.Request) {
		for range 3 {
			time.Sleep(limit * 2 / 5)
			io.WriteString(w, "data\n")
			http.NewResponseController(w).Flush()
		}
	})
	c := r.dial()
	for _, framed := range []string{long(strings.Repeat("a", 20<<10)), long("abc"), chunked("abc")} {
		c.say(uploadHead + framed)
		if s := c.record(t); s.status != 200 || s.body != "data\ndata\ndata\n" {
			t.Errorf("%.20q: got %d %q %v", framed, s.status, s.body, s.err)
		}
		time.Sleep(limit) // what was set of the last request would be over
	}
}
