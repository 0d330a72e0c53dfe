package consume

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/config"
	"oncegate/telemetry/fleet"
)

// A rig is both sides of a consumer, and notes what each is asked. A message's body is its
// name, and what stands before a slash in it its object.
type rig struct {
	t *testing.T
	Consumers
	queue     config.Queue
	limits    Limits
	requested atomic.Int64 // for how many messages, last
	backlog   chan *Message
	breaks    chan error
	stalls    atomic.Bool
	// answer says how the nth try of a message ends, from 1.
	answer                 func(name string, n int) Verdict
	parkErr, deadLetterErr error

	// writeTime is how long a claim takes, and a settle.
	writeTime        time.Duration
	claims, requests gauge

	noted  sync.Mutex // guards events
	events []string
}

func inRig(t *testing.T, test func(*rig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &rig{t: t, backlog: make(chan *Message, 1000), breaks: make(chan error), answer: inTurn(Done), queue: config.Queue{
			Route:    &config.Route{Name: "enrol", Provider: "rig"},
			Consumer: config.Consumer{Kafka: &config.Kafka{Tombstones: "skip"}, Concurrency: 2, Tries: 3, Backoff: time.Second, ParkAfter: 10 * time.Minute},
		}}
		r.limits = Limits{Window: rigWindow, Batch: 1, Receivers: 1}
		r.Handler, r.Log = r, slog.New(slog.DiscardHandler)
		r.Drivers = map[string]Driver{"rig": {
			Check: func(context.Context, *config.Consumer) ([]string, error) { return nil, nil },
			Open:  func(context.Context, *config.Consumer, func(error)) (Source, error) { return r, nil },
		}}
		defer func() { r.Drain()() }()
		test(r)
	})
}

// inTurn answers with the verdicts, and then with the last.
func inTurn(verdicts ...Verdict) func(string, int) Verdict {
	return func(_ string, n int) Verdict { return verdicts[min(n, len(verdicts))-1] }
}

func (r *rig) publish(name string) *Message {
	m := &Message{Receipt: rigReceipt{r, name}, Place: name, Body: []byte(name)}
	if object, _, ok := strings.Cut(name, "/"); ok {
		m.Object = object
	}
	r.backlog <- m
	return m
}

// runFor consumes by r.queue as it is now.
func (r *rig) runFor(d time.Duration) fleet.Queue {
	r.Reload([]*config.Queue{new(r.queue)})
	time.Sleep(d)
	synctest.Wait()
	return r.Status()[0]
}

// note returns how often the event has been noted.
func (r *rig) note(event string) (n int) {
	r.noted.Lock()
	defer r.noted.Unlock()
	r.events = append(r.events, event)
	for _, e := range r.events {
		if e == event {
			n++
		}
	}
	return n
}

// with returns the events that contain a text.
func (r *rig) with(text string) []string {
	r.noted.Lock()
	defer r.noted.Unlock()
	return slices.DeleteFunc(slices.Clone(r.events), func(e string) bool { return !strings.Contains(e, text) })
}

func (r *rig) want(text, events string) {
	r.t.Helper()
	if got := strings.Join(r.with(text), ", "); got != events {
		r.t.Errorf(" got %s\nwant %s", got, events)
	}
}

const rigWindow = 20

func (r *rig) Limits() Limits                     { return r.limits }
func (r *rig) Lag(context.Context) (int64, error) { return int64(len(r.backlog)), nil }
func (r *rig) Close(context.Context) error        { r.note("close"); return nil }

func (r *rig) Stalled() error {
	if r.stalls.Load() {
		return errAway
	}
	return nil
}

func (r *rig) Receive(ctx context.Context, n int) ([]*Message, error) {
	r.requested.Store(int64(n))
	select {
	case m := <-r.backlog:
		return []*Message{m}, nil
	case err := <-r.breaks:
		return nil, err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

const tryTime = 10 * time.Millisecond

func (r *rig) Consume(ctx context.Context, req *Request) Result {
	name := string(req.Delivery.Body)
	r.claims.add(1)
	defer r.claims.add(-1)
	time.Sleep(r.writeTime)
	defer time.Sleep(r.writeTime)
	if !req.Slot.Acquire(ctx) {
		return Result{Verdict: Unsent}
	}
	r.requests.add(1)
	n := r.note("try " + name)
	time.Sleep(tryTime)
	verdict := r.answer(name, n)
	r.requests.add(-1)
	if verdict == Done {
		req.Slot.Release()
	}
	return Result{Verdict: verdict, Rejected: strings.HasPrefix(name, "invalid")}
}

// A gauge counts what is under way.
type gauge struct {
	mu        sync.Mutex
	now, most int
}

func (g *gauge) add(n int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.now += n
	g.most = max(g.most, g.now)
}

func (g *gauge) read() (now, most int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.now, g.most
}

func (r *rig) NoneParked(_ string, objects []string) bool {
	r.note(fmt.Sprint("ask ", objects))
	return true
}

func (r *rig) Park(_ context.Context, req *Request, refused bool) (bool, error) {
	r.note("park " + string(req.Delivery.Body) + map[bool]string{true: " refused"}[refused])
	return true, r.parkErr
}

var errAway = errors.New("away")

type rigReceipt struct {
	rig  *rig
	name string
}

func (r rigReceipt) Ack() { r.rig.note("ack " + r.name) }

func (r rigReceipt) DeadLetter(context.Context, string) error {
	r.rig.note("dead " + r.name)
	return r.rig.deadLetterErr
}

type redrivenReceipt struct{ rigReceipt }

func (r redrivenReceipt) Redrive(context.Context, time.Duration) bool {
	r.rig.note("redrive " + r.name)
	return false
}

type overdueReceipt struct{ Receipt }

func (overdueReceipt) Overdue() bool { return true }
