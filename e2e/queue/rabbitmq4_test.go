//go:build currentstores

package queue

import (
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"oncegate/internal/testenv"
)

// TestDeliveryLimit interrupts a message more often than a quorum queue of RabbitMQ 4 allows by
// default. The queues have no dead-letter exchange, so the broker would delete the message.
func TestDeliveryLimit(t *testing.T) {
	const deliveries = 21 // the first, and 20 more
	b := newRabbitMQ(t)
	newQueue := func(t *testing.T) *amqpQueue {
		q := &amqpQueue{rabbitMQ: b, t: t, name: queueName()}
		q.declare(q.name, amqp.Table{amqp.QueueTypeArg: amqp.QueueTypeQuorum})
		q.publish(event("a"))
		return q
	}

	t.Run("a plain consumer loses the message", func(t *testing.T) {
		q := newQueue(t)
		q.publish(event("b"))
		got := 0
		for q.takeAndDisconnect("a") {
			if got++; got > deliveries {
				break
			}
		}
		if got != deliveries {
			t.Errorf("the message was delivered %d times, want %d", got, deliveries)
		}
	})

	t.Run("oncegate keeps it", func(t *testing.T) {
		f, q := newConsumeFixture(t), newQueue(t)
		f.downUntil.Store(1 << 40)
		g := f.add("enrol", q, byID, "tries: 1000").consume()
		for range deliveries {
			rescued := func() bool { return g.Log("message parked") != nil }
			testenv.EventuallyWithin(t, limit, "the message has arrived", func() bool { return rescued() || g.Metric(t, "oncegate_queue_in_flight") > 0 })
			g.Stop(t)
			g.Start(t)
		}
		f.downUntil.Store(0)
		f.awaitEffects(1)
		f.awaitEmpty(q)
		f.wantEffects("a")
	})
}

// takeAndDisconnect receives the given event without acknowledging it. It returns false if the
// queue has only other events, and waits if it has none.
func (q *amqpQueue) takeAndDisconnect(id string) (found bool) {
	channel, end := q.channel()
	defer end()
	var d amqp.Delivery
	testenv.EventuallyWithin(q.t, limit, "a message is ready", func() (ok bool) {
		var err error
		d, ok, err = channel.Get(q.name, false)
		check(q.t, err)
		return ok
	})
	check(q.t, channel.Close())
	return string(d.Body) == event(id).body
}
