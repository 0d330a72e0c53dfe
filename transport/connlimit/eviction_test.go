package connlimit

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/internal/testenv"
)

// A rig is a server without any limit of time, whose few slots strangers take.
type rig struct {
	*Listener
	let     chan struct{} // ends the work on /slow
	working atomic.Int64  // on /slow
}

const rigSlots = 4

func newRig(t *testing.T) *rig {
	t.Helper()
	inner, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	y := &rig{New(inner, Options{Max: rigSlots, Linger: true}), make(chan struct{}), atomic.Int64{}}
	server := &http.Server{ConnState: y.ConnState, Handler: y}
	served := make(chan error, 1)
	go func() { served <- server.Serve(y) }()
	t.Cleanup(func() {
		y.StopLingering()
		server.Close()
		<-served
	})
	return y
}

func (y *rig) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch r.URL.Path {
	case "/slow":
		_, _ = io.Copy(io.Discard, r.Body)
		y.working.Add(1)
		<-y.let
	default:
		_, _ = io.Copy(io.Discard, r.Body)
	}
}

// TestAtWork: what the app works on makes no room, however many wait.
func TestAtWork(t *testing.T) {
	y := newRig(t)
	var busy []*testenv.Client
	for n := range rigSlots {
		v := testenv.Dial(t, y.Addr().String())
		body := strings.Repeat("b", n*9000)
		fmt.Fprintf(v, "POST /slow HTTP/1.1\r\nHost: h\r\nContent-Length: %d\r\n\r\n%s", len(body), body)
		busy = append(busy, v)
	}
	testenv.Eventually(t, "all are at work", func() bool { return y.working.Load() >= rigSlots })
	late := testenv.Dial(t, y.Addr().String())
	late.Get("/")
	for range 2 * scanLimit { // as often as somebody may look for a slot
		y.freeSlot()
	}
	close(y.let)
	for _, v := range busy {
		v.ReadResponse(t)
	}
	late.ReadResponse(t)
}

// TestEvictStalled: who keeps his request waiting is closed, and nobody else.
func TestEvictStalled(t *testing.T) {
	y := newRig(t)
	busy, slow, new := testenv.Dial(t, y.Addr().String()), testenv.Dial(t, y.Addr().String()), testenv.Dial(t, y.Addr().String())
	busy.Get("/slow")
	testenv.Eventually(t, "one is at work", func() bool { return y.working.Load() >= 1 })
	_, _ = io.WriteString(new, "P")
	_, _ = io.WriteString(slow, "POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 9\r\n\r\nb")
	testenv.Eventually(t, "one is evicted", y.EvictStalled)
	if _, err := slow.Reader.ReadByte(); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("S09 who keeps his body waiting was not closed: %v", err)
	}
	y.mu.Lock()
	if g := y.slowest(now() + time.Hour); g != nil {
		t.Errorf("S09 somebody else would be closed: %+v", g.phase)
	}
	y.mu.Unlock()
	close(y.let)
	busy.ReadResponse(t)
	_, _ = io.WriteString(new, "OST / HTTP/1.1\r\nHost: h\r\n\r\n")
	new.ReadResponse(t)
}

// waits is a connection that has kept its reader waiting.
func waits(since, pending time.Duration) *Conn {
	g := &Conn{}
	g.in.since.Store(int64(since))
	g.in.pending.Store(int64(pending))
	return g
}

func TestVictim(t *testing.T) {
	const s = time.Second
	at := 100 * s
	for _, c := range []struct {
		name string
		// since when they are so
		lingered, header, oldestIdle time.Duration
		slow                         *Conn
		want                         phase
	}{
		{"who was refused, though others are older", at - s, at - 9*s, at - 99*s, waits(at-9*s, 0), lingering},
		{"the slower one of head and body: head", at - s/2, at - 9*s, at - 99*s, waits(at-8*s, 0), inHeader},
		{"the slower one of head and body: body", at - s/2, at - 8*s, at - 99*s, waits(at-9*s, 0), working},
		{"a body that comes, but byte by byte", at - s/2, at - 8*s, at - 99*s, waits(at-1, 9*s), working},
		{"who was refused, while none is slow", at - s/9, at - s/2, at - 99*s, waits(at-s/2, 0), lingering},
		{"one that keeps waiting a little, rather than one that is idle", at, at - s/9, at - 99*s, waits(at-s/9, 0), inHeader},
		{"one that is idle, while none keeps waiting", at - s/11, at - s/12, at - s/9, waits(at-s/13, 0), idle},
		{"nobody where all are quicker", at - s/11, at - s/12, at - s/13, waits(at-s/14, 0), phases},
		{"not one that is worked on", at - s/11, at - s/12, at - s/2, &Conn{}, idle},
	} {
		t.Run("S09 "+c.name, func(t *testing.T) {
			l := New(nil, Options{Max: 0, Linger: true})
			for to, g := range []*Conn{inHeader: {since: c.header}, idle: {since: c.oldestIdle}, working: c.slow, lingering: {since: c.lingered}} {
				g.phase = phase(to)
				g.element = l.queues[to].PushBack(g)
			}
			got := phases // nobody
			if g := l.victim(at); g != nil {
				got = g.phase
			}
			if got != c.want {
				t.Errorf("got %v, want %v", got, c.want)
			}
		})
	}
}

func TestVictimAmongThoseAtWork(t *testing.T) {
	const s, at = time.Second, 100 * time.Second
	t.Run("S09 nobody of those that work", func(t *testing.T) {
		l := New(nil, Options{Max: 0, Linger: true})
		for range 2 * scanLimit {
			g := &Conn{phase: working}
			g.element = l.queues[working].PushBack(g)
		}
		if g := l.victim(at); g != nil {
			t.Errorf("got %+v", g)
		}
	})
	t.Run("S09 the slow ones behind many that work", func(t *testing.T) {
		l := New(nil, Options{Max: 0, Linger: true})
		for range 3 * scanLimit {
			g := &Conn{phase: working}
			g.element = l.queues[working].PushBack(g)
		}
		slow := waits(at-9*s, 0)
		slow.phase = working
		slow.element = l.queues[working].PushBack(slow)
		for range 4 {
			if l.victim(at) == slow {
				return
			}
		}
		t.Error("it was not found")
	})
}

// TestStall: a client that moves bytes at a decent pace has not stalled.
func TestStall(t *testing.T) {
	var stall stall
	step := func(took time.Duration, n int) {
		stall.open()
		stall.since.Add(-int64(took))
		stall.close(n)
	}
	near := func(want time.Duration) {
		t.Helper()
		if got := time.Duration(stall.pending.Load()); got < want || got > want+10*time.Second {
			t.Errorf("stalled for %v, want %v", got, want)
		}
	}
	step(time.Hour, 10)
	near(time.Hour - time.Second)
	step(time.Hour, minRate*1800)
	near(time.Hour + 30*time.Minute - time.Second)
	step(0, 100*minRate*3600)
	near(0)
	step(time.Hour, 0) // what was moved before is no credit
	near(time.Hour)
}
