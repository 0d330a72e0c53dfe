package inbox

import (
	"slices"
	"time"

	"oncegate/engine"
	"oncegate/lock"
	"oncegate/telemetry/outcome"
)

const (
	// opensAfter is how many different events fail, and none succeeds, until it is taken for
	// the app's fault.
	opensAfter = 5
	// The pause between probes doubles. It gets longer where they end unknown, for each of
	// those may become a person's work.
	firstPause, maxPause, maxDoubtfulPause = time.Second, 4 * time.Second, 30 * time.Second
	// After a 4xx it grows by this alone: there are apps that refuse every type of event but a few.
	refusalPause = 5 * time.Millisecond
)

// A breaker is a circuit breaker. While it is open one event at a time is tried, as a probe,
// and all others keep their tries. A probe that fails is due later, so the next is another
// event. Its dispatcher's mutex guards it; the zero value is closed.
type breaker struct {
	failed  []lock.Key // since the last success
	pause   time.Duration
	until   time.Time // of the next probe
	probing bool
	probes  int
	newest  lock.Key // the last event that was stored; zero: it has been a probe
}

func (b *breaker) isOpen() bool { return len(b.failed) == opensAfter }

// wait is how long nothing may begin.
func (b *breaker) wait() time.Duration { return time.Until(b.until) }

// choose makes the newest event every other probe: a thousand bad ones at the front of the
// backlog would else keep the breaker open before an app that is well.
func (b *breaker) choose() (k lock.Key, ok bool) {
	if b.isOpen() && b.probes%2 == 1 {
		k, b.newest = b.newest, k
	}
	return k, k != lock.Key{}
}

// note takes in an attempt at an event that stood as r before.
func (b *breaker) note(r *lock.Record, result *engine.Result, probe bool) {
	switch {
	case result.Outcome == outcome.Fresh:
		*b = breaker{}
		return
	case !result.AppDown() && r.Tries > 0: // is known to fail, and says nothing of the app
		return
	case b.isOpen() && !probe: // began before
		return
	case !b.isOpen() && !slices.Contains(b.failed, r.Key):
		b.failed = append(b.failed, r.Key)
	}
	if !b.isOpen() {
		return
	}
	switch {
	case result.State == lock.StateUnknown:
		b.pause = min(max(2*b.pause, firstPause), maxDoubtfulPause)
	case result.AppDown():
		b.pause = min(max(2*b.pause, firstPause), maxPause)
	default:
		b.pause = min(b.pause+refusalPause, maxPause)
	}
	b.until = time.Now().Add(b.pause)
	b.probes++
}
