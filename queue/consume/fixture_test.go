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

// A fixture is a fake Source and Handler that records the calls to both. A message's body is
// its name, and any text before a slash is its object.
type fixture struct {
	t *testing.T
	Consumers
	queue   config.Queue
	limits  Limits
	backlog chan *Message
	breaks  chan error
	stalls  atomic.Bool
	// response returns the verdict of a message's nth try, counting from 1.
	response               func(name string, n int) Verdict
	parkErr, deadLetterErr error
	// inspection returns the result of a message's nth Inspect call.
	inspection func(name string, n int) Verdict
	// appIsDown is the result of the separate check. Failures of messages whose name starts with
	// "gateway" look like an outage, and so cause a check.
	appIsDown func() bool
	deleted   atomic.Int64

	noted      sync.Mutex // guards events and deadEvents
	events     []string
	deadEvents []string // the keys passed to NoteDeadLetter
}

func withFixture(t *testing.T, test func(*fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{t: t, backlog: make(chan *Message, 5000), breaks: make(chan error), response: sequence(Done), queue: config.Queue{
			Route:    &config.Route{Name: "enrol", Provider: "fake"},
			Consumer: config.Consumer{Kafka: &config.Kafka{Tombstones: "skip"}, Concurrency: 2, Tries: 3, Backoff: time.Second},
		}}
		f.limits = Limits{Window: fixtureWindow, Batch: 1, Receivers: 1}
		f.Handler, f.Log = f, slog.New(slog.DiscardHandler)
		f.inspection = sequence(Held)
		f.appIsDown = func() bool { return false }
		f.CheckApp = func(context.Context, *config.Queue) error {
			if f.appIsDown() {
				return errUnavailable
			}
			return nil
		}
		f.Drivers = map[string]Driver{"fake": {
			Check: func(context.Context, *config.Consumer) ([]string, error) { return nil, nil },
			Open:  func(context.Context, *config.Consumer, func(error)) (Source, error) { return f, nil },
		}}
		defer func() { f.Drain()() }()
		test(f)
	})
}

// sequence returns the verdicts in order, and then repeats the last one.
func sequence(verdicts ...Verdict) func(string, int) Verdict {
	return func(_ string, n int) Verdict { return verdicts[min(n, len(verdicts))-1] }
}

func (f *fixture) publish(name string) *Message {
	m := &Message{Receipt: fixtureReceipt{f, name}, ID: name, Body: []byte(name)}
	if object, _, ok := strings.Cut(name, "/"); ok {
		m.Object = object
	}
	f.backlog <- m
	return m
}

// runFor reloads f.queue, lets d pass, and returns the queue's status.
func (f *fixture) runFor(d time.Duration) fleet.Queue {
	f.Reload([]*config.Queue{new(f.queue)})
	time.Sleep(d)
	synctest.Wait()
	return f.Status()[0]
}

// note records an event and returns how often it has occurred.
func (f *fixture) note(event string) (n int) {
	f.noted.Lock()
	defer f.noted.Unlock()
	f.events = append(f.events, event)
	for _, e := range f.events {
		if e == event {
			n++
		}
	}
	return n
}

// with returns the events that contain a text.
func (f *fixture) with(text string) []string {
	f.noted.Lock()
	defer f.noted.Unlock()
	return slices.DeleteFunc(slices.Clone(f.events), func(e string) bool { return !strings.Contains(e, text) })
}

func (f *fixture) want(text, events string) {
	f.t.Helper()
	if got := strings.Join(f.with(text), ", "); got != events {
		f.t.Errorf(" got %s\nwant %s", got, events)
	}
}

const fixtureWindow = 20

func (f *fixture) Limits() Limits              { return f.limits }
func (f *fixture) Close(context.Context) error { f.note("close"); return nil }

func (f *fixture) Backlog(context.Context) (Backlog, error) {
	return Backlog{Waiting: int64(len(f.backlog)), Deleted: f.deleted.Swap(0)}, nil
}

func (f *fixture) Stalled() error {
	if f.stalls.Load() {
		return errUnavailable
	}
	return nil
}

func (f *fixture) Receive(ctx context.Context, _ int) ([]*Message, error) {
	select {
	case m := <-f.backlog:
		return []*Message{m}, nil
	case err := <-f.breaks:
		return nil, err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

const tryTime = 10 * time.Millisecond

func (f *fixture) Consume(_ context.Context, req *Request) Result {
	name := string(req.Delivery.Body)
	n := f.note("try " + name)
	req.EventKey = name
	time.Sleep(tryTime)
	verdict := f.response(name, n)
	return Result{Verdict: verdict, Rejected: strings.HasPrefix(name, "invalid"), Unavailable: strings.HasPrefix(name, "gateway")}
}

func (f *fixture) Inspect(_ context.Context, req *Request) Verdict {
	name := string(req.Delivery.Body)
	return f.inspection(name, f.note("inspect "+name))
}

func (f *fixture) NoneParked(_ string, objects []string) bool {
	f.note(fmt.Sprint("ask ", objects))
	return true
}

func (f *fixture) Park(_ context.Context, req *Request, why Verdict) (bool, error) {
	f.note("park " + string(req.Delivery.Body) + map[Verdict]string{Invalid: " rejected", Failed: " exhausted"}[why])
	return true, f.parkErr
}

func (f *fixture) NoteDeadLetter(req *Request) error {
	f.noted.Lock()
	defer f.noted.Unlock()
	f.deadEvents = append(f.deadEvents, req.EventKey)
	return nil
}

var errUnavailable = errors.New("away")

type fixtureReceipt struct {
	fixture *fixture
	name    string
}

func (r fixtureReceipt) Ack() { r.fixture.note("ack " + r.name) }

func (r fixtureReceipt) DeadLetter(context.Context, string) error {
	r.fixture.note("dead " + r.name)
	return r.fixture.deadLetterErr
}

// A redrivenReceipt belongs to a broker that counts tries itself.
type redrivenReceipt struct {
	fixtureReceipt
	last bool
}

func (r redrivenReceipt) IsLast() bool { return r.last }

func (r redrivenReceipt) Redrive(context.Context, time.Duration) { r.fixture.note("redrive " + r.name) }
