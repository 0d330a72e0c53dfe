package consume

import (
	"context"
	"sync"
	"time"

	"oncegate/config"
	"oncegate/internal/sleep"
)

const (
	// The range of delays after a try that did not reach the app.
	firstPoll, lastPoll = 100 * time.Millisecond, 5 * time.Second
	// The maximum delays after a failed attempt.
	lastBackoff, maxRetryAfter = time.Minute, 5 * time.Minute
)

// A task processes one message, including its retries.
type task struct {
	*consumer
	message *Message
	entry   *windowEntry
	request *Request
	// noneParked reports whether the inbox has no earlier messages for the objects of the
	// received batch. The batch's tasks share this one store lookup. If noneParked is nil,
	// each try does its own lookup.
	noneParked func() bool

	failures     int  // attempts that failed
	counted      int  // failures that count towards the queue's tries
	polls        int  // other tries since the last failure
	failedBefore bool // only a message's first failure can open the breaker
	untried      bool // counted in breaker.untried

	outage outage // of the app, at the last failure
}

// newTasks creates a task for each message. Before a message runs, the inbox must be checked
// for earlier messages of the same object. Messages with no unfinished predecessor in this
// consumer share one such check. Its result stays valid, because no predecessor remains that
// could still be moved to the inbox.
func (c *consumer) newTasks(messages []*Message) []*task {
	var objects []string
	noneParked := sync.OnceValue(func() bool { return len(objects) > 1 && c.handler.NoneParked(c.queue.Scope, objects) })
	tasks := make([]*task, len(messages))
	for i, m := range messages {
		tasks[i] = c.newTask(m)
		if m.Object != "" && tasks[i].entry.ready == nil {
			tasks[i].noneParked = noneParked
			objects = append(objects, m.Object)
		}
	}
	return tasks
}

func (c *consumer) newTask(m *Message) *task {
	t := &task{consumer: c, message: m, entry: c.window.enter(m)}
	if m.Deliveries > 1 {
		c.redeliveries.Add(1)
		// Until a message succeeds, this may instead be a restart during an outage. Every message is
		// then a redelivery, and must be able to open the breaker.
		_, redrives := m.Receipt.(Redriver)
		t.failedBefore = redrives && c.done.Load() > 0
	}
	t.setUntried(t.entry.ready == nil) // now, so that the next receive sees it
	return t
}

// run tries the message until it is finished, or until this consumer loses it through a
// disconnect, shutdown or rebalance. Giving up on a lost message preserves ordering, because
// the consumer has also lost the later messages of the same object.
func (t *task) run(ctx context.Context) {
	if t.message.Owned != nil {
		ctx = t.message.Owned
	}
	if t.entry.ready != nil {
		<-t.entry.ready
	}
	defer t.window.leave(t.entry)
	defer t.setUntried(false)
	defer onPanic(t.log, t.endSession) // before leaving the window, so that no later message overtakes
	if t.message.Tombstone && t.queue.Kafka.Tombstones == config.TombstonesSkip {
		t.ack(&t.skipped)
		return
	}
	t.request = requestOf(t.queue, t.message)
	t.request.NoneParked = t.noneParked != nil && t.noneParked()
	t.setUntried(true)
	for {
		result, ok := t.try(ctx)
		if !ok || t.finish(ctx, result) || !sleep.For(ctx, t.delay(result)) {
			return
		}
		t.request.NoneParked = false // a Park call that returned an error may still have succeeded
		t.noteRecovery(ctx)
	}
}

// A tryResult is the handler's result, and what the circuit breaker made of it.
type tryResult struct {
	Result
	breakerOpen bool
}

// try waits until the circuit breaker and the concurrency limit allow the message, then
// passes it to the handler. ok is false if ctx ends first.
func (t *task) try(ctx context.Context) (result tryResult, ok bool) {
	for {
		probe, ok := t.breaker.admit(ctx, t.untried)
		if !ok {
			return result, false
		}
		wanted := func() bool { return ctx.Err() == nil && t.breaker.stillAdmits(probe) }
		permit := t.limiter.begin(ctx, wanted)
		if permit == nil {
			return result, false
		}
		if ok = wanted(); ok {
			t.request.Slot = permit
			result.Result = t.handler.Consume(ctx, t.request)
			ok = !permit.denied
		}
		if ok {
			t.account(ctx, probe, result.Result)
			_, result.breakerOpen = t.breaker.state()
		} else if probe {
			t.breaker.tryNow()
		}
		permit.end(result.Result)
		if ok {
			return result, true
		}
	}
}

// account updates the task's counters and the breaker after a try.
func (t *task) account(ctx context.Context, probe bool, r Result) {
	failed := r.Verdict == Failed || r.Verdict == Unknown
	switch {
	case r.Verdict == Done, r.Rejected:
		t.reachedApp.Store(true)
		t.breaker.succeeded()
	case failed, r.Verdict == Unsent && ctx.Err() == nil, r.Verdict == Invalid && !t.reachedApp.Load():
		if probe || !t.failedBefore {
			t.breaker.failed(probe, t.message.ID, r)
		}
		t.failedBefore = true
	case probe: // the probe was inconclusive, so allow another
		t.breaker.tryNow()
	}
	attempted := failed || r.Verdict == Done
	if attempted && t.failures > 0 {
		t.redeliveries.Add(1)
	}
	t.polls++
	if failed {
		t.failures++
		t.polls = 0
	}
	if r.Verdict != Unsent {
		t.setUntried(false)
	}
}

func (t *task) setUntried(untried bool) {
	switch {
	case untried && !t.untried:
		t.breaker.countUntried(1)
	case !untried && t.untried:
		t.breaker.countUntried(-1)
	}
	t.untried = untried
}

func (t *task) delay(r tryResult) time.Duration {
	if t.polls > 0 {
		return backoff(firstPoll, lastPoll, t.polls)
	}
	return max(backoff(t.queue.Backoff, lastBackoff, t.failures), min(r.RetryAfter, maxRetryAfter))
}
