package agent

import (
	"encoding/json"
	"net"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// A point is a place in the test app's code at which PHP reports to the test and waits, so that
// the test can kill or pause PHP there. testdata/overlay/app/Probe.php lists the names.
type point struct {
	Event, Name string
	PID         int
	// index counts the event's points from 0, across all of its attempts.
	index int
}

// numbered matches the point that has the given index.
func numbered(index int) func(point) bool { return func(p point) bool { return p.index == index } }

// named matches the points that have the given name.
func named(name string) func(point) bool { return func(p point) bool { return p.Name == name } }

// A breakpoint runs its action at the first matching point. PHP waits until the action returns.
type breakpoint struct {
	matches func(point) bool
	action  func(point)
}

// A probe is the server to which the test app reports each [point] that it reaches. It records
// the points and runs the actions of matching breakpoints.
type probe struct {
	addr string

	mu          sync.Mutex // guards the maps, whose keys are event IDs
	passed      map[string][]string
	breakpoints map[string][]breakpoint
}

func newProbe(t *testing.T) *probe {
	t.Helper()
	p := &probe{passed: map[string][]string{}, breakpoints: map[string][]breakpoint{}}
	p.addr = serveTCP(t, p.serve)
	return p
}

// serveTCP calls serve for each connection to the returned address, until the test ends.
func serveTCP(t *testing.T, serve func(net.Conn)) (addr string) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var serving sync.WaitGroup
	serving.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return // the test has ended
			}
			serving.Go(func() {
				defer conn.Close()
				serve(conn)
			})
		}
	})
	t.Cleanup(func() {
		listener.Close()
		serving.Wait()
	})
	return listener.Addr().String()
}

func (p *probe) serve(conn net.Conn) {
	decoder := json.NewDecoder(conn)
	for {
		var at point
		if err := decoder.Decode(&at); err != nil {
			return
		}
		if action := p.record(&at); action != nil {
			action(at)
		}
		if _, err := conn.Write([]byte("\n")); err != nil {
			return
		}
	}
}

// record adds the point to its event's history, and sets at.index. If a breakpoint matches the
// point, record removes the breakpoint and returns its action.
func (p *probe) record(at *point) func(point) {
	p.mu.Lock()
	defer p.mu.Unlock()
	at.index = len(p.passed[at.Event])
	p.passed[at.Event] = append(p.passed[at.Event], at.Name)
	for i, b := range p.breakpoints[at.Event] {
		if b.matches(*at) {
			p.breakpoints[at.Event] = slices.Delete(p.breakpoints[at.Event], i, i+1)
			return b.action
		}
	}
	return nil
}

// points returns the names of the points that the event has reached so far.
func (p *probe) points(e harness.Event) []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.passed[e.ID])
}

// at sets a breakpoint. The returned channel is closed when PHP reaches it.
func (p *probe) at(e harness.Event, matches func(point) bool, action func(point)) <-chan struct{} {
	reached := make(chan struct{})
	p.mu.Lock()
	defer p.mu.Unlock()
	p.breakpoints[e.ID] = append(p.breakpoints[e.ID], breakpoint{matches, func(at point) {
		close(reached)
		action(at)
	}})
	return reached
}

// killAt sends SIGKILL to PHP at the event's first matching point.
func (p *probe) killAt(t *testing.T, e harness.Event, matches func(point) bool) (reached <-chan struct{}) {
	return p.at(e, matches, func(at point) {
		if err := syscall.Kill(at.PID, syscall.SIGKILL); err != nil {
			t.Errorf("killing PHP at %q: %v", at.Name, err)
		}
		phpKills.Add(1)
	})
}

// freezeAt makes PHP wait at the event's first matching point until resume is called.
func (p *probe) freezeAt(t *testing.T, e harness.Event, matches func(point) bool) (reached <-chan struct{}, resume func()) {
	resumed := make(chan struct{})
	reached = p.at(e, matches, func(point) {
		select {
		case <-resumed:
		case <-t.Context().Done():
		}
	})
	return reached, sync.OnceFunc(func() { close(resumed) })
}

// await waits until PHP has reached a breakpoint.
func await(t *testing.T, reached <-chan struct{}) {
	t.Helper()
	select {
	case <-reached:
	case <-time.After(testenv.WaitLimit):
		t.Fatal("PHP did not reach the breakpoint")
	}
}
