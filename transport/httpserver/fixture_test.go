package httpserver

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"testing"
	"time"

	"oncegate/internal/testenv"
)

// A fixture is a running Server on a free port.
type fixture struct {
	*Server
	addr string
}

func listen(t testing.TB) net.Listener {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func newFixture(t testing.TB, h http.HandlerFunc) *fixture { return newFixtureOn(t, listen(t), 256, h) }

func newFixtureOn(t testing.TB, l net.Listener, slots int, h http.HandlerFunc) *fixture {
	return newFixtureWith(t, l, Options{Handler: h, MaxConnections: slots})
}

func newFixtureWith(t testing.TB, l net.Listener, o Options) *fixture {
	o.Log = slog.New(slog.DiscardHandler)
	s := New(l, o)
	served := make(chan error, 1)
	go func() { served <- s.Serve() }()
	t.Cleanup(func() {
		if err := errors.Join(s.Close(), <-served); err != nil {
			t.Error(err)
		}
	})
	return &fixture{s, l.Addr().String()}
}

// awaitPhase waits until some connection is in phase p.
func (r *fixture) awaitPhase(t *testing.T, p phase) {
	t.Helper()
	found := false
	for end := time.Now().Add(time.Minute); !found; time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("no connection reached phase %d", p)
		}
		r.each(func(c *conn) { found = found || c.at(p) })
	}
}

// awaitWatchedByte waits until watchClient has read from the only connection.
func (r *fixture) awaitWatchedByte() {
	for read := false; !read; time.Sleep(time.Millisecond) {
		r.each(func(c *conn) { read = len(c.watch) > 0 })
	}
}

// echo responds with the name of the server implementation, the target and the body.
func echo(w http.ResponseWriter, r *http.Request) {
	by := "net/http"
	if _, plain := w.(*response); plain {
		by = "builtin"
	}
	body, _ := io.ReadAll(r.Body)
	fmt.Fprintf(w, "%s %s %s", by, r.RequestURI, body)
}

func wantResponses(t *testing.T, c *testenv.Client, bodies ...string) {
	t.Helper()
	for _, want := range bodies {
		if _, got := c.ReadResponse(t); got != want {
			t.Errorf("got %.80q, want %.80q", got, want)
		}
	}
}

func TestTableOfFiles(t *testing.T) { testenv.ListedFiles(t) }
