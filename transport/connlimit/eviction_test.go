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

// A fixture is a server with a low connection limit and no timeouts.
type fixture struct {
	*Listener
	release chan struct{} // close to let /slow respond
	working atomic.Int64  // number of /slow requests that have started
}

const fixtureSlots = 4

func newFixture(t *testing.T) *fixture {
	t.Helper()
	inner, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	y := &fixture{New(inner, Options{Max: fixtureSlots, Linger: true}), make(chan struct{}), atomic.Int64{}}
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

func (y *fixture) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch r.URL.Path {
	case "/slow":
		_, _ = io.Copy(io.Discard, r.Body)
		y.working.Add(1)
		<-y.release
	default:
		_, _ = io.Copy(io.Discard, r.Body)
	}
}

// Connections that are waiting for the handler are never evicted.
func TestActiveConnectionsAreNotEvicted(t *testing.T) {
	y := newFixture(t)
	var busy []*testenv.Client
	for n := range fixtureSlots {
		v := testenv.Dial(t, y.Addr().String())
		body := strings.Repeat("b", n*9000)
		fmt.Fprintf(v, "POST /slow HTTP/1.1\r\nHost: h\r\nContent-Length: %d\r\n\r\n%s", len(body), body)
		busy = append(busy, v)
	}
	testenv.Eventually(t, "all handlers have started", func() bool { return y.working.Load() >= fixtureSlots })
	late := testenv.Dial(t, y.Addr().String())
	late.Get("/")
	for range 2 * scanLimit {
		y.freeSlot()
	}
	close(y.release)
	for _, v := range busy {
		v.ReadResponse(t)
	}
	late.ReadResponse(t)
}

func TestEvictStalled(t *testing.T) {
	y := newFixture(t)
	busy, slow, new := testenv.Dial(t, y.Addr().String()), testenv.Dial(t, y.Addr().String()), testenv.Dial(t, y.Addr().String())
	busy.Get("/slow")
	testenv.Eventually(t, "the handler has started", func() bool { return y.working.Load() >= 1 })
	_, _ = io.WriteString(new, "P")
	_, _ = io.WriteString(slow, "POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 9\r\n\r\nb")
	testenv.Eventually(t, "a connection is evicted", y.EvictStalled)
	if _, err := slow.Reader.ReadByte(); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("the stalled connection was not closed: %v", err)
	}
	y.mu.Lock()
	if g := y.slowest(now() + time.Hour); g != nil {
		t.Errorf("a connection in phase %+v would also be evicted", g.phase)
	}
	y.mu.Unlock()
	close(y.release)
	busy.ReadResponse(t)
	_, _ = io.WriteString(new, "OST / HTTP/1.1\r\nHost: h\r\n\r\n")
	new.ReadResponse(t)
}

// stalledConn returns a connection that is blocked in a read.
func stalledConn(since, pending time.Duration) *Conn {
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
		// the times at which the connections entered their phases
		lingered, header, oldestIdle time.Duration
		slow                         *Conn
		want                         phase
	}{
		{"lingering connection before older ones", at - s, at - 9*s, at - 99*s, stalledConn(at-9*s, 0), lingering},
		{"headers have stalled longer than the body", at - s/2, at - 9*s, at - 99*s, stalledConn(at-8*s, 0), inHeader},
		{"body has stalled longer than the headers", at - s/2, at - 8*s, at - 99*s, stalledConn(at-9*s, 0), working},
		{"trickling body", at - s/2, at - 8*s, at - 99*s, stalledConn(at-1, 9*s), working},
		{"lingering connection when all waits are short", at - s/9, at - s/2, at - 99*s, stalledConn(at-s/2, 0), lingering},
		{"briefly stalled connection before an idle one", at, at - s/9, at - 99*s, stalledConn(at-s/9, 0), inHeader},
		{"idle connection when none has stalled", at - s/11, at - s/12, at - s/9, stalledConn(at-s/13, 0), idle},
		{"none within the grace period", at - s/11, at - s/12, at - s/13, stalledConn(at-s/14, 0), phases},
		{"not a connection that waits for the handler", at - s/11, at - s/12, at - s/2, &Conn{}, idle},
	} {
		t.Run(c.name, func(t *testing.T) {
			l := New(nil, Options{Max: 0, Linger: true})
			for to, g := range []*Conn{inHeader: {since: c.header}, idle: {since: c.oldestIdle}, working: c.slow, lingering: {since: c.lingered}} {
				g.phase = phase(to)
				g.element = l.queues[to].PushBack(g)
			}
			got := phases // no victim
			if g := l.victim(at); g != nil {
				got = g.phase
			}
			if got != c.want {
				t.Errorf("got %v, want %v", got, c.want)
			}
		})
	}
}

func TestVictimAmongActiveConnections(t *testing.T) {
	const s, at = time.Second, 100 * time.Second
	t.Run("no victim if none has stalled", func(t *testing.T) {
		l := New(nil, Options{Max: 0, Linger: true})
		for range 2 * scanLimit {
			g := &Conn{phase: working}
			g.element = l.queues[working].PushBack(g)
		}
		if g := l.victim(at); g != nil {
			t.Errorf("got %+v", g)
		}
	})
	t.Run("stalled connection beyond the scan limit", func(t *testing.T) {
		l := New(nil, Options{Max: 0, Linger: true})
		for range 3 * scanLimit {
			g := &Conn{phase: working}
			g.element = l.queues[working].PushBack(g)
		}
		slow := stalledConn(at-9*s, 0)
		slow.phase = working
		slow.element = l.queues[working].PushBack(slow)
		for range 4 {
			if l.victim(at) == slow {
				return
			}
		}
		t.Error("the stalled connection was not found")
	})
}

// The time that a connection has spent waiting for its client is reduced for each byte
// transferred, so that a slow but steady client does not count as stalled.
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
	step(time.Hour, 0) // earlier transfers do not offset a later stall
	near(time.Hour)
}
