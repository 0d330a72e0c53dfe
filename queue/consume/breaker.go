package consume

import (
	"context"
	"log/slog"
	"time"

	"oncegate/queue/internal/circuit"
)

// A probe is a single message that is sent while the circuit breaker is open, to test whether the
// app has recovered. These are the longest delays between probes.
const (
	quickProbe = 2 * time.Second
	// slowProbe applies if each failed probe may leave an event with an unknown outcome.
	slowProbe = 30 * time.Second
)

var (
	quickBackoff = circuit.Exponential(100*time.Millisecond, quickProbe)
	slowBackoff  = circuit.Exponential(time.Second, slowProbe)
)

// A breaker makes a consumer's goroutines wait while the queue is paused or its
// [circuit.Breaker] is open. [task.updateBreaker] decides what opens it.
type breaker struct {
	log *slog.Logger

	monitor // guards the fields below
	circuit circuit.Breaker[*windowEntry]
	opened  time.Time // when the circuit last opened
	appDown time.Time // when the last failure happened, if the app was down; otherwise zero
	paused  bool
}

// admit waits until a message may be tried, and reports whether that try is a probe. ok is false
// if ctx ends first.
func (b *breaker) admit(ctx context.Context) (probe, ok bool) {
	b.Lock()
	defer b.Unlock()
	for ctx.Err() == nil {
		switch left := b.circuit.UntilProbe(); {
		case b.paused:
			b.wait(ctx, 0)
		case !b.circuit.IsOpen():
			return false, true
		case left <= 0:
			b.circuit.ProbeAfter(slowProbe) // in case this probe hangs
			return true, true
		default:
			b.wait(ctx, left)
		}
	}
	return false, false
}

// waitsForApp reports whether a probe should be sent only if the app passes its check. This lasts
// for a limited time after each failure, because the check may be wrong.
func (b *breaker) waitsForApp() bool {
	b.Lock()
	defer b.Unlock()
	return time.Since(b.appDown) < slowProbe
}

// awaitResume waits while the queue is paused, and returns an error if ctx has ended.
func (b *breaker) awaitResume(ctx context.Context) error {
	b.Lock()
	defer b.Unlock()
	for b.paused && ctx.Err() == nil {
		b.wait(ctx, 0)
	}
	return ctx.Err()
}

func (b *breaker) close() {
	b.Lock()
	defer b.Unlock()
	if b.circuit.IsOpen() {
		b.log.Info("circuit breaker closed")
		b.broadcast()
	}
	b.circuit.Success()
}

// failed records a try that counts towards opening the breaker, or keeps it open.
func (b *breaker) failed(message *windowEntry, probe bool, r tryResult, backoff circuit.Backoff) {
	b.Lock()
	defer b.Unlock()
	wasOpen := b.circuit.IsOpen()
	if !b.circuit.Failure(message, probe, backoff) {
		return
	}
	b.appDown = time.Time{}
	if r.appDown {
		b.appDown = time.Now()
	}
	if !wasOpen {
		b.opened = time.Now()
		b.log.Warn("circuit breaker opened; trying one message at a time", "reason", r.Reason)
	}
	b.broadcast()
}

func (b *breaker) probeAfter(d time.Duration) {
	b.Lock()
	defer b.Unlock()
	b.circuit.ProbeAfter(d)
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
