package main

import (
	"io"
	"net/http"
	"testing"

	"oncegate/internal/testenv"
)

// If a proxy in front could disagree about where a request ends, oncegate must close the
// connection after it. This prevents request smuggling.
func TestAmbiguousFramingClosesConnection(t *testing.T) {
	t.Parallel()
	app := newSlowApp(t)
	close(app.release)
	f := serveProcess(t, app.URL, "")
	const smuggled = "POST /smuggled HTTP/1.1\r\nHost: h\r\nContent-Length: 0\r\n\r\n"
	for name, head := range map[string]string{
		"length then chunked":         "HTTP/1.1\r\nContent-Length: 200\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
		"chunked then length":         "HTTP/1.1\r\nTransfer-Encoding: chunked\r\nContent-Length: 200\r\n\r\n0\r\n\r\n",
		"two lengths and chunked":     "HTTP/1.1\r\nContent-Length: 200\r\nContent-Length: 200\r\nTransfer-Encoding: Chunked\r\n\r\n0\r\n\r\n",
		"HTTP/1.0 chunked":            "HTTP/1.0\r\nConnection: keep-alive\r\nTransfer-Encoding: chunked\r\n\r\n",
		"HTTP/1.0 length and chunked": "HTTP/1.0\r\nConnection: keep-alive\r\nContent-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n0",
		"HTTP/1.0 two encodings":      "HTTP/1.0\r\nConnection: keep-alive\r\nTransfer-Encoding: gzip\r\nTransfer-Encoding: chunked\r\n\r\n",
	} {
		for what, path := range map[string]string{"passed through": "/page", "rejected": "/stripe/webhook"} {
			t.Run(name+", "+what, func(t *testing.T) {
				v := testenv.Dial(t, f.url)
				if _, err := io.WriteString(v, "POST "+path+" "+head[:10]+"Host: h\r\n"+head[10:]+smuggled); err != nil {
					t.Fatal(err)
				}
				response, err := http.ReadResponse(v.Reader, nil)
				if err != nil {
					t.Fatal(err)
				}
				if _, err := io.Copy(io.Discard, response.Body); err != nil {
					t.Fatal(err)
				}
				if !response.Close {
					t.Error("the response lacks Connection: close")
				}
				v.WantClosed(t)
			})
		}
	}
	for len(app.arrived) > 0 {
		if got := <-app.arrived; got != "/page" {
			t.Errorf("reached the app: %s", got)
		}
	}
	t.Run("normal requests keep the connection open", func(t *testing.T) {
		v := testenv.Dial(t, f.url)
		for range 2 {
			if _, err := io.WriteString(v, "POST /page HTTP/1.1\r\nHost: h\r\nContent-Length: 1\r\n\r\n0"); err != nil {
				t.Fatal(err)
			}
			v.ReadResponse(t)
		}
	})
}
