package consume

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"oncegate/config"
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
	// noneParked is a check for parked messages that is shared by the received batch. If it
	// is nil, each try does its own check.
	noneParked func() bool

	began    time.Time // time of the first try whose verdict was not Unsent
	last     Result    // result of the latest such try
	parkAt   time.Time // when to stop waiting and park the message; zero until began is set
	failures int       // attempts that failed
	deferred int       // failures that do not count towards the limit on tries
	polls    int       // other tries since the last failure
	counted  bool      // counted as a breaker failure
	untried  bool      // counted in breaker.untried
}

// newTasks creates a task for each message. Messages that are first in the window for their
// object share one check for parked messages. This is safe because their predecessors have
// finished and cannot be parked later.
func (c *consumer) newTasks(messages []*Message) []*task {
	var objects []string
	noneParked := sync.OnceValue(func() bool { return len(objects) > 1 && c.handler.NoneParked(c.queue.Scope, objects) })
	tasks := make([]*task, len(messages))
	for i, m := range messages {
		tasks[i] = c.newTask(m)
		if m.Object != "" && tasks[i].entry.ready == nil {
			tasks[i].noneParked, objects = noneParked, append(objects, m.Object)
		}
	}
	return tasks
}

func (c *consumer) newTask(m *Message) *task {
	if m.Deliveries > 1 {
		c.redeliveries.Add(1)
	}
	t := &task{consumer: c, message: m, entry: c.window.enter(m)}
	t.setUntried(t.entry.ready == nil) // now, so that the next receive sees it
	return t
}

// run returns when the message is finished or this session no longer owns it. In that case
// the session has also lost the messages after it, so ordering is preserved.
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
		if !ok || t.finish(ctx, result) || !sleep(ctx, t.delay(result)) {
			return
		}
		t.request.NoneParked = false // a Park call that returned an error may still have succeeded
	}
}

// try waits for the breaker and the limiter, then passes the message to the handler. If the
// message cannot be sent by parkAt, try returns the previous result, so that finish parks
// it.
func (t *task) try(ctx context.Context) (result Result, ok bool) {
	for {
		p, ok := t.breaker.admit(ctx, t.untried, t.parkAt)
		if !ok {
			return Result{}, false
		}
		if p.overdue {
			return t.overdue(), true
		}
		wanted := func() bool { return ctx.Err() == nil && t.breaker.stillValid(p) }
		permit := t.limiter.begin(ctx, wanted)
		if permit == nil {
			return Result{}, false
		}
		if ok = wanted(); ok {
			t.request.Slot = permit
			result = t.handler.Consume(ctx, t.request)
			ok = !permit.denied
		}
		if ok {
			t.account(ctx, p, result)
		} else if p.probe {
			t.breaker.tryNow()
		}
		permit.end(result.Verdict)
		if !ok {
			continue
		}
		if result.Verdict == Unsent && !t.parkAt.IsZero() && time.Until(t.parkAt) <= 0 {
			result = t.overdue()
		}
		return result, true
	}
}

func (t *task) overdue() Result {
	t.parkAt = time.Now().Add(lastProbe) // try again later if parking fails
	return t.last
}

