package proxy_test

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
)

// A sender that writes its whole request before reading must receive the response. nginx
// would turn a reset into a 502.
func TestEarlyResponses(t *testing.T) {
	t.Parallel()
	body := strings.Repeat(" ", 16<<20) // larger than the socket buffers
	signed := "X-Sig: " + mac(secret, body)
	length := fmt.Sprintf("Content-Length: %d\r\n\r\n", len(body)) + body
	chunks := fmt.Sprintf("Transfer-Encoding: chunked\r\n\r\n%x\r\n", len(body)) + body + "\r\n0\r\n\r\n"
	over := make(chan struct{})
	early := newRawApp(t, func(c *rawConn) {
		if _, err := http.ReadRequest(c.in); err == nil {
			c.write("HTTP/1.1 413 Too Large\r\nContent-Length: 2\r\n\r\nno")
			<-over // never read the body
		}
	})
	t.Cleanup(func() { close(over) })
	tests := []struct {
		name, path, line, rest string
		cap                    string
		status                 int
		result                 string
	}{
		{"too large", "/hooks/acme", signed, length, "1MiB", 413, "malformed"},
		{"too large, in chunks", "/hooks/acme", signed, chunks, "1MiB", 413, "malformed"},
		{"not signed", "/hooks/acme", "X-None: 1", length, "16MiB", 401, "unverified"},
		{"too large for the app", "/upload", signed, length, "1MiB", 413, ""},
		{"too large for the app, in chunks", "/upload", signed, chunks, "1MiB", 413, ""},
	}
	for _, tt := range tests {
		for _, connection := range []string{"keep-alive", "close"} {
			t.Run(tt.name+", "+connection, func(t *testing.T) {
				f := startFixture(t, early.url, newMem(), "namespace: shop\n"+acmeRoute(jsonID+"\nmax_body: "+tt.cap))
				f.setMaxInFlight(1)
				c := f.dial()
				head := "POST " + tt.path + " HTTP/1.1\r\nHost: h\r\nConnection: " + connection + "\r\n" + tt.line + "\r\n"
				if _, err := io.WriteString(c, head+tt.rest); err != nil {
					t.Errorf("could not send the request: %v", err)
				}
				resp := c.readResponse(t)
				if resp.status != tt.status || resp.result != tt.result {
					t.Errorf("got %d %q %v", resp.status, resp.result, resp.err)
				}
			})
		}
	}
}
