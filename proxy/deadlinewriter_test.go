package proxy_test

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"
)

func TestWriteTimeout(t *testing.T) {
	t.Parallel()
	t.Run("a pause by the app does not truncate the response", func(t *testing.T) {
		const soon = 2 * time.Second
		f := newFixture(t, newApp(t), newMem(), acmeRoute(jsonID+"\nmax_stored_response: 1KiB"))
		f.handler.SetTimes(time.Minute, soon)
		f.handler.SetPageTime(soon)
		f.app.handle(func(w http.ResponseWriter, _ *http.Request) {
			io.WriteString(w, strings.Repeat("x", 8<<10))
			http.NewResponseController(w).Flush()
			time.Sleep(soon * 3 / 2) // past the last write's deadline
		})
		sent := map[string]<-chan clientResponse{}
		for _, req := range []*http.Request{f.acme(`{"id":"evt_1"}`), f.post("/page", "")} {
			sent[req.URL.Path] = f.sendAsync(req)
		}
		for path, c := range sent {
			if resp := <-c; resp.err != nil || len(resp.body) != 8<<10 {
				t.Errorf("%s: %d bytes and %v", path, len(resp.body), resp.err)
			}
		}
	})
	for what, path := range map[string]string{"a page": "/page", "an observed route": "/hooks/acme"} {
		t.Run("a client that stops reading is disconnected: "+what, func(t *testing.T) {
			f := newFixture(t, newApp(t), newMem(), acmeRoute(jsonID+"\nmode: observe"))
			f.handler.SetPageTime(50 * time.Millisecond)
			ended := make(chan error, 1)
			f.app.handle(func(w http.ResponseWriter, _ *http.Request) {
				_, err := io.Copy(w, zeros{})
				ended <- err
			})
			c := f.dial()
			c.write("POST " + path + " HTTP/1.1\r\nHost: h\r\nContent-Length: 0\r\n\r\n")
			select {
			case <-ended:
			case <-time.After(20 * time.Second):
				t.Error("the app is still writing")
			}
		})
	}
}
