package consume

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"oncegate/internal/sleep"
)

// finish acts on the result of a try. It acknowledges the message, moves it to the inbox,
// returns it to the broker or dead-letters it. It returns false if none of these happened
// and the task should try again.
func (t *task) finish(ctx context.Context, r tryResult) bool {
	switch {
	case r.Verdict == Done:
		t.deadInARow.Store(0)
		return t.ack(&t.done)
	case r.Verdict == Duplicate:
		return t.ack(&t.duplicates)
	case r.Verdict == Unsent, r.Verdict == Busy, ctx.Err() != nil:
		return false
	case r.Verdict == Held:
		// Never use the broker's dead-letter queue. The message may have taken effect, and a
		// requeued dead letter could get a new event key and run twice.
		return t.park(ctx, r.Result)
	case r.Verdict == Invalid:
		return t.reject(ctx, r.Result)
	}
	return t.fail(ctx, r)
}

// fail applies the retry policy to a failed attempt. Like a plain consumer, it gives the message
// the queue's tries and then makes it a dead letter. Unlike one, it does not count a failure while
// the app is down.
func (t *task) fail(ctx context.Context, r tryResult) bool {
	if r.appDown {
		return false
	}
	redriver, redrives := t.message.Receipt.(Redriver)
	last := t.counted >= t.queue.Tries || t.runsOutOfTime(r.took)
	if redrives {
		last = redriver.IsLast()
	}
	switch {
	case last && r.Verdict == Unknown:
		// Half-done work must be held instead of becoming a dead letter. After earlier tries, the
		// next attempt finds out.
		r.Verdict = t.resolve(ctx)
		return t.finish(ctx, r)
	case redrives:
		return t.redrive(ctx, redriver, r.Result)
	case last:
		t.giveUp(ctx, r.Result)
	}
	return last
}

// runsOutOfTime counts the duration of a failed attempt, and reports whether the message has no
// time for another that is as slow. Ten such tries would block its key for hours. RabbitMQ would take
// the message back before the last one, and it would never become a dead letter.
func (t *task) runsOutOfTime(took time.Duration) bool {
	q := t.latest.Load()
	if !q.WaitsBeyondAppLimit() || took <= q.AppLimit {
		return false
	}
	t.slow += took + q.AppLimit
	return t.slow+took > max(q.UpstreamTimeout(), time.Duration(q.Tries)*q.AppLimit)
}

// An outage records that the app was down when a message failed.
type outage struct {
	ongoing bool  // the app has not been seen working since
	ended   bool  // it has
	done    int64 // the consumer's number of successes at the failure
}

// appIsDown reports whether an outage of the app explains a failure. It does not if the app had
// recovered since the message's previous failure, because the message itself may be what takes
// the app down.
func (t *task) appIsDown(ctx context.Context, r Result) bool {
	down := r.Unavailable && !t.outage.ended && !t.appIsUp(ctx)
	t.outage = outage{ongoing: down, done: t.done.Load()}
	return down
}

func (t *task) appIsUp(ctx context.Context) bool { return t.checkApp(ctx, t.latest.Load()) == nil }

// noteRecovery finds out, before a retry, whether the outage at the last failure has ended.
func (t *task) noteRecovery(ctx context.Context) {
	if !t.outage.ongoing {
		return
	}
	if t.done.Load() > t.outage.done || t.appIsUp(ctx) {
		t.outage = outage{ended: true}
	}
}

// resolve waits until it is known what has become of an attempt. It returns Unknown if ctx ends first.
func (t *task) resolve(ctx context.Context) Verdict {
	verdict := Unknown
	for polls := 1; verdict == Unknown && sleep.For(ctx, backoff(firstPoll, lastPoll, polls)); polls++ {
		verdict = t.handler.Inspect(ctx, t.request)
	}
	return verdict
}

// giveUp makes a message that has no tries left a dead letter, at the broker or else in the
// inbox. It keeps trying until one of them accepts the message or ctx ends.
func (t *task) giveUp(ctx context.Context, r Result) {
	for polls := 1; t.deadLetter(ctx, r) != nil && !t.park(ctx, r); polls++ {
		if !sleep.For(ctx, backoff(firstPoll, lastPoll, polls)) {
			return
		}
	}
}

// rescue moves a message that the broker may soon delete to the inbox, which delivers it once the
// app is back. If the inbox cannot take it, it becomes a dead letter.
func (t *task) rescue(ctx context.Context) {
	r := Result{Verdict: Unsent, Reason: "the broker has redelivered it so often that it may soon delete it"}
	if !t.park(ctx, r) {
		t.giveUp(ctx, r)
	}
}

// reject disposes of a message that can never be delivered.
func (t *task) reject(ctx context.Context, r Result) bool {
	if t.message.SchemaID != "" {
		// Key rules cannot read a body in a schema registry's binary format. The message
		// itself may be fine, so keep it in the inbox instead of the broker's dead-letter
		// queue.
		return t.park(ctx, r)
	}
	if redriver, redrives := t.message.Receipt.(Redriver); redrives {
		return t.redrive(ctx, redriver, r)
	}
	err := t.deadLetter(ctx, r)
	if err == nil {
		return true
	}
	// If the message could not be converted to a request, a copy in the inbox may be
	// incomplete. Use the inbox for it only if the broker has no dead-letter queue at all.
	mayPark := t.message.Err == nil || errors.Is(err, ErrNoDeadLetters)
	return mayPark && t.park(ctx, r)
}

// ack acknowledges the message. If we crash before the broker receives this, the redelivery
// is recognized as a duplicate.
func (t *task) ack(count *atomic.Int64) bool {
	t.message.Ack()
	count.Add(1)
	t.progressed.mark()
	return true
}

func (t *task) park(ctx context.Context, r Result) bool {
	switch stored, err := t.handler.Park(ctx, t.request, r.Verdict); {
	case err != nil:
		t.report(fmt.Errorf("could not park a message in the inbox, so it stays unacknowledged: %w", err))
		return false
	case !stored:
		return t.ack(&t.duplicates)
	}
	t.log.Warn("message parked in the inbox", "message", t.message.ID, "reason", r.Reason)
	return t.ack(&t.parked)
}

func (t *task) redrive(ctx context.Context, redriver Redriver, r Result) bool {
	redriver.Redrive(ctx, min(r.RetryAfter, maxRetryAfter))
	if redriver.IsLast() {
		t.countDead(r)
	}
	return true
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
	// An invalid message has no event, or has the key of another message's event.
	if r.Verdict != Invalid && t.request.EventKey != "" {
		if err := t.handler.NoteDeadLetter(t.request); err != nil {
			t.log.Warn("could not record a dead letter, so its event is still listed as failed", "message", t.message.ID, "error", err)
		}
	}
	t.dead.Add(1)
	t.deadInARow.Add(1)
	t.lastDead.mark()
	t.progressed.mark()
	t.log.Error("message moved to the dead-letter queue", "message", t.message.ID, "reason", r.Reason)
}
