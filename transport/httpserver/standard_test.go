package httpserver

import (
	"io"
	"net/http"
	"testing"

	"oncegate/internal/testenv"
)

func newStandardFixture(t *testing.T, h http.HandlerFunc) *fixture {
	return newFixtureWith(t, listen(t), Options{Handler: h, MaxConnections: 8, Implementation: Standard})
}

func TestStandardServesPlainRequestsWithNetHTTP(t *testing.T) {
	c := testenv.Dial(t, newStandardFixture(t, echo).addr)
	io.WriteString(c, posting("/1", "a")+posting("/2", "b"))
	wantResponses(t, c, "net/http /1 a", "net/http /2 b")
}

func TestStandardShutdownWaitsForRequests(t *testing.T) {
	started, release := make(chan struct{}), make(chan struct{})
	r := newStandardFixture(t, func(w http.ResponseWriter, r *http.Request) {
		if r.RequestURI == "/slow" {
			close(started)
			<-release
		}
		io.WriteString(w, "done")
	})
	unused, kept, busy := testenv.Dial(t, r.addr), testenv.Dial(t, r.addr), testenv.Dial(t, r.addr)
	kept.Get("/")
	kept.ReadResponse(t)
	busy.Get("/slow")
	<-started

	down := make(chan error, 1)
	go func() { down <- r.Shutdown(t.Context()) }()
	unused.WantClosed(t)
	kept.WantClosed(t)
	if len(down) > 0 {
		t.Error("Shutdown returned while a request was in flight")
	}
	close(release)
	if response, body := busy.ReadResponse(t); !response.Close || body != "done" {
		t.Errorf("got body %q and Close %v, want a complete response that closes the connection", body, response.Close)
	}
	busy.Close()
	if err := <-down; err != nil {
		t.Error(err)
	}
}
