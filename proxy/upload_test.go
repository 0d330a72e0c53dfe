package proxy_test

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"oncegate/internal/testenv"
)

// chunked returns a Transfer-Encoding header followed by body as one chunk.
func chunked(body string) string {
	return fmt.Sprintf("Transfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n", len(body), body)
}

// withLength returns a Content-Length header followed by body.
func withLength(body string) string {
	return fmt.Sprintf("Content-Length: %d\r\n\r\n%s", len(body), body)
}

const uploadHead = "POST /upload HTTP/1.1\r\nHost: h\r\nContent-Type: application/octet-stream\r\n"

// A streamed request to an HTTP app is aborted if its body arrives too slowly.
func TestStalledUploads(t *testing.T) {
	ended := make(chan error, 10)
	app := newRawApp(t, func(c *rawConn) {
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
			c.write("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok")
		}
	})
	for name, framed := range map[string]string{"with its length": "Content-Length: 300000\r\n\r\n", "in chunks": "Transfer-Encoding: chunked\r\n\r\n493e0\r\n"} {
		for what, mode := range map[string]string{"a page": "enforce", "an observed delivery": "observe"} {
			t.Run(what+" "+name+" that stalls", func(t *testing.T) {
				f := startFixture(t, app.url, newMem(), "namespace: shop\n"+acmeRoute(jsonID+"\nmode: "+mode))
				f.handler.SetUploadTime(300 * time.Millisecond)
				path := map[string]string{"enforce": "/upload", "observe": "/hooks/acme"}[mode]
				c := f.dial()
				c.write("POST " + path + " HTTP/1.1\r\nHost: h\r\n" + framed + strings.Repeat("x", 100_000))
				if err := <-ended; err == nil {
					t.Error("the app got a whole body")
				}
				if resp := c.readResponse(t); resp.status != 408 || resp.result != "malformed" {
					t.Errorf("got %d %q %v", resp.status, resp.result, resp.err)
				}
			})
		}
	}
	t.Run("trickling body", func(t *testing.T) { testTricklingBody(t, app, ended) })
}

func testTricklingBody(t *testing.T, app *rawApp, ended chan error) {
	f := startFixture(t, app.url, newMem(), "namespace: shop\n"+acmeRoute(jsonID))
	f.handler.SetUploadTime(300 * time.Millisecond)
	c := f.dial()
	c.write(uploadHead + "Content-Length: 300000\r\n\r\n")
	stop := make(chan struct{})
	defer close(stop)
	go func() {
		for {
			select {
			case <-stop:
				return
			case <-time.After(20 * time.Millisecond):
				c.write("x")
			}
		}
	}()
	if err := <-ended; err == nil {
		t.Error("the app got a whole body")
	}
	if resp := c.readResponse(t); resp.status != 408 {
		t.Errorf("got %d %v", resp.status, resp.err)
	}
}

// Buffered FastCGI bodies may use a quarter of max_in_flight_bytes. Disk buffering is
// disabled here, so further uploads are rejected.
func TestFastCGISpool(t *testing.T) {
	t.Parallel()
	f := startFixture(t, "fcgi://127.0.0.1:9?root=/app", newMem(), "namespace: shop\nmax_in_flight_bytes: 512KiB\n"+acmeRoute(jsonID+"\nmax_body: 64KiB\nmax_stored_response: 16KiB"))
	f.setMaxSpooled(0)
	const head, piece = "POST /upload HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n", "8000\r\n"
	var slow []*rawConn
	for range 3 { // each buffer grows to 64 KiB
		c := f.dial()
		c.write(head + piece + strings.Repeat("x", 32<<10) + "\r\n1\r\nx\r\n")
		slow = append(slow, c)
		if len(slow) < 3 {
			testenv.Eventually(t, "the uploads are in memory", func() bool { _, bytes := f.engine.InFlight(); return bytes == int64(len(slow))*64<<10 })
		}
	}
	third := slow[2].readResponse(t)
	third.want(t, 503, "overload")
	wantHeaderSet(t, third.header, "Retry-After")
	slow[0].Close()
	testenv.Eventually(t, "only one upload is in memory", func() bool { _, bytes := f.engine.InFlight(); return bytes == 64<<10 })
	slow[1].write("0\r\n\r\n")
	if resp := slow[1].readResponse(t); resp.status != 502 || resp.result != "unreached" {
		t.Errorf("complete upload with the app down: got %d %q %v", resp.status, resp.result, resp.err)
	}
}
