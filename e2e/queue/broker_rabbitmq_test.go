package queue

import (
	"cmp"
	"flag"
	"fmt"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"oncegate/internal/testenv"
)

var quorum = flag.Bool("quorum", false, "use quorum queues in RabbitMQ")

type rabbitMQ struct {
	*testenv.RabbitMQServer
	certificate
	tlsAddr string
}

func newRabbitMQ(t *testing.T) rabbitMQ {
	c, addr := newCertificate(t), fmt.Sprint("127.0.0.1:", testenv.Port(t))
	settings := fmt.Sprintf("listeners.ssl.1 = %s\nssl_options.certfile = %s\nssl_options.keyfile = %s\n", addr, c.cert, c.key)
	return rabbitMQ{testenv.RabbitMQ(t, settings), c, addr}
}

func (r rabbitMQ) restart(t *testing.T) {
	r.Kill(t)
	r.Start(t)
}

type amqpQueue struct {
	rabbitMQ
	t        *testing.T
	name     string
	settings string // extra YAML settings, each preceded by a comma
}

// newQueue declares a queue whose dead-letter exchange routes to the same ".dlq" queue that
// oncegate publishes to.
func (r rabbitMQ) newQueue(t *testing.T, _ int) brokerQueue {
	q := &amqpQueue{rabbitMQ: r, t: t, name: queueName()}
	arguments := amqp.Table{"x-dead-letter-exchange": "", "x-dead-letter-routing-key": q.name + ".dlq"}
	if *quorum {
		arguments[amqp.QueueTypeArg] = amqp.QueueTypeQuorum
	}
	q.declare(q.name, arguments)
	return q
}

func (q *amqpQueue) declare(name string, arguments amqp.Table) {
	channel, end := q.channel()
	defer end()
	_, err := channel.QueueDeclare(name, true, false, false, false, arguments)
	check(q.t, err)
}

func (q *amqpQueue) channel() (channel *amqp.Channel, end func() error) {
	conn, err := amqp.Dial(q.URL)
	check(q.t, err)
	channel, err = conn.Channel()
	check(q.t, err)
	return channel, conn.Close
}

func (q *amqpQueue) source() string {
	return fmt.Sprintf("rabbitmq: {url: %q, queue: %s%s}", q.URL, q.name, q.settings)
}

func (q *amqpQueue) publish(messages ...message) {
	channel, end := q.channel()
	defer end()
	check(q.t, channel.Tx())
	for _, m := range messages {
		check(q.t, channel.PublishWithContext(q.t.Context(), "", q.name, true, false, amqp.Publishing{Body: []byte(m.body), DeliveryMode: amqp.Persistent}))
	}
	check(q.t, channel.TxCommit())
}

func (q *amqpQueue) unfinished() int {
	channel, end := q.channel()
	defer end()
	state, err := channel.QueueDeclarePassive(q.name, true, false, false, false, nil)
	check(q.t, err)
	return state.Messages
}

func (q *amqpQueue) deadLetters() (dead []message) {
	q.declare(q.name+".dlq", nil)
	channel, end := q.channel()
	defer end()
	for {
		d, ok, err := channel.Get(q.name+".dlq", false)
		check(q.t, err)
		if !ok {
			return dead
		}
		dead = append(dead, message{fmt.Sprint(cmp.Or(d.Headers["x-exception-message"], d.Headers["x-first-death-reason"])), string(d.Body)})
	}
}

func (q *amqpQueue) plainConsumer() plainConsumer {
	return plainConsumer{Broker: "rabbitmq", Address: q.URL, Queue: q.name}
}
