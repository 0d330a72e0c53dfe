package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"oncegate/internal/testenv"
	"oncegate/transport/httpserver"
)

func TestHTTPServerSetting(t *testing.T) {
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("X-App", "1")
	}))
	defer app.Close()
	for _, c := range []struct {
		name, config, env string
		want              httpserver.Implementation
	}{
		{name: "default", want: httpserver.Builtin},
		{name: "builtin", config: "http_server: builtin\n", want: httpserver.Builtin},
		{name: "standard", config: "http_server: standard\n", want: httpserver.Standard},
		{name: "environment", env: "standard", want: httpserver.Standard},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.env != "" {
				t.Setenv("ONCEGATE_HTTP_SERVER", c.env)
			}
			s := serveProcess(t, app.URL, c.config)
			if got := detectHTTPServer(t, strings.TrimPrefix(s.url, "http://")); got != c.want {
				t.Errorf("the %s server responded, want %s", got, c.want)
			}
		})
	}
}

// detectHTTPServer identifies the server at addr by where it puts the Connection
// header: net/http appends it to the app's headers, and the built-in server sorts
// it among them.
func detectHTTPServer(t *testing.T, addr string) httpserver.Implementation {
	t.Helper()
	c := testenv.Dial(t, addr)
	io.WriteString(c, "GET / HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n")
	raw, err := io.ReadAll(c)
	response := string(raw)
	app, connection := strings.Index(response, "\r\nX-App:"), strings.Index(response, "\r\nConnection:")
	if err != nil || !strings.HasPrefix(response, "HTTP/1.1 200 ") || app < 0 || connection < 0 {
		t.Fatalf("unexpected response %q (error: %v)", response, err)
	}
	if app < connection {
		return httpserver.Standard
	}
	return httpserver.Builtin
}
