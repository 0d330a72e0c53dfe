package forward

import (
	"bufio"
	"net/http"
	"strings"
	"testing"
)

// BenchmarkHeader compares readHeader with http.ReadResponse.
func BenchmarkHeader(b *testing.B) {
	const header = "HTTP/1.1 200 OK\r\nServer: nginx\r\nContent-Type: application/json\r\nContent-Length: 17\r\nConnection: keep-alive\r\nCache-Control: no-cache, private\r\nDate: Tue, 01 Dec 2026 03:00:00 GMT\r\nX-RateLimit-Limit: 60\r\nSet-Cookie: session=abc; path=/; httponly\r\n\r\n"
	req := &http.Request{Method: "POST"}
	for _, c := range []struct {
		name string
		read func(*bufio.Reader) error
	}{
		{"ours", func(in *bufio.Reader) error { _, err := readHeader(in, "POST"); return err }},
		{"net-http", func(in *bufio.Reader) error { _, err := http.ReadResponse(in, req); return err }},
	} {
		b.Run(c.name, func(b *testing.B) {
			b.ReportAllocs()
			from := strings.NewReader(header)
			in := bufio.NewReader(from)
			for b.Loop() {
				from.Reset(header)
				in.Reset(from)
				if err := c.read(in); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
