package inbox

import (
	"time"

	"oncegate/engine"
	"oncegate/lock"
	"oncegate/queue/internal/circuit"
	"oncegate/telemetry/outcome"
)

// While the circuit breaker is open, single events (probes) test whether the app has
// recovered. The delay between probes depends on how the last one failed.
var (
	// Each unknown outcome may need an operator's attention, so these probes become rare.
	unknownBackoff = circuit.Exponential(time.Second, 30*time.Second)
	outageBackoff  = circuit.Exponential(time.Second, 4*time.Second)
	// Some healthy apps respond with a 4xx to all but a few event types, so these stay frequent.
	rejectionBackoff = circuit.Linear(5*time.Millisecond, 4*time.Second)
)

// A breaker adds the inbox's choice of probes to a [circuit.Breaker]. An event that fails as a
// probe becomes due later, so the next probe is a different event. The dispatcher's mutex
// guards the breaker.
type breaker struct {
	circuit.Breaker[lock.Key]
	probing bool     // a probe is in flight
	probes  int      // probes scheduled since the breaker opened
	newest  lock.Key // the most recently stored event; zero once it has been a probe
}

// choose returns the newest event for every second probe. Otherwise many bad events at the
// front of the backlog would keep the breaker open although the app is healthy.
func (b *breaker) choose() (k lock.Key, ok bool) {
	if b.IsOpen() && b.probes%2 == 1 {
		k, b.newest = b.newest, k
	}
	return k, k != lock.Key{}
}

// note records the result of an attempt. r is the event's record from before the attempt.
func (b *breaker) note(r *lock.Record, result *engine.Result, probe bool) {
	backoff := rejectionBackoff
	switch {
	case result.Outcome == outcome.Fresh:
		b.Success()
		b.probing, b.probes, b.newest = false, 0, lock.Key{}
		return
	case !result.AppDown() && r.Tries > 0:
		return // This event has failed before, so its rejection is no sign of an outage.
	case result.State == lock.StateUnknown:
		backoff = unknownBackoff
	case result.AppDown():
		backoff = outageBackoff
	}
	if b.Failure(r.Key, probe, backoff) {
		b.probes++
	}
}
