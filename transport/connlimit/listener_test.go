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

// serveTwo serves two connections at a time. /slow is answered when it is let.
func serveTwo(t *testing.T) (l *Listener, let chan struct{}) {
	t.Helper()
	inner, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l, let = New(inner, Options{Max: 2, Linger: true}), make(chan struct{})
	server := &http.Server{ConnState: l.ConnState, Handler: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/slow" {
			<-let
		}
	})}
	served := make(chan error, 1)
	go func() { served <- server.Serve(l) }()
	t.Cleanup(func() {
		server.Close()
		<-served
	})
	return l, let
}

// wantIdle waits until v is the last that became idle, which it does after it has
// its answer.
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

// wantWorking waits until so many are worked on.
func (c *Listener) wantWorking(t *testing.T, n int) {
	t.Helper()
	number := func() int {
		c.mu.Lock()
		defer c.mu.Unlock()
		return c.queues[working].Len()
	}
	for start := time.Now(); number() != n; time.Sleep(time.Millisecond) {
		if time.Since(start) > 20*time.Second {
			t.Fatal("the requests have not come")
		}
	}
}

func TestListener(t *testing.T) {
	t.Run("the longest idle makes room", func(t *testing.T) {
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
	t.Run("who works is left alone, and who comes waits", testWhoComesWaits)
	t.Run("closing ends who waits", func(t *testing.T) {
		l, let := serveTwo(t)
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
		_, _ = late.Reader.Peek(1) // closed or reset, but over
		close(let)
		for _, v := range busy {
			v.ReadResponse(t)
		}
	})
}

func testWhoComesWaits(t *testing.T) {
	l, let := serveTwo(t)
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
		t.Error("a third connection was served beside two")
	}
	if err := late.SetReadDeadline(time.Now().Add(20 * time.Second)); err != nil {
		t.Fatal(err)
	}
	late.Reader.Reset(late)
	close(let)
	for _, v := range busy {
		v.ReadResponse(t)
	}
	late.ReadResponse(t)
}

// TestHeaderLines: what a head may take of the memory is not only its bytes.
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
	for name, v := range map[string]*testenv.Client{"a second head": many, "a first head": testenv.Dial(t, l.Addr().String())} {
		// That there are too many is seen when more is to be read.
		_, _ = io.WriteString(v, header(maxHeaderLines+4<<10))
		r, err := http.ReadResponse(v.Reader, nil)
		if errors.Is(err, os.ErrDeadlineExceeded) || err == nil && r.StatusCode != 400 {
			t.Errorf("%s of too many lines was taken: %v", name, err)
		}
	}
}

// An answer that is written may still be on its way when its connection makes room.
func TestMakingRoomKeepsTheAnswer(t *testing.T) {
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
	written, _ := c.Write(make([]byte, 16<<20)) // as much as the kernel takes
	l.freeSlot()
	l.ConnState(c, http.StateIdle)
	if read, err := io.Copy(io.Discard, client); read != int64(written) || err != nil {
		t.Errorf("%d of %d bytes came: %v", read, written, err)
	}
}
