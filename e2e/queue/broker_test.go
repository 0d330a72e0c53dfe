package queue

import (
	"crypto/rand"
	"testing"
)

// A broker is a running message broker.
type broker interface {
	// newQueue creates an empty queue. tries is the delivery limit for brokers that enforce
	// one themselves.
	newQueue(t *testing.T, tries int) brokerQueue
	// restart interrupts all clients but keeps the data.
	restart(t *testing.T)
}

// A queue gives the test direct access to a queue or topic.
type queue interface {
	// source returns the queue's YAML for oncegate's configuration.
	source() string
	// publish returns when the broker durably has the messages.
	publish(messages ...message)
	// unfinished counts unacknowledged messages. It is exact only when no consumer is
	// running.
	unfinished() int
	// deadLetters returns the dead letters, with the failure reason in the key field.
	deadLetters() []message
	// plainConsumer returns a consumer of this queue that lacks its other settings.
	plainConsumer() plainConsumer
}

// A brokerQueue is a queue on one of the real brokers.
type brokerQueue interface {
	queue
	// tapAcks returns the queue's YAML as source does, but arranges for drop to be called on
	// each acknowledgement. If drop returns true, the acknowledgement is lost.
	tapAcks(t *testing.T, drop func() bool) string
}

// A message may have a key, by which the broker orders it.
type message struct{ key, body string }

var brokers = map[string]func(*testing.T) broker{
	"kafka":    func(t *testing.T) broker { return newApacheKafka(t, 1) },
	"sqs":      func(t *testing.T) broker { return newElasticMQ(t) },
	"rabbitmq": func(t *testing.T) broker { return newRabbitMQ(t) },
}

func queueName() string { return "q" + rand.Text()[:8] }
