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
// Records and the store:
//
//	record_key.go       the key that identifies a record
//	record.go           everything that is stored about a key
//	record_state.go     states, marks and reasons
//	record_response.go  the app's stored response
//	record_encoding.go  the encoding used by stores and the journal
//	store.go            the interfaces that a store implements
//	store_retry.go      retrying failed store calls
//	store_contact.go    round trips, and whether the store is reachable
//
// The entry point:
//
//	gate.go          the Gate, its options, and the events it reports
//	gate_request.go  what a delivery asks for, and the Decision
//	gate_begin.go    Begin, including aliases
//	gate_flight.go   sharing one request among concurrent duplicates
//	gate_waiters.go  waking duplicates that wait
//	gate_cache.go    the cache of done claims
//
// Acquiring claims:
//
//	claim.go                one claim of an attempt
//	claim_decide.go         what a stored record means for a request
//	claim_acquire.go        acquiring one claim or a set of claims
//	claim_acquire_store.go  the store calls of an acquisition
//
// Running an attempt:
//
//	attempt.go          holding claims while the app works
//	attempt_renew.go    renewing leases
//	attempt_settle.go   recording the outcome
//	attempt_owner.go    a Begin that an external holder may repeat
//	attempt_suspend.go  suspending an attempt for an external holder
//	attempt_ticket.go   resuming it in any process, and the shared secret
//
// Witnesses:
//
//	witness.go        asking whether an attempt took effect
//	witness_round.go  asking in the background
//
// Object locks (turns):
//
//	objectlock.go          the lock on one object
//	objectlock_set.go      the locks of one holder
//	objectlock_queue.go    the waiters in this process
//	objectlock_wait.go     waiting for locks
//	objectlock_release.go  releasing locks
//	objectlock_attempt.go  locks taken by an attempt
//	objectlock_page.go     locks taken by a page request
//
// Ordering the events of one object:
//
//	order_series.go        what is remembered about an object
//	order_newest.go        detecting an older event
//	order_notification.go  notifications that one run can cover
//	order_latest.go        running only the latest waiting notification
//	order_supersede.go     superseding stored notifications
//
// The inbox:
//
//	inbox.go          the rules for acknowledged events
//	inbox_accept.go   storing an event
//	inbox_due.go      finding events that are due
//	inbox_queue.go    the queue of one object's events
//	inbox_arrival.go  delivering them in order of arrival
//
// Pending writes:
//
//	pending_write.go     one write that the store has not accepted yet
//	pending_set.go       all pending writes of a Gate
//	pending_flush.go     sending a batch of them
//	pending_loop.go      retrying until they succeed
//	pending_shutdown.go  writes that remain at shutdown
//	pending_journal.go   saving them for the next process
//
// Background work:
//
//	background.go         the periodic rounds
//	background_leader.go  electing the process that runs them
//	background_sweep.go   finding expired leases
//	background_purge.go   deleting records past their retention
//	background_stats.go   statistics about the store
//	background_survey.go  collecting those statistics
package lock
