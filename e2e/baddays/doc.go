// Package baddays runs one unchanged Laravel handler through ordinary failures, such as a
// stopped database or a bad deploy. The handler runs alone, and behind each configuration
// that the guides recommend. A sender retries every event until it gets a 2xx.
//
// The handler saves a payment, books a shipment through an API, sends a mail and queues a
// job. The tests count those effects where they arrive. An event is repeated if it had an
// effect twice, and lost if an effect is missing although the event is not held.
//
// "make long SUITE=bad-days" runs every day on current Laravel and prints the results. To run one:
//
//	go test -C e2e ./baddays -whole -run 'TestBadDays/(alone|track)/Redis'
package baddays
