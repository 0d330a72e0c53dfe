// Package consume delivers messages from a broker to an HTTP handler in the app:
//
//	receive → claim → POST → settle → acknowledge
//
// A [Source] receives and acknowledges. A [Handler] performs the steps in between by calling
// package engine. A message is acknowledged only when its claim is done in the store, it is
// parked (stored in oncegate's inbox), or it is in the broker's dead-letter queue. After a
// crash, the broker redelivers the message and its claim determines what happens. The claim
// also prevents two replicas from running the same message.
//
//	source.go       the interface for brokers
//	handler.go      the interface for claiming and delivering
//	deliver.go      the Handler that calls the engine
//	safe.go         recovering from panics
//	consumers.go    all queues, and configuration reloads
//	consumer.go     one queue: connect, receive, drain
//	rename.go       noticing a renamed queue, topic or group
//	window.go       limits and ordering of received messages
//	task.go         the tries of one message, and the limit on concurrency
//	policy.go       what follows a try: a retry, a dead letter or parking
//	breaker.go      pausing and the circuit breaker
//	request.go      converting a message to an HTTP request
//	fingerprint.go  recognizing requeued dead letters
//	keeper.go       visibility renewal and batched acknowledgements
//	status.go       status and metrics
//
// Each broker has its own subpackage, so a program links only the clients that it uses.
package consume
