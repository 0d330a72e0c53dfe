// Package faults injects random faults around the oncegate binary and checks what happened
// to each event.
//
//	go test ./faults -run TestHistories -seed 7 -store postgres
//
// # Scenarios
//
// A scenario consists of two oncegate processes (gates) that share a store, an app process,
// a sender and, if the policy needs one, a simulated operator. Many events run
// concurrently. The history of an event is everything from its first delivery to its last
// replay.
//
// A seed determines the app's behaviour on each attempt, the timing of deliveries, and the
// faults. It does not control process scheduling, so a failing seed may need several runs to
// fail again.
//
// # The ledger
//
// The app writes to a ledger database when a run begins, takes effect and ends. [Check]
// compares the ledger with the responses that the sender received, so it does not rely on
// oncegate's stored claims. It also compares the ledger with the runs and repeats that each
// replica reports to an operator.
//
// The guarantees assume that the app finishes within app_limit. The test app ensures this by
// abandoning slow runs, as PHP-FPM does.
//
// # Second runs
//
// A run that follows an effect must be announced in a gate's log. If the earlier run succeeded,
// its gate must also have logged a missing response, or have lost the claim to an injected
// fault. A failed scenario is never repeated.
//
// # The operator
//
// Under on_unknown: hold, the operator sends the stored requests of most held events, and of some
// that have taken effect. Once an event is held or done, each further run needs a retry of its own
// that can have reached the app. The app refuses connections during the first retries.
// Depending on the seed, the scenario also has batches or secondary keys; see [Shape].
//
// # Networks
//
// When the tests run as root, each gate has its own network namespace, and partitions drop
// real packets. Otherwise a TCP proxy ([Wire]) approximates the partitions.
//
// # Clocks
//
// One scenario in four moves the store's clock (see [Clock]). app_limit is increased by the
// largest such step, so a step never justifies a second run. Under on_unknown: retry, half of
// these scenarios also make the clock leap past all limits. A running attempt may then be
// taken over, but the repeat must be numbered and counted, and done events must stay done.
//
// # Power failures
//
// Scenarios do not include power failures. A separate test simulates them with a [PowerDisk].
//
// # The inbox
//
// In a scenario with an [Inbox], the sender stops at its first 2xx and the operator retries
// dead letters. Every event must still take effect and become done, and the events of one
// object must run in order. With [Lenient], that applies only to their first attempts.
package faults
