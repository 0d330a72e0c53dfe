//go:build integration

package testenv

import (
	"net"
	"net/http"
	"strings"
	"testing"
)

// Go's HTTP client can open a spare connection, and never send a request on it.
func TestNginxStopsDespiteAnUnusedConnection(t *testing.T) {
	nginx := Nginx(t, func(listen, _ string) string {
		return "server { listen " + listen + "; client_header_timeout 1h; return 204; }"
	})
	spare, err := net.Dial("tcp", strings.TrimPrefix(nginx.URL, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	defer spare.Close()
	// nginx has accepted the spare connection once it answers a later one.
	resp, err := http.Get(nginx.URL)
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	nginx.Stop(t) // fails the test if nginx keeps running
}
