// Package lock lets each event take effect once. It is the claim protocol: who
// may forward an event to the app, who waits, and what is known afterwards.
//
// # Begin, perform, settle
//
// A delivery asks the Gate. One of all that carry the same event gets an
// Attempt, forwards it to the app, and settles the attempt with how it ended;
// the others get the stored answer.
//
//	d := gate.Begin(ctx, &lock.Request{Items: items, Policy: policy, Payload: sum, Wait: wait})
//	if d.Verdict == lock.Run {
//		if err := d.Attempt.Start(); err == nil { // right before the first byte
//			answer := forward(d.Attempt.Context())
//			d.Attempt.Settle(lock.Ending{State: lock.StateDone, Reason: lock.ReasonAnswered, Answer: answer})
//		}
//	}
//
// # The register
//
// What is known of an event is one Record in a Store, a compare-and-set
// register: a change names the version it expects, and nothing else decides.
// The insert is the lock. Because every write makes a new version, a change can
// be sent again when its reply was lost, and a write that comes late finds its
// version gone. Comparing the token alone would not do: a late renewal would
// turn done back into running.
//
// # Leases and doubt
//
// A running claim lives by a lease that its holder renews. A lease that runs
// out says only that the holder was not heard of: the claim becomes unknown,
// never free. Unknown is a state of its own, for an attempt that may have taken
// effect and has no 2xx, and the route's Policy says what follows from it. While
// the app may still be working on an attempt (RunsUntil), nobody makes another; nor,
// when a lapse is found, before its holder had a grace to say how it ended.
//
// # Pending writes
//
// When the store does not take an attempt's ending in time, the Gate keeps it
// and writes it later; it also undoes begins whose reply never came, which may
// still be under way. While a write on a key is pending, it begins nothing there. A
// Journal keeps these writes for the next process (package journal keeps them on disk).
//
// # The inbox
//
// Accept stores an event with its request, so that its sender can be answered before the
// app is asked. A worker finds it among the Candidates when it is due, has the Gate Prepare
// it, and makes an attempt like any other. What would be released is accepted again, on a
// Schedule, and in the end dead.
//
// # Turns
//
// A Turn keeps the events of one object from running at once. It is no claim: it has no
// attempts, no doubt and no answer. It is asked for and given back in the claim's round
// trips; where another has it, the attempt keeps its claims and waits.
//
// # Operators
//
// Who decides about a claim from outside makes one change of it, with Record.Decided, on
// the version that was shown: a holder is fenced by it as by any takeover (package
// decision).
//
// # Few round trips
//
// A flight makes one request of a thousand duplicates in one process. A store that is a
// Reporter makes one round trip of what many flights ask at the same time (package
// batcher). A memory of done claims answers a storm without a round trip.
//
// # The files, in the order to read them
//
// What is stored:
//
//	key.go state.go record.go   a claim's key, its states, and all that is known of it
//	encoding.go                 how stores and the journal keep a record
//	reason.go answer.go         why it is as it is, and the app's answer
//	store.go                    the register that keeps it
//
// The protocol:
//
//	request.go decide.go                           what a delivery asks, and what a record means for it
//	gate.go begin.go flight.go                     its way to a Decision, with others that ask the same
//	waiters.go memory.go alias.go                  what wakes, answers and renames it on that way
//	claim.go acquisition.go acquisition_store.go   getting one claim, or a set of them
//	attempt.go renewal.go settle.go                holding them, and saying how it ended
//	witness.go witnessround.go                     asking whether an effect exists
//
// Events of one object:
//
//	turn.go turnset.go                       a turn, and those of one holder
//	turnqueue.go turnwait.go                 waiting for them
//	turnrelease.go                           giving them back
//	await.go pageturn.go                     how an attempt comes by them, and how a page does
//	series.go newest.go                      what is remembered of an object, and which event is older
//	notification.go latest.go supersede.go   one run for many notifications: while they wait, or stored
//
// The inbox:
//
//	acknowledged.go       what holds of an event whose sender has had its answer
//	accept.go due.go      storing it, and finding whether it is time for an attempt
//	queue.go arrival.go   the events of one object, in the order in which they came
//
// A holder outside this process:
//
//	owner.go               a begin that may be repeated
//	suspend.go ticket.go   leaving an attempt, and going on with it on any process
//	secret.go              what all processes authenticate tickets by
//
// A store that is away, or slow:
//
//	persist.go roundtrip.go contact.go      trying again, and what its answers and silence say
//	pendingwrite.go flush.go                one write that waits, and the sending of some
//	pendingwrites.go flushloop.go left.go   all of them, until they are made or left
//	savedwrite.go journal.go                keeping them for the next process
//
// What no delivery waits for:
//
//	background.go leaderlease.go   the rounds, and whose turn they are
//	sweep.go witnesspoller.go      claims that lapsed, and those for a witness
//	figures.go survey.go purge.go  figures, and what is past its retention
//	event.go                       what is told to whoever counts
package lock
