package httpserver

import (
	"io"
	"net/http"
	"testing"
	"time"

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

func TestStandardTimesOutIncompleteHeaders(t *testing.T) {
	t.Parallel()
	r := newStandardFixture(t, echo)
	silent, slow := testenv.Dial(t, r.addr), testenv.Dial(t, r.addr)
	io.WriteString(slow, "GET / HTTP/1.1\r\nHost: h\r\n")
	for name, c := range map[string]*testenv.Client{"silent": silent, "slow": slow} {
		c.SetReadDeadline(time.Now().Add(3 * headerTimeout))
		if _, err := io.ReadAll(c); err != nil {
			t.Errorf("the server did not close the %s connection: %v", name, err)
		}
	}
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
