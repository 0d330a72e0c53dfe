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

// A rig is a Server on a port of its own.
type rig struct {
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

func newRig(t testing.TB, h http.HandlerFunc) *rig { return newRigOn(t, listen(t), 256, h) }

func newRigOn(t testing.TB, l net.Listener, slots int, h http.HandlerFunc) *rig {
	return newRigWith(t, l, Options{Handler: h, MaxConnections: slots})
}

func newRigWith(t testing.TB, l net.Listener, o Options) *rig {
	o.Log = slog.New(slog.DiscardHandler)
	s := New(l, o)
	served := make(chan error, 1)
	go func() { served <- s.Serve() }()
	t.Cleanup(func() {
		if err := errors.Join(s.Close(), <-served); err != nil {
			t.Error(err)
		}
	})
	return &rig{s, l.Addr().String()}
}

// awaitPhase waits until a connection is at a phase.
func (r *rig) awaitPhase(t *testing.T, p phase) {
	t.Helper()
	found := false
	for end := time.Now().Add(time.Minute); !found; time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("no connection comes to phase %d", p)
		}
		r.each(func(c *conn) { found = found || c.at(p) })
	}
}

// awaitWatchedByte waits until the watch of the only connection has read.
func (r *rig) awaitWatchedByte() {
	for read := false; !read; time.Sleep(time.Millisecond) {
		r.each(func(c *conn) { read = len(c.watch) > 0 })
	}
}

// echo answers with who read the request, its target and its body.
func echo(w http.ResponseWriter, r *http.Request) {
	by := "net/http"
	if _, plain := w.(*response); plain {
		by = "front"
	}
	body, _ := io.ReadAll(r.Body)
	fmt.Fprintf(w, "%s %s %s", by, r.RequestURI, body)
}

func wantAnswers(t *testing.T, c *testenv.Client, bodies ...string) {
	t.Helper()
	for _, want := range bodies {
		if _, got := c.ReadResponse(t); got != want {
			t.Errorf("got %.80q, want %.80q", got, want)
		}
	}
}

func TestTableOfFiles(t *testing.T) { testenv.ListedFiles(t) }
