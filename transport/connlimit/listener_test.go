package connlimit

import (
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"oncegate/internal/testenv"
)

// serveTwo starts a server that allows two connections. /slow responds when release is
// closed.
func serveTwo(t *testing.T) (l *Listener, release chan struct{}) {
	t.Helper()
	inner, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l, release = New(inner, Options{Max: 2, Linger: true}), make(chan struct{})
	server := &http.Server{ConnState: l.ConnState, Handler: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/slow" {
			<-release
		}
	})}
	served := make(chan error, 1)
	go func() { served <- server.Serve(l) }()
	t.Cleanup(func() {
		server.Close()
		<-served
	})
	return l, release
}

// wantIdle waits until v is the most recently idle connection.
func (c *Listener) wantIdle(t *testing.T, v *testenv.Client) {
	t.Helper()
	last := func() string {
		c.mu.Lock()
		defer c.mu.Unlock()
		if e := c.queues[idle].Back(); e != nil {
			conn, _ := e.Value.(*Conn)
			return conn.RemoteAddr().String()
		}
		return ""
	}
	for start := time.Now(); last() != v.LocalAddr().String(); time.Sleep(time.Millisecond) {
		if time.Since(start) > 20*time.Second {
			t.Fatal("the connection has not become idle")
		}
	}
}

// wantWorking waits until n requests are being handled.
func (c *Listener) wantWorking(t *testing.T, n int) {
	t.Helper()
	number := func() int {
		c.mu.Lock()
		defer c.mu.Unlock()
		return c.queues[working].Len()
	}
	for start := time.Now(); number() != n; time.Sleep(time.Millisecond) {
		if time.Since(start) > 20*time.Second {
			t.Fatal("the requests did not arrive")
		}
	}
}

func TestListener(t *testing.T) {
	t.Run("evicts the connection that has been idle longest", func(t *testing.T) {
		l, _ := serveTwo(t)
		var all []*testenv.Client
		for range 5 {
			v := testenv.Dial(t, l.Addr().String())
			v.Get("/")
			v.ReadResponse(t)
			l.wantIdle(t, v)
			all = append(all, v)
		}
		for _, v := range all[:3] {
			v.WantClosed(t)
		}
		for _, v := range all[3:] {
			v.Get("/")
			v.ReadResponse(t)
		}
	})
	t.Run("new connection waits while all others are active", testNewConnectionWaits)
	t.Run("Close disconnects a waiting connection", func(t *testing.T) {
		l, release := serveTwo(t)
		busy := []*testenv.Client{testenv.Dial(t, l.Addr().String()), testenv.Dial(t, l.Addr().String())}
		for _, v := range busy {
			v.Get("/slow")
		}
		l.wantWorking(t, len(busy))
		late := testenv.Dial(t, l.Addr().String())
		late.Get("/")
		if err := l.Close(); err != nil {
			t.Error(err)
		}
		_, _ = late.Reader.Peek(1) // returns when the connection is closed or reset
		close(release)
		for _, v := range busy {
			v.ReadResponse(t)
		}
	})
}

func testNewConnectionWaits(t *testing.T) {
	l, release := serveTwo(t)
	busy := []*testenv.Client{testenv.Dial(t, l.Addr().String()), testenv.Dial(t, l.Addr().String())}
	for _, v := range busy {
		v.Get("/slow")
	}
	l.wantWorking(t, len(busy))
	late := testenv.Dial(t, l.Addr().String())
	late.Get("/")
	if err := late.SetReadDeadline(time.Now().Add(100 * time.Millisecond)); err != nil {
		t.Fatal(err)
	}
	if _, err := late.Reader.Peek(1); err == nil {
		t.Error("a third connection was served despite a limit of two")
	}
	if err := late.SetReadDeadline(time.Now().Add(20 * time.Second)); err != nil {
		t.Fatal(err)
	}
	late.Reader.Reset(late)
	close(release)
	for _, v := range busy {
		v.ReadResponse(t)
	}
	late.ReadResponse(t)
}

func TestHeaderLines(t *testing.T) {
	l, _ := serveTwo(t)
	header := func(lines int) string {
		return "POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 20000\r\n" + strings.Repeat("X:\r\n", lines-3) + "\r\n"
	}
	body := strings.Repeat("\n", 20000)
	many := testenv.Dial(t, l.Addr().String())
	for range 3 {
		_, _ = io.WriteString(many, header(maxHeaderLines)+body)
		many.ReadResponse(t)
	}
	for name, v := range map[string]*testenv.Client{"second request": many, "first request": testenv.Dial(t, l.Addr().String())} {
		// The limit is checked before each read, so send enough for several reads.
		_, _ = io.WriteString(v, header(maxHeaderLines+4<<10))
		r, err := http.ReadResponse(v.Reader, nil)
		if errors.Is(err, os.ErrDeadlineExceeded) || err == nil && r.StatusCode != 400 {
			t.Errorf("%s with too many header lines was accepted: %v", name, err)
		}
	}
}

// Eviction must not discard a complete response that is still in the socket's buffer.
func TestEvictionKeepsCompleteResponse(t *testing.T) {
	inner, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l := New(inner, Options{Max: 1})
	defer l.Close()
	client := testenv.Dial(t, l.Addr().String())
	c, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	l.ConnState(c, http.StateActive)
	if err := c.SetWriteDeadline(time.Now().Add(100 * time.Millisecond)); err != nil {
		t.Fatal(err)
	}
	written, _ := c.Write(make([]byte, 16<<20)) // fill the socket's buffer
	l.freeSlot()
	l.ConnState(c, http.StateIdle)
	if read, err := io.Copy(io.Discard, client); read != int64(written) || err != nil {
		t.Errorf("received %d of %d bytes: %v", read, written, err)
	}
}
