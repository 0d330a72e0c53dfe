package httpserver

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"oncegate/internal/testenv"
)

func TestPipelining(t *testing.T) {
	f := newFixture(t, echo)
	large := strings.Repeat("b", 100<<10)
	const folded = "GET /odd HTTP/1.1\r\nHost: h\r\nA: b\r\n c\r\n\r\n"
	for name, c := range map[string]struct {
		sent string
		want []string
	}{
		"pipelined":                   {posting("/1", "a") + posting("/2", "b"), []string{"/1 a", "/2 b"}},
		"extra CRLF after a POST":     {posting("/1", "a") + "\r\n" + posting("/2", "b"), []string{"/1 a", "/2 b"}},
		"body larger than the buffer": {posting("/1", large) + posting("/2", "b"), []string{"/1 " + large, "/2 b"}},
		"large headers":               {posting("/"+large[:60_000], "a"), []string{"/" + large[:60_000] + " a"}},
		"a harmless folded header":    {posting("/1", "a") + folded + posting("/3", "c"), []string{"/1 a", "/odd ", "/3 c"}},
	} {
		t.Run(name, func(t *testing.T) {
			client := testenv.Dial(t, f.addr)
			io.WriteString(client, c.sent)
			wantResponses(t, client, c.want...)
		})
	}
}

func TestUnreadBodyIsNotServedAsARequest(t *testing.T) {
	started := make(chan struct{}, 3)
	f := newFixture(t, func(w http.ResponseWriter, r *http.Request) {
		started <- struct{}{}
		io.WriteString(w, r.RequestURI)
	})
	head, body, _ := strings.Cut(posting("/1", posting("/smuggled", "")), "\r\n\r\n")
	c := testenv.Dial(t, f.addr)
	io.WriteString(c, head+"\r\n\r\n")
	<-started
	io.WriteString(c, body+posting("/2", ""))
	wantResponses(t, c, "/1", "/2")
}

// net/http's own Shutdown drops a request that it reads after shutdown has begun.
func TestShutdownAnswersAcceptedConnections(t *testing.T) {
	f := newFixture(t, echo)
	accepted := testenv.Dial(t, f.addr)
	testenv.Eventually(t, "the connection to be accepted", func() bool { return f.open.Load() == 1 })

	down := make(chan error, 1)
	go func() { down <- f.Shutdown(t.Context()) }()
	testenv.Eventually(t, "the listener to close", f.returned.Load)
	io.WriteString(accepted, posting("/late", "event"))
	wantResponses(t, accepted, "/late event")
	if err := <-down; err != nil {
		t.Error(err)
	}
}

func TestShutdownWaitsForRequests(t *testing.T) {
	started, release := make(chan struct{}), make(chan struct{})
	f := newFixture(t, func(w http.ResponseWriter, r *http.Request) {
		if r.RequestURI == "/slow" {
			close(started)
			<-release
		}
		io.WriteString(w, "done")
	})
	kept, busy := testenv.Dial(t, f.addr), testenv.Dial(t, f.addr)
	kept.Get("/")
	kept.ReadResponse(t)
	busy.Get("/slow")
	<-started

	down := make(chan error, 1)
	go func() { down <- f.Shutdown(t.Context()) }()
	kept.WantClosed(t)
	if len(down) > 0 {
		t.Error("Shutdown returned while a request was in flight")
	}
	close(release)
	if response, body := busy.ReadResponse(t); !response.Close || body != "done" {
		t.Errorf("got body %q and Close %v, want a complete response that closes the connection", body, response.Close)
	}
	if err := <-down; err != nil {
		t.Error(err)
	}
}

func TestAwaitEarlyRequestsIgnoresLaterOnes(t *testing.T) {
	arrived := make(chan struct{})
	release := map[string]chan struct{}{"/early": make(chan struct{}), "/late": make(chan struct{})}
	f := newFixture(t, func(_ http.ResponseWriter, r *http.Request) {
		arrived <- struct{}{}
		<-release[r.URL.Path]
	})
	defer close(release["/late"])
	io.WriteString(testenv.Dial(t, f.addr), posting("/early", ""))
	<-arrived
	f.Drain()
	io.WriteString(testenv.Dial(t, f.addr), posting("/late", ""))
	<-arrived

	returned := make(chan struct{})
	go func() {
		defer close(returned)
		f.AwaitEarlyRequests(t.Context())
	}()
	select {
	case <-returned:
		t.Error("AwaitEarlyRequests returned while an early request was running")
	case <-time.After(20 * shutdownPoll):
	}
	close(release["/early"])
	<-returned
}
