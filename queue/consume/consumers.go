package consume

import (
	"context"
	"log/slog"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"oncegate/config"
	"oncegate/queue/inbox"
	"oncegate/telemetry/fleet"
)

// Consumers are those of one process. Set the fields and call Reload; all methods may be
// called concurrently.
type Consumers struct {
	// Drivers are by the kind of broker, and have every kind that a queue names.
	Drivers map[string]Driver
	Handler Handler
	Log     *slog.Logger
	// Shared has the operators' switches. Without a store there are none.
	Shared fleet.Registry

	running sync.WaitGroup

	mu      sync.Mutex // guards what follows
	entries []entry
	stopped bool
}

type entry struct {
	*consumer
	latest *config.Queue
	stop   context.CancelFunc
	ended  chan struct{}
	held   *atomic.Bool // by an operator, or until it is known that none has paused it
}

// Reload consumes these queues from now on. A consumer whose settings have changed drains
// before its successor starts. Reload waits for neither.
func (cs *Consumers) Reload(queues []*config.Queue) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.stopped {
		return
	}
	before := map[string]entry{}
	for _, e := range cs.entries {
		before[e.queue.Name] = e
	}
	cs.entries = nil
	for _, q := range queues {
		e, ok := before[q.Name]
		if ok && e.queue.Scope == q.Scope && reflect.DeepEqual(e.queue.Consumer, q.Consumer) {
			delete(before, q.Name)
		} else {
			e = cs.start(q, e.ended)
		}
		e.latest = q
		e.breaker.pause(q.Paused || e.held.Load())
		e.proven.Store(false)
		cs.entries = append(cs.entries, e)
	}
	for _, e := range before {
		e.stop()
	}
}

func (cs *Consumers) start(q *config.Queue, predecessor <-chan struct{}) entry {
	ctx, stop := context.WithCancel(context.Background())
	e := entry{consumer: newConsumer(q, cs.Drivers[q.Provider], cs.Handler, cs.Log), stop: stop, ended: make(chan struct{})}
	e.held = new(atomic.Bool)
	if cs.Shared.Store != nil {
		e.held.Store(true)
		cs.running.Go(func() { cs.follow(ctx, e) })
	}
	e.breaker.pause(q.Paused || e.held.Load())
	cs.running.Go(func() {
		defer close(e.ended)
		if predecessor != nil {
			<-predecessor
		}
		e.run(ctx)
	})
	return e
}

// follow has a consumer obey the switches of its scope, which are those of its parked
// messages too. While the store is away it stays as it is.
func (cs *Consumers) follow(ctx context.Context, e entry) {
	for tick := time.Tick(time.Second); ctx.Err() == nil; {
		reading, cancel := context.WithTimeout(ctx, fleet.Interval)
		on, err := inbox.Switches(reading, cs.Shared, e.queue.Scope)
		cancel()
		if paused := on[inbox.Pause] != nil; err == nil && e.held.Swap(paused) != paused {
			cs.applyPauses()
		}
		if on[inbox.TryNow] != nil {
			e.breaker.tryNow()
		}
		select {
		case <-tick:
		case <-ctx.Done():
		}
	}
}

func (cs *Consumers) applyPauses() {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for _, e := range cs.entries {
		e.breaker.pause(e.latest.Paused || e.held.Load())
	}
}

// Status describes the consumers, from memory.
func (cs *Consumers) Status() (queues []fleet.Queue) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for _, e := range cs.entries {
		queues = append(queues, e.status())
	}
	return queues
}

// Drain makes all consumers stop: they begin nothing more, acknowledge what runs once it
// has ended, and give the rest back. It returns what waits for that.
func (cs *Consumers) Drain() (wait func()) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	cs.stopped = true
	for _, e := range cs.entries {
		e.stop()
	}
	return cs.running.Wait
}
