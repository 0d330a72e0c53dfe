package fleet

// A Queue is one replica's consumer of one queue. Its counts begin with the consumer's start.
type Queue struct {
	Name     string  `json:"name"`            // as a route's: evidence and reports have its deliveries under it
	Source   string  `json:"source"`          // kafka, sqs, redis or rabbitmq
	Scope    string  `json:"scope"`           // what its claims are kept under, and its parked messages
	State    string  `json:"state"`           // consuming; paused; breaker_open: app or store fail; disconnected: from the broker
	Error    string  `json:"error,omitempty"` // what went wrong in the last minute
	Lag      int64   `json:"lag"`             // messages that wait at the broker, for all replicas together; -1: not known
	InFlight int64   `json:"in_flight"`       // messages that are received and not finished
	Oldest   float64 `json:"oldest"`          // how many seconds ago the oldest of these was received

	Done         int64 `json:"done"`         // messages that the app answered 2xx
	Duplicates   int64 `json:"duplicates"`   // messages whose event was done or parked before
	Parked       int64 `json:"parked"`       // messages that were moved to the inbox
	Dead         int64 `json:"dead"`         // messages that went to the broker's dead letters
	Skipped      int64 `json:"skipped"`      // tombstones that were left out
	Redeliveries int64 `json:"redeliveries"` // tries after a message's first, by the broker or in the process
}

// The states of a queue's consumer.
const (
	QueueConsuming    = "consuming"
	QueuePaused       = "paused"
	QueueBreakerOpen  = "breaker_open"
	QueueDisconnected = "disconnected"
)
