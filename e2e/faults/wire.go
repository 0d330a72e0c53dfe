package faults

import (
	"fmt"
	"math/rand/v2"
	"net"
	"regexp"
	"strconv"
	"sync"
	"testing"
	"time"

	"oncegate/internal/testenv"
)

// A Wire is a TCP proxy that injects faults between a replica and the store or app.
type Wire struct {
	Addr    string
	to      string
	running sync.WaitGroup

	mu     sync.Mutex // guards the fields below
	mode   Mode
	rng    *rand.Rand
	conns  map[net.Conn]bool
	gate   chan struct{} // closed unless the mode is Stalled
	seen   map[net.Conn]*Exchange
	all    []*Exchange
	trap   *trap             // nil unless a Silence is waiting for its request
	silent map[net.Conn]bool // both ends of the connections that have gone silent
	closed bool
	l      net.Listener
}

// A Mode selects a Wire's faults. The zero Mode forwards everything.
type Mode struct {
	// LoseRequest and LoseResponse are the probabilities that the Wire closes the connection
	// instead of forwarding data in that direction.
	LoseRequest, LoseResponse float64
	// Delay is the latency added in each direction.
	Delay time.Duration
	// Down closes all existing and new connections. Stalled keeps them open but holds back
	// their data.
	Down, Stalled bool
}

func (m Mode) String() string {
	switch {
	case m.Down:
		return "(down)"
	case m.Stalled:
		return "(stalled)"
	case m.Delay > 0:
		return fmt.Sprintf("(delayed by %v)", m.Delay)
	}
	return fmt.Sprintf("(loses %.0f%% of requests and %.0f%% of responses)", m.LoseRequest*100, m.LoseResponse*100)
}

// NewWire starts a Wire that listens on host and forwards to the address to. It stops when
// the test ends.
func NewWire(t testing.TB, host, to string, seed uint64) *Wire {
	t.Helper()
	w := &Wire{
		Addr: net.JoinHostPort(host, strconv.Itoa(testenv.Port(t))), to: to, conns: map[net.Conn]bool{}, seen: map[net.Conn]*Exchange{},
		rng: rand.New(rand.NewPCG(seed, 0)), gate: make(chan struct{}), silent: map[net.Conn]bool{},
	}
	close(w.gate)
	if err := w.listen(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(w.close)
	return w
}

// listen starts to accept connections.
func (w *Wire) listen() error {
	l, err := net.Listen("tcp", w.Addr)
	if err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.l = l
	w.running.Go(func() { w.accept(l) })
	return nil
}

// refuse refuses new connections until the next call of listen. In every Mode, the Wire accepts a
// connection first, so a client cannot tell that its request was not delivered.
func (w *Wire) refuse() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.l.Close()
}

// Set changes the mode, including for existing connections.
func (w *Wire) Set(m Mode) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.mode.Stalled && !m.Stalled {
		close(w.gate)
	}
	if m.Stalled && !w.mode.Stalled {
		w.gate = make(chan struct{})
	}
	w.mode = m
	if m.Down {
		w.cut()
	}
}

func (w *Wire) cut() {
	for c := range w.conns {
		c.Close()
	}
}

func (w *Wire) accept(l net.Listener) {
	for {
		near, err := l.Accept()
		if err != nil {
			return // the listener was closed
		}
		// Every delivery opens a connection. If they were connected one at a time, a busy machine
		// could delay a request for longer than app_limit allows.
		w.running.Go(func() { w.serve(near) })
	}
}

// serve connects near to the Wire's target and forwards data in both directions.
func (w *Wire) serve(near net.Conn) {
	w.mu.Lock()
	down := w.mode.Down
	w.mu.Unlock()
	if down {
		near.Close()
		return
	}
	far, err := net.Dial("tcp", w.to)
	if err != nil {
		near.Close()
		return
	}
	if !w.keep(near, far) {
		return
	}
	w.running.Go(func() {
		w.forward(far, near, func(m Mode) float64 { return m.LoseResponse }, func([]byte) { w.recordResponse(near) })
	})
	w.forward(near, far, func(m Mode) float64 { return m.LoseRequest }, func(text []byte) { w.recordRequest(near, text) })
}

// An Exchange records when a Wire saw an attempt's request and response.
type Exchange struct {
	Event              string
	Attempt            int
	Requested, Replied time.Time // Replied is zero if there was no response
}

// These patterns find the event key and the attempt number in a request. They are separate
// because the two headers may appear in either order.
var (
	eventLine   = regexp.MustCompile(`Oncegate-Event: [^:]*:(\S+)\r\n`)
	attemptLine = regexp.MustCompile(`Oncegate-Attempt: (\d+)\r\n`)
)

// recordRequest starts an Exchange if text contains an attempt's headers.
func (w *Wire) recordRequest(near net.Conn, text []byte) {
	event, number := eventLine.FindSubmatch(text), attemptLine.FindSubmatch(text)
	if event == nil || number == nil {
		return
	}
	attempt, err := strconv.Atoi(string(number[1]))
	if err != nil {
		return // not a valid attempt number
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	e := &Exchange{Event: string(event[1]), Attempt: attempt, Requested: time.Now()}
	w.seen[near] = e
	w.all = append(w.all, e)
}

func (w *Wire) recordResponse(near net.Conn) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if e := w.seen[near]; e != nil && e.Replied.IsZero() {
		e.Replied = time.Now()
	}
}

// Exchanges returns the attempts that the Wire has seen.
func (w *Wire) Exchanges() []*Exchange {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.all
}

// forward copies data in one direction until the connection closes or a fault ends it.
func (w *Wire) forward(from, to net.Conn, cut func(Mode) float64, note func([]byte)) {
	defer w.drop(from, to)
	buffer := make([]byte, 64<<10)
	for {
		n, err := from.Read(buffer)
		if err != nil {
			return
		}
		note(buffer[:n])
		if w.swallows(from, buffer[:n]) {
			continue
		}
		w.mu.Lock()
		mode, gate := w.mode, w.gate
		lost := w.rng.Float64() < cut(mode)
		w.mu.Unlock()
		<-gate
		if lost || mode.Down {
			return
		}
		time.Sleep(mode.Delay)
		if _, err := to.Write(buffer[:n]); err != nil {
			return
		}
	}
}

func (w *Wire) keep(conns ...net.Conn) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range conns {
		if w.closed {
			c.Close()
		}
		w.conns[c] = true
	}
	return !w.closed
}

// drop closes conns, unless they are silent. One end must not learn that the other has given up.
func (w *Wire) drop(conns ...net.Conn) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range conns {
		if w.silent[c] {
			continue
		}
		c.Close()
		delete(w.conns, c)
		delete(w.seen, c)
	}
}

func (w *Wire) close() {
	w.Set(Mode{})
	w.refuse()
	w.mu.Lock()
	w.closed = true
	w.cut()
	w.mu.Unlock()
	w.running.Wait()
}
