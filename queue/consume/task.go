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

	hasPlace bool // the task has an element in consumer.places

	failures int // attempts that failed
	counted  int // failures that count towards the queue's tries
	polls    int // other tries since the last failure
	// slow is the total duration of the counted failures that exceeded app_limit,
	// including the wait after each one.
	slow time.Duration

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
	if m.Deliveries > 1 {
		c.redeliveries.Add(1)
	}
	return &task{consumer: c, message: m, entry: c.window.enter(m)}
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
	defer t.leavePlace()
	defer onPanic(t.log, t.endSession) // before leaving the window, so that no later message overtakes
	if t.message.Tombstone && t.queue.Kafka.Tombstones == config.TombstonesSkip {
		t.ack(&t.skipped)
		return
	}
	t.request = requestOf(t.queue, t.message)
	if t.message.NearLimit { // it must not wait for the circuit breaker
		t.rescue(ctx)
		return
	}
	t.request.NoneParked = t.noneParked != nil && t.noneParked()
	for {
		result, ok := t.try(ctx)
		if !ok || t.finish(ctx, result) || !sleep.For(ctx, t.delay(result)) {
			return
		}
		t.request.NoneParked = false // a Park call that returned an error may still have succeeded
	}
}

// A tryResult is the handler's result, and what the task found out after a failed attempt. Its
// Verdict is Unknown only if [Handler.Inspect] cannot resolve the attempt yet.
type tryResult struct {
	Result
	failed  bool // an attempt was made and did not succeed
	appDown bool // an outage of the app explains that failure, so it does not count
	took    time.Duration
}

// try waits for a place and for the circuit breaker, then passes the message to the handler. ok is
// false if ctx ends first.
func (t *task) try(ctx context.Context) (r tryResult, ok bool) {
	if !t.takePlace(ctx) {
		return r, false
	}
	probe, ok := t.awaitBreaker(ctx)
	if !ok {
		return r, false
	}
	t.noteRecovery(ctx)
	began := time.Now()
	t.entry.trying.Store(&began)
	r.Result = t.handler.Consume(ctx, t.request)
	t.entry.trying.Store(nil)
	r.took = time.Since(began)
	r.failed = r.Verdict == Failed || r.Verdict == Unknown
	if r.failed {
		r.appDown = t.appIsDown(ctx, r.Result)
	}
	if r.Verdict == Unknown {
		r.Verdict = t.handler.Inspect(ctx, t.request)
	}
	t.count(r)
	t.updateBreaker(ctx, probe, r) // before the next message can take the place
	if !t.keepsPlace(r) {
		t.leavePlace()
	}
	return r, true
}

func (t *task) takePlace(ctx context.Context) bool {
	if !t.hasPlace {
		select {
		case t.places <- struct{}{}:
			t.hasPlace = true
		case <-ctx.Done():
		}
	}
	return t.hasPlace
}

func (t *task) leavePlace() {
	if t.hasPlace {
		t.hasPlace = false
		<-t.places
	}
}

// keepsPlace reports whether the message keeps its place until its next try, as it would keep a
// plain consumer's worker. A failing handler then stalls the queue, instead of using up the tries
// of every message. That is unnecessary if the app has rejected the message's content, and
// impossible if the broker schedules the next try.
func (t *task) keepsPlace(r tryResult) bool {
	_, redrives := t.message.Receipt.(Redriver)
	counts := r.Verdict == Failed && !r.appDown
	return counts && !r.Rejected && !redrives
}

// awaitBreaker waits until the circuit breaker admits the message. While the app is down, its check
// replaces most probes. A probe would get a gateway error, and would then have to wait for app_limit.
func (t *task) awaitBreaker(ctx context.Context) (probe, ok bool) {
	for {
		probe, ok = t.breaker.admit(ctx)
		if !probe || !t.breaker.waitsForApp() || t.appIsUp(ctx) {
			return probe, ok
		}
		t.breaker.probeAfter(quickProbe)
	}
}

// updateBreaker tells the circuit breaker about a try. An ordinary failure closes it, because nothing
// shows whether the app or the message is at fault.
func (t *task) updateBreaker(ctx context.Context, probe bool, r tryResult) {
	if r.Verdict != Unsent && r.Verdict != Invalid {
		t.keyMatched.Store(true)
	}
	unsent := r.Verdict == Unsent && ctx.Err() == nil
	wrongKeyRule := r.Verdict == Invalid && !t.keyMatched.Load()
	// After a crash, the marker may take until app_limit to show that the attempt is held. By then,
	// every message in the window could be half done.
	mayBeHeld := r.failed && (r.Verdict == Held || r.Verdict == Unknown)
	switch {
	case unsent, r.appDown, wrongKeyRule:
		t.breaker.failed(t.entry, probe, r, quickBackoff)
	case mayBeHeld:
		t.breaker.failed(t.entry, probe, r, slowBackoff)
	case r.Verdict == Done, r.failed:
		t.breaker.close()
	case probe: // it did not reach the app, so allow another
		t.breaker.probeAfter(0)
	}
}

// count updates the task's counters after a try.
func (t *task) count(r tryResult) {
	attempted := r.failed || r.Verdict == Done
	if attempted && t.failures > 0 {
		t.redeliveries.Add(1)
	}
	if !r.failed {
		t.polls++
		return
	}
	t.polls = 0
	t.failures++
	if !r.appDown {
		t.counted++
	}
}

func (t *task) delay(r tryResult) time.Duration {
	if t.polls > 0 {
		return backoff(firstPoll, lastPoll, t.polls)
	}
	return max(backoff(t.queue.Backoff, lastBackoff, t.failures), min(r.RetryAfter, maxRetryAfter))
}
