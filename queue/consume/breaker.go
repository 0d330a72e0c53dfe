package consume

import (
	"container/list"
	"context"
	"log/slog"
	"time"

	"oncegate/queue/internal/circuit"
)

// lastProbe is the longest delay between probes. A probe is a single message that is sent
// while the circuit breaker is open, to test whether the app has recovered.
const lastProbe = 30 * time.Second

// These are the delays between probes, the test messages that an open circuit breaker lets
// through. A failed probe that reached the app uses up a retry or may need an operator's
// attention. One that never reached the app costs nothing, so the next probe can follow
// sooner.
var (
	sentBackoff   = circuit.Exponential(100*time.Millisecond, lastProbe)
	unsentBackoff = circuit.Exponential(100*time.Millisecond, 2*time.Second)
)

// A breaker makes a consumer's goroutines wait while the queue is paused or its
// [circuit.Breaker] is open, and chooses the probes. It prefers a message that has not failed
// yet, even one that is still at the broker, so that poison messages cannot keep the circuit
// open. If there is no such message, the failed ones take turns.
type breaker struct {
	log *slog.Logger

	monitor                         // guards the fields below
	circuit circuit.Breaker[string] // identifies messages by their ID
	opened  time.Time               // when the circuit last opened
	paused  bool
	untried int       // messages that are ready and have not been tried yet
	retries list.List // messages waiting for a retry, longest waiting first
}

// A pass permits one try at delivering a message. If overdue is set, the message has waited
// too long and should be moved to the inbox instead.
type pass struct{ probe, overdue bool }

// admit waits until a message may be tried, and returns false if ctx ends first. If parkAt
// is not zero and the circuit breaker is still open at that time, admit returns with overdue
// set, and the caller should move the message to the inbox.
func (b *breaker) admit(ctx context.Context, untried bool, parkAt time.Time) (pass, bool) {
	b.Lock()
	defer b.Unlock()
	var element *list.Element
	if !untried {
		element = b.retries.PushBack(nil)
		defer b.broadcast()
		defer b.retries.Remove(element)
	}
	for ctx.Err() == nil {
		left := b.circuit.UntilProbe()
		untilPark := time.Until(parkAt)
		nextRetry := b.untried == 0 && b.retries.Front() == element
		mayProbe := untried || nextRetry
		switch {
		case b.paused:
			b.wait(ctx, 0)
		case !b.circuit.IsOpen():
			return pass{}, true
		case left <= 0 && mayProbe:
			b.circuit.ProbeAfter(lastProbe) // in case this probe hangs
			return pass{probe: true}, true
		case parkAt.IsZero():
			b.wait(ctx, left)
		case untilPark <= 0:
			return pass{overdue: true}, true
		case left > 0:
			b.wait(ctx, min(left, untilPark))
		default:
			b.wait(ctx, untilPark)
		}
	}
	return pass{}, false
}

// stillValid reports whether the permission that admit gave still applies. While the message
// waited for the concurrency limit, the queue may have been paused or the circuit breaker
// may have opened.
func (b *breaker) stillValid(p pass) bool {
	b.Lock()
	defer b.Unlock()
	if b.paused {
		return false
	}
	return p.probe || !b.circuit.IsOpen()
}

// wanted waits until the consumer should receive messages, and returns how many, up to
// batch.
func (b *breaker) wanted(ctx context.Context, batch int) (int, error) {
	b.Lock()
	defer b.Unlock()
	for ctx.Err() == nil {
		switch {
		case !b.paused && !b.circuit.IsOpen():
			return batch, nil
		case b.paused, b.untried > 0:
			b.wait(ctx, 0)
		default:
			return 1, nil
		}
	}
	return 0, ctx.Err()
}

// countUntried adds n to the number of untried messages, which are preferred as probes.
func (b *breaker) countUntried(n int) {
	b.Lock()
	defer b.Unlock()
	b.untried += n
	if b.untried == 0 {
		b.broadcast()
	}
}

func (b *breaker) succeeded() {
	b.Lock()
	defer b.Unlock()
	if b.circuit.IsOpen() {
		b.log.Info("circuit breaker closed")
		b.broadcast()
	}
	b.circuit.Success()
}

// failed records a message's first failure or a failed probe.
func (b *breaker) failed(p pass, id string, r Result) {
	b.Lock()
	defer b.Unlock()
	backoff := sentBackoff
	if r.Verdict == Unsent || r.Verdict == Invalid {
		backoff = unsentBackoff
	}
	wasOpen := b.circuit.IsOpen()
	if !b.circuit.Failure(id, p.probe, backoff) {
		return
	}
	if !wasOpen {
		b.opened = time.Now()
		b.log.Warn("circuit breaker opened; trying one message at a time until one succeeds", "reason", r.Reason)
	}
	b.broadcast()
}

func (b *breaker) tryNow() {
	b.Lock()
	defer b.Unlock()
	b.circuit.ProbeAfter(0)
	b.broadcast()
}

func (b *breaker) pause(paused bool) {
	b.Lock()
	defer b.Unlock()
	if b.paused != paused {
		b.paused = paused
		b.broadcast()
	}
}

func (b *breaker) state() (paused, open bool) {
	b.Lock()
	defer b.Unlock()
	return b.paused, b.circuit.IsOpen()
}

func (b *breaker) sinceOpened() time.Duration {
	b.Lock()
	defer b.Unlock()
	return time.Since(b.opened)
}
