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
	// Between tries that were no attempts.
	firstPoll, lastPoll = 100 * time.Millisecond, 5 * time.Second
	// Between attempts.
	lastBackoff, maxRetryAfter = time.Minute, 5 * time.Minute
)

// A task takes one message to its end.
type task struct {
	*consumer
	message *Message
	seat    *seat
	request *Request
	// noneParked asks for all that were received with it; nil: its tries ask.
	noneParked func() bool

	began    time.Time // its first try at which app and store were there
	last     Result    // of the last such try
	parkAt   time.Time // when it stops waiting for a probe or the app; zero: never
	failures int       // attempts that failed
	deferred int       // those of them that spent no try
	polls    int       // other tries, since the last failure
	counted  bool      // among the breaker's failures
	untried  bool      // among the breaker's untried
}

// newTasks lets one read of the store serve those messages that are the first of their objects in
// the window: whatever came before them is finished, and so is parked by now or never.
func (c *consumer) newTasks(messages []*Message) []*task {
	var objects []string
	noneParked := sync.OnceValue(func() bool { return len(objects) > 1 && c.handler.NoneParked(c.queue.Scope, objects) })
	tasks := make([]*task, len(messages))
	for i, m := range messages {
		tasks[i] = c.newTask(m)
		if m.Object != "" && tasks[i].seat.turn == nil {
			tasks[i].noneParked, objects = noneParked, append(objects, m.Object)
		}
	}
	return tasks
}

func (c *consumer) newTask(m *Message) *task {
	if m.Deliveries > 1 {
		c.redeliveries.Add(1)
	}
	t := &task{consumer: c, message: m, seat: c.window.enter(m)}
	t.setUntried(t.seat.turn == nil) // before the next receive asks
	return t
}

// run returns when the message is finished or no longer this session's. In the second case
// neither are those behind it, so none overtakes it.
func (t *task) run(ctx context.Context) {
	if t.message.Owned != nil {
		ctx = t.message.Owned
	}
	if t.seat.turn != nil {
		<-t.seat.turn
	}
	defer t.window.leave(t.seat)
	defer t.setUntried(false)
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
		t.request.NoneParked = false // it may have tried to park, and not heard how that ended
	}
}

// try waits for the breaker and the limiter, and hands the message to the handler. Of one that
// is overdue, and that the breaker does not let through or that is not sent, it returns the last result.
func (t *task) try(ctx context.Context) (result Result, ok bool) {
	for {
		p, ok := t.breaker.admit(ctx, t.untried, t.parkAt)
		if !ok {
			return Result{}, false
		}
		if p.overdue {
			return t.overdue(), true
		}
		wanted := func() bool { return ctx.Err() == nil && t.breaker.honours(p) }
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
	t.parkAt = time.Now().Add(lastProbe) // should parking fail
	return t.last
}

// account counts a try, for the task and for the breaker.
func (t *task) account(ctx context.Context, p pass, r Result) {
	failed := r.Verdict == Failed || r.Verdict == Deferred || r.Verdict == InDoubt
	switch {
	case r.Verdict == Done, r.Rejected:
		t.proven.Store(true)
		t.breaker.succeeded()
	case t.counted && !p.probe:
	case failed, r.Verdict == Unsent && ctx.Err() == nil, r.Verdict == Refused && !t.proven.Load():
		t.breaker.failed(p, t.message.Place, r)
		t.counted = true
	case p.probe: // it has shown nothing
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

// finish does what a result calls for, and reports whether that was the end.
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
	case r.Verdict == Held, r.Verdict == InDoubt && spent:
		// Never a dead letter: put back, that may have another place, and so another key.
		return t.park(ctx, r)
	case r.Verdict == Refused && t.message.SchemaID != "":
		// The rule is at fault, not the message.
		return t.park(ctx, r)
	case redrives && (r.Verdict == Failed || r.Verdict == Refused):
		if redriver.Redrive(ctx, t.backoff(t.message.Deliveries, r)) {
			t.countDead(r)
		}
		return true
	case t.message.Fault != nil:
		// Not parked for a broker's bad moment: its request may lack what could not be read.
		err := t.deadLetter(ctx, r)
		return err == nil || errors.Is(err, ErrNoDeadLetters) && t.park(ctx, r)
	case r.Verdict == Refused, r.Verdict == Failed && spent:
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

// ack: dead before the broker hears this, the message comes again and is a duplicate.
func (t *task) ack(count *atomic.Int64) bool {
	t.message.Ack()
	count.Add(1)
	return true
}

func (t *task) park(ctx context.Context, r Result) bool {
	switch stored, err := t.handler.Park(ctx, t.request, r.Verdict == Refused); {
	case err != nil && r.Verdict == Busy: // it may well be running
		return false
	case err != nil:
		t.report(fmt.Errorf("a message can't be parked, and stays in flight: %w", err))
		return false
	case !stored:
		return t.ack(&t.duplicates)
	}
	t.log.Warn("a message is parked in the inbox", "message", t.message.Place, "reason", r.Reason)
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
		t.report(fmt.Errorf("the broker takes no dead letter: %w", err))
	}
	return err
}

func (t *task) countDead(r Result) {
	t.dead.Add(1)
	t.log.Error("a message is a dead letter", "message", t.message.Place, "reason", r.Reason)
}
