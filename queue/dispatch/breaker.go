package dispatch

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
	// unknownBackoff applies after an unknown outcome. It grows to a long delay, because
	// each such outcome may need an operator's attention.
	unknownBackoff = circuit.Exponential(time.Second, 30*time.Second)
	outageBackoff  = circuit.Exponential(time.Second, 4*time.Second)
	// rejectionBackoff applies after the app rejects an event. It grows slowly, because some
	// healthy apps respond with a 4xx to all but a few event types.
	rejectionBackoff = circuit.Linear(5*time.Millisecond, 4*time.Second)
)

// A breaker is a [circuit.Breaker] that also chooses the probes, the single events that test
// whether the app has recovered. A failed probe's event is rescheduled for later, so the
// next probe uses a different event. The dispatcher's mutex guards the breaker.
type breaker struct {
	circuit.Breaker[lock.Key]
	probing bool     // a probe is in flight
	probes  int      // probes scheduled since the breaker opened
	newest  lock.Key // the most recently stored event; zero once it has been a probe
}

// choose returns the most recently stored event for every second test of the app while the
// breaker is open. If ok is false, the caller uses the next due event. Testing only the
// oldest events would let a run of bad ones keep the breaker open although the app is
// healthy.
func (b *breaker) choose() (k lock.Key, ok bool) {
	if b.IsOpen() && b.probes%2 == 1 {
		k = b.newest
		b.newest = lock.Key{}
	}
	return k, k != lock.Key{}
}

// note records the result of an attempt. r is the event's record from before the attempt.
func (b *breaker) note(s *Scope, r *lock.Record, result *engine.Result, probe bool) {
	// Anyone can make the handler of an unverified route fail. There, its failure shows only
	// that the app is up.
	mayBeForged := s.Unverified && !result.AppDown()
	backoff := rejectionBackoff
	switch {
	case result.Kind == outcome.Fresh, mayBeForged, result.Crashed: // a handler may crash after its work
		b.Success()
		b.probing = false
		b.probes = 0
		b.newest = lock.Key{}
		return
	case !result.AppDown() && r.Schedule.Tries > 0:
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
