package proxy

import (
	"context"
	"errors"
	"flag"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"oncegate/transport/httpserver"
)

var netHTTP = flag.Bool("nethttp", false, "serve all requests with net/http")

// A Server is a running test server.
type Server struct {
	URL      string
	Listener net.Listener
	// Left reports whether a client has disconnected before its response.
	Left func() bool
	// Close closes all connections, and waits for their handlers.
	Close func()
	// Handling maps a client's address to a channel that is closed when the handler of its
	// latest request returns.
	Handling *sync.Map
}

// StartServer serves h as oncegate does.
func StartServer(t testing.TB, h http.Handler, logTo io.Writer) *Server {
	log := slog.NewTextHandler(logTo, &slog.HandlerOptions{Level: slog.LevelDebug})
	var handlers sync.RWMutex
	var left atomic.Bool
	var handling sync.Map
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		handlers.RLock()
		defer handlers.RUnlock()
		returned := make(chan struct{})
		defer close(returned)
		handling.Store(r.RemoteAddr, returned)
		defer context.AfterFunc(r.Context(), func() { left.Store(true) })()
		h.ServeHTTP(w, r)
	}))
	if *netHTTP {
		s.Config.DisableGeneralOptionsHandler, s.Config.ErrorLog = true, slog.NewLogLogger(log, slog.LevelError)
		s.Start()
		return &Server{s.URL, s.Listener, left.Load, func() { s.CloseClientConnections(); s.Close() }, &handling}
	}
	own := httpserver.New(s.Listener, httpserver.Options{Handler: s.Config.Handler, MaxConnections: 1 << 14, Log: slog.New(log)})
	served := make(chan error, 1)
	go func() { served <- own.Serve() }()
	return &Server{"http://" + s.Listener.Addr().String(), s.Listener, left.Load, func() {
		if err := errors.Join(own.Close(), <-served); err != nil {
			t.Error(err)
		}
		handlers.Lock()
		defer handlers.Unlock()
	}, &handling}
}

// TestOnNetHTTP repeats the HTTP-level tests with net/http as the server.
func TestOnNetHTTP(t *testing.T) {
	t.Parallel()
	var names []string
	for _, file := range []string{"reverseproxy", "hop", "headernames", "headernames_php", "forwarded", "headertargets", "fuzz", "lingeringclose", "recorded"} {
		text, err := os.ReadFile(file + "_test.go")
		if err != nil {
			t.Fatal(err)
		}
		for _, found := range regexp.MustCompile(`(?m)^func ((?:Test|Fuzz)\w+)`).FindAllSubmatch(text, -1) {
			names = append(names, string(found[1]))
		}
	}
	again := exec.CommandContext(t.Context(), os.Args[0], "-nethttp", "-test.run=^("+strings.Join(names, "|")+")$")
	if out, err := again.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
