package health

import (
	"errors"
	"io"
	"net"
	"strings"
	"syscall"
	"testing"
)

// A flood of stalled connections must not block health checks.
func TestFlood(t *testing.T) {
	s, url, _ := start(t, func() StoreState { return StoreUnchecked })
	s.Ready()
	for range 2 * maxConnections {
		conn, err := net.Dial("tcp", strings.TrimPrefix(url, "http://"))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		// Send incomplete headers. The connection may already have been evicted.
		if _, err := io.WriteString(conn, "GET /livez HTTP/1.1\r\nHost: x\r\nX-Flood: "); err != nil && !ended(err) {
			t.Fatal(err)
		}
	}
	for _, path := range []string{"/livez", "/readyz", "/metrics"} {
		if code, body := get(t, "GET", url+path); code != 200 {
			t.Errorf("%s: %d %s", path, code, body)
		}
	}
}

func ended(err error) bool {
	return errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}
