// Package lock implements the claim protocol, which makes each event take effect once. It
// decides which delivery of an event is forwarded to the app, makes duplicates wait, and
// records the outcome.
//
// # Usage
//
// Call [Gate.Begin] for every delivery. One delivery of each event receives an [Attempt]. It
// forwards the event and then settles the attempt, which records the outcome. The other
// deliveries receive the stored response.
//
//	d := gate.Begin(ctx, &lock.Request{Items: items, Policy: policy, Payload: sum, Wait: wait})
//	if d.Verdict != lock.Run {
//		return // replay d.Response or reject, depending on d.Verdict
//	}
//	if err := d.Attempt.Start(); err != nil {
//		d.Attempt.Settle(lock.Outcome{State: lock.StateReleased, Cause: lock.CauseUnsent})
//		return
//	}
//	resp := forward(d.Attempt.Context()) // assume a 2xx
//	d.Attempt.Settle(lock.Outcome{State: lock.StateDone, Cause: lock.CauseResponded, Response: resp})
//
// # Records and versions
//
// Each event has one [Record], its claim, in a [Store]. The write that starts an attempt is
// called a begin, and the write that records its outcome is called a settle.
//
// Every write is a compare-and-set on the record's version and sets a new random version. A
// write can therefore be repeated after a lost reply, and a delayed write cannot overwrite a
// newer one. Comparing only the attempt's token would not be enough, because a delayed
// renewal could turn a done claim back into a running one.
//
// # Leases and unknown outcomes
//
// The holder of a running claim keeps renewing its lease. An expired lease does not show
// whether the event took effect, so the claim becomes unknown. The [Policy] then lets the
// event run again or leaves it to an operator. If the attempt ran with the agent, a
// [Resolver] can find out what it did.
//
// No new attempt starts while the app may still be working on the previous one
// (Record.MayRunFor). After a lease expires, its holder also gets a grace period to save its
// outcome. An attempt whose claim has been taken over is fenced: its writes no longer apply,
// except that a 2xx may still mark the event done.
//
// # Pending writes
//
// If an outcome cannot be saved in time, the Gate keeps retrying it in the background. In
// the same way, it undoes a begin that got no reply and may still be applied. It starts no
// attempt on a key that has a pending write. A [Journal] preserves pending writes across
// restarts.
//
// # Acknowledged events
//
// Normally the sender retries an event until it is done. If the sender was acknowledged
// first, the claim is the only copy of the event. Such a claim never expires, and its
// [Schedule] tells a worker when to make the next attempt.
//
// # Reading order
//
// Start with what is stored, in record.go, claim.go and store.go. The rules are the pure
// functions in decide.go, and their settings are in policy.go. Then follow a delivery through
// gate.go, request.go, begin.go, acquire.go, attempt.go and settle.go. These files each add one
// thing to that path:
//
//	client.go     failed store calls are retried until a timeout
//	contact.go    a grace period does not run out during a store outage
//	copies.go     a large batch stores its request only once
//	line.go       concurrent duplicates share their store calls
//	cache.go      bursts of duplicates are replayed from memory
//	marker.go     an attempt runs in a transaction of the app's database
//	resolve.go    that attempt's marker resolves an unknown outcome
//	schedule.go   a worker runs an acknowledged event
//	reopen.go     an operator's retry runs a done or held event again
//	external.go   another process holds the claim
//	observed.go   an event that ran in observe mode is recorded
//	pending*.go   writes are retried until they are saved
//	journal.go    those writes survive a restart
//	unclaimed.go  an event that ran during a store outage is recorded later
//
// The implementations of [Store] are in lock/store.
package lock
