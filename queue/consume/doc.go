// Package consume takes a broker's messages to a handler of the app's, and acknowledges
// each with its effect, not before.
//
//	receive → claim → POST → settle → acknowledge
//
// A [Source] does the first and the last, and a [Handler], which calls package engine, what
// lies between. A message is acknowledged in three cases alone: its claim is done in the
// store, it is parked in the inbox, or the broker has it among its dead letters. So a crash
// anywhere makes it come again, and its claim says what follows. Nothing here keeps two
// replicas from one message: the claim does.
//
//	source.go       what a broker's client has to do
//	handler.go      what the claim's side has to do
//	deliver.go      the Handler that calls the engine
//	consumers.go    all queues of a process, through reloads
//	consumer.go     one queue: connect, receive, drain
//	window.go       what is in flight: how much, and in which order
//	task.go         one message, from its first try to its acknowledgement
//	limiter.go      how many are tried at a time
//	breaker.go      when nothing is tried
//	request.go      a message as a delivery
//	fingerprint.go  how a dead letter that is put back is known
//	keeper.go       renewals and batched acknowledgements, for sources that need them
//	status.go       what operators are told
//
// The sources are packages below this one, so that a binary links only those that it names.
package consume
