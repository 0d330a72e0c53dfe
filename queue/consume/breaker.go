package consume

import (
	"container/list"
	"context"
	"log/slog"
	"time"

	"oncegate/queue/internal/circuit"
)

// A probe is a single message that is sent while the circuit breaker is open, to test whether the
// app has recovered. These are the longest delays between probes.
const (
	// quickProbe applies to a message that has not failed yet. A run of bad messages looks like an
	// outage, and this is the pace at which the consumer gets past it.
	quickProbe = 2 * time.Second
	// slowProbe applies to a message that has failed before, because each attempt may repeat some
	// of its work. It applies to all messages after an attempt that may need an operator.
	slowProbe = 30 * time.Second
)

// The delay between probes grows. A probe that never reached the app costs nothing.
var (
	sentBackoff   = circuit.Exponential(100*time.Millisecond, slowProbe)
	unsentBackoff = circuit.Exponential(100*time.Millisecond, quickProbe)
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
	probes  int                     // probes that have reached the app and failed since then
	// untriedAt is when an untried message may be a probe, even if the circuit has none due.
	untriedAt time.Time
	paused    bool
	untried   int       // messages that are ready and have not been tried yet
	retries   list.List // messages waiting for a retry, longest waiting first
}

// admit waits until a message may be tried, and reports whether that try is a probe. ok is false
// if ctx ends first.
func (b *breaker) admit(ctx context.Context, untried bool) (probe, ok bool) {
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
		if untried {
			left = min(left, time.Until(b.untriedAt))
		}
		nextRetry := b.untried == 0 && b.retries.Front() == element
		switch {
		case b.paused:
			b.wait(ctx, 0)
		case !b.circuit.IsOpen():
			return false, true
		case left <= 0 && (untried || nextRetry):
			b.circuit.ProbeAfter(slowProbe) // in case this probe hangs
			b.untriedAt = time.Now().Add(slowProbe)
			return true, true
		default:
			b.wait(ctx, left)
		}
	}
	return false, false
}

// stillAdmits reports whether the permission that admit gave still applies. While the message
// waited for the concurrency limit, the queue may have been paused or the circuit breaker
// may have opened.
func (b *breaker) stillAdmits(probe bool) bool {
	b.Lock()
	defer b.Unlock()
	if b.paused {
		return false
	}
	return probe || !b.circuit.IsOpen()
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
		b.log.Info("circuit breaker closed", "failed_probes", b.probes)
		b.broadcast()
	}
	b.circuit.Success()
}

// failed records a message's first failure or a failed probe.
func (b *breaker) failed(probe bool, id string, r Result) {
	b.Lock()
	defer b.Unlock()
	backoff := sentBackoff
	if r.Verdict == Unsent || r.Verdict == Invalid {
		backoff = unsentBackoff
	}
	wasOpen := b.circuit.IsOpen()
	if !b.circuit.Failure(id, probe, backoff) {
		return
	}
	b.untriedAt = time.Now().Add(quickProbe)
	if r.Verdict == Unknown {
		b.untriedAt = time.Now().Add(slowProbe)
	}
	if probe && r.Verdict != Unsent && r.Verdict != Invalid {
		b.probes++
	}
	if !wasOpen {
		b.opened = time.Now()
		b.probes = 0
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