// account updates the task's counters and the breaker after a try.
func (t *task) account(ctx context.Context, p pass, r Result) {
	failed := r.Verdict == Failed || r.Verdict == Deferred || r.Verdict == Unknown
	switch {
	case r.Verdict == Done, r.Rejected:
		t.reachedApp.Store(true)
		t.breaker.succeeded()
	case t.counted && !p.probe:
	case failed, r.Verdict == Unsent && ctx.Err() == nil, r.Verdict == Invalid && !t.reachedApp.Load():
		t.breaker.failed(p, t.message.ID, r)
		t.counted = true
	case p.probe: // the probe was inconclusive, so allow another
		t.breaker.tryNow()
	}
	if t.failures > 0 && (failed || r.Verdict == Done) {
		t.redeliveries.Add(1)
	}
	t.polls++
	if failed {
		t.failures, t.polls = t.failures+1, 0
	}
	if r.Verdict == Deferred {
		t.deferred++
	}
	if r.Verdict != Unsent && t.began.IsZero() {
		t.began = time.Now()
		t.parkAt = t.began.Add(t.queue.ParkAfter)
		t.setUntried(false)
	}
	if r.Verdict != Unsent {
		t.last = r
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

// finish acknowledges, parks, returns or dead-letters the message as r requires. It returns
// false if the task should try again.
func (t *task) finish(ctx context.Context, r Result) bool {
	redriver, redrives := t.message.Receipt.(Redriver)
	spent := t.failures-t.deferred >= t.queue.Tries
	switch {
	case r.Verdict == Done:
		return t.ack(&t.done)
	case r.Verdict == Duplicate:
		return t.ack(&t.duplicates)
	case r.Verdict == Unsent, ctx.Err() != nil:
		return false
	case r.Verdict == Held, r.Verdict == Unknown && spent:
		// Never dead-letter this message. If it were requeued, it could get a new key and
		// run twice.
		return t.park(ctx, r)
	case r.Verdict == Invalid && t.message.SchemaID != "":
		// The key rule cannot read schema registry data. The message itself may be fine.
		return t.park(ctx, r)
	case redrives && (r.Verdict == Failed || r.Verdict == Invalid):
		if redriver.Redrive(ctx, t.backoff(t.message.Deliveries, r)) {
			t.countDead(r)
		}
		return true
	case t.message.Err != nil:
		// Park only if there is no dead-letter queue at all, because the stored request may
		// lack the unreadable data.
		err := t.deadLetter(ctx, r)
		return err == nil || errors.Is(err, ErrNoDeadLetters) && t.park(ctx, r)
	case r.Verdict == Invalid, r.Verdict == Failed && spent:
		return t.deadLetter(ctx, r) == nil || t.park(ctx, r)
	}
	blocker, blocks := t.message.Receipt.(Blocker)
	overdue := time.Since(t.began) >= t.queue.ParkAfter || blocks && blocker.Overdue()
	return overdue && t.park(ctx, r)
}

func (t *task) delay(r Result) time.Duration {
	if t.polls > 0 {
		return backoff(firstPoll, lastPoll, t.polls)
	}
	return t.backoff(t.failures, r)
}

func (t *task) backoff(failures int, r Result) time.Duration {
	return max(backoff(t.queue.Backoff, lastBackoff, max(1, failures)), min(r.RetryAfter, maxRetryAfter))
}

// ack acknowledges the message. If we crash before the broker receives this, the redelivery
// is recognized as a duplicate.
func (t *task) ack(count *atomic.Int64) bool {
	t.message.Ack()
	count.Add(1)
	return true
}

func (t *task) park(ctx context.Context, r Result) bool {
	switch stored, err := t.handler.Park(ctx, t.request, r.Verdict == Invalid); {
	case err != nil && r.Verdict == Busy: // expected while another attempt is running
		return false
	case err != nil:
		t.report(fmt.Errorf("could not park a message in the inbox, so it stays unacknowledged: %w", err))
		return false
	case !stored:
		return t.ack(&t.duplicates)
	}
	t.log.Warn("message parked in the inbox", "message", t.message.ID, "reason", r.Reason)
	return t.ack(&t.parked)
}

func (t *task) deadLetter(ctx context.Context, r Result) error {
	ctx, cancel := context.WithTimeout(ctx, BrokerTimeout)
	defer cancel()
	err := t.message.DeadLetter(ctx, r.Reason)
	switch {
	case err == nil:
		t.countDead(r)
	case !errors.Is(err, ErrNoDeadLetters):
		t.report(fmt.Errorf("could not send a dead letter to the broker: %w", err))
	}
	return err
}

func (t *task) countDead(r Result) {
	t.dead.Add(1)
	t.log.Error("message moved to the dead-letter queue", "message", t.message.ID, "reason", r.Reason)
}
