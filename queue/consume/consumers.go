package consume

import (
	"context"
	"log/slog"
	"reflect"
	"sync"
	"time"

	"oncegate/config"
	"oncegate/lock"
	"oncegate/queue/dispatch"
	"oncegate/telemetry/fleet"
)

// Consumers runs the consumers of all configured queues. Set the exported fields, then call
// Reload. It is safe for concurrent use.
type Consumers struct {
	// Drivers maps broker types to drivers. It must include every type that a queue uses.
	Drivers map[string]Driver
	Handler Handler
	// CheckApp returns an error if a queue's app is down. It must not deliver a message, and must
	// limit its own duration.
	CheckApp func(context.Context, *config.Queue) error
	Log      *slog.Logger
	// Shared is where the consumers read operators' controls, such as pause (see
	// [dispatch.Switch]). If Shared.Store is nil, the controls are not read.
	Shared fleet.Registry
	// Catalog lists the claims in Shared.Store. It is required if that is set.
	Catalog lock.Catalog
	// Unsafe, if not nil, is the reason why no queue may be consumed. Each reports it and waits.
	Unsafe error

	running sync.WaitGroup

	mu      sync.Mutex // guards entries and stopped
	entries []entry
	stopped bool
}

type entry struct {
	*consumer
	stop  context.CancelFunc
	ended chan struct{}
}

// Reload replaces the set of queues and returns immediately. A consumer whose settings have
// changed drains before its replacement starts.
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
			e = cs.start(q, e)
		}
		e.latest.Store(q)
		e.keyMatched.Store(false)
		cs.entries = append(cs.entries, e)
	}
	for _, e := range before {
		e.stop()
	}
}

// start runs a consumer for q after its predecessor has ended. The predecessor may be the zero entry.
func (cs *Consumers) start(q *config.Queue, predecessor entry) entry {
	ctx, stop := context.WithCancel(context.Background())
	e := entry{consumer: cs.newConsumer(q), stop: stop, ended: make(chan struct{})}
	if predecessor.consumer != nil {
		e.losses = predecessor.losses
	}
	if cs.Shared.Store != nil {
		e.breaker.pause(true) // until the switches have been read
		cs.running.Go(func() { cs.watchSwitches(ctx, e) })
	}
	cs.running.Go(func() {
		defer close(e.ended)
		if predecessor.consumer != nil {
			<-predecessor.ended
		}
		e.run(ctx)
	})
	return e
}

// watchSwitches checks the store once a second for an operator's request to pause the queue,
// and applies it to the consumer. While the store is down, the consumer stays paused or running
// as it was.
func (cs *Consumers) watchSwitches(ctx context.Context, e entry) {
	for tick := time.Tick(time.Second); ctx.Err() == nil; {
		reading, cancel := context.WithTimeout(ctx, fleet.Interval)
		on, err := dispatch.Switches(reading, cs.Shared, e.queue.Scope)
		cancel()
		if err == nil {
			e.breaker.pause(on[dispatch.Pause] != nil)
		}
		select {
		case <-tick:
		case <-ctx.Done():
		}
	}
}

// Status returns the status of each consumer. It does no I/O.
func (cs *Consumers) Status() (queues []fleet.Queue) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for _, e := range cs.entries {
		queues = append(queues, e.status())
	}
	return queues
}

// Drain stops all consumers. They finish and acknowledge running messages, and return the
// rest to the broker. The returned function waits until they have stopped.
func (cs *Consumers) Drain() (wait func()) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	cs.stopped = true
	for _, e := range cs.entries {
		e.stop()
	}
	return cs.running.Wait
}
