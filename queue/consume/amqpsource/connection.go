package amqpsource

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"oncegate/config"
	"oncegate/queue/consume"
)

type connection struct {
	*amqp.Connection
	socket net.Conn
}

func connect(ctx context.Context, r *config.RabbitMQ) (*connection, error) {
	tls, err := r.TLS.Client()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, consume.BrokerTimeout)
	defer cancel()
	c, connected := new(connection), func() bool { return true }
	c.Connection, err = amqp.DialConfig(r.URL, amqp.Config{
		TLSClientConfig: tls, Properties: amqp.Table{"connection_name": "oncegate"},
		Dial: func(network, address string) (_ net.Conn, err error) {
			if c.socket, err = new(net.Dialer).DialContext(ctx, network, address); err == nil {
				connected = context.AfterFunc(ctx, c.hangUp)
			}
			return c.socket, err
		},
	})
	if err != nil {
		return nil, err
	}
	connected()
	return c, nil
}

// hangUp closes the socket. This is the only way to interrupt a call, because the library
// ignores contexts.
func (c *connection) hangUp() { c.socket.Close() }

// grace is how long a call may continue after its context ends.
const grace = 2 * time.Second

// bounded runs calls, and closes the connection if they outlast ctx by more than grace.
func (c *connection) bounded(ctx context.Context, calls func() error) error {
	ended := make(chan struct{})
	defer close(ended)
	defer context.AfterFunc(ctx, func() {
		select {
		case <-ended:
		case <-time.After(grace):
			c.hangUp()
		}
	})()
	return calls()
}

// withChannel runs calls on a temporary channel, because the broker reports errors by
// closing the channel.
func (c *connection) withChannel(ctx context.Context, calls func(*amqp.Channel) error) error {
	return c.bounded(ctx, func() error {
		channel, err := c.Channel()
		if err != nil {
			return err
		}
		defer channel.Close()
		return calls(channel)
	})
}

// ready returns the number of messages in a queue that are waiting for a consumer.
func (c *connection) ready(ctx context.Context, queue string) (n int64, err error) {
	err = c.withChannel(ctx, func(channel *amqp.Channel) error {
		q, err := channel.QueueDeclarePassive(queue, false, false, false, false, nil)
		n = int64(q.Messages)
		return err
	})
	return n, err
}

const consumerTag = "oncegate"

var errStream = errors.New("oncegate cannot consume a stream, so bind a quorum queue to its exchange instead")

// subscribe starts consuming a queue. It returns errStream for a stream, which would skip the
// messages from before each subscription. RabbitMQ does not tell the type of a queue, but only a
// stream refuses a consumer priority, and 0 is the default.
func subscribe(channel *amqp.Channel, queue string) (<-chan amqp.Delivery, error) {
	deliveries, err := channel.Consume(queue, consumerTag, false, false, false, false, amqp.Table{"x-priority": int32(0)})
	if refused, ok := errors.AsType[*amqp.Error](err); ok && refused.Code == amqp.PreconditionFailed {
		return nil, fmt.Errorf("%w: %w", errStream, err)
	}
	return deliveries, err
}

// isStream reports whether a queue is known to be a stream. It takes no message from another
// type of queue, because those refuse an offset.
func (c *connection) isStream(ctx context.Context, queue string) bool {
	return errors.Is(c.withChannel(ctx, func(channel *amqp.Channel) error {
		err := channel.Qos(1, 0, false)
		if err == nil {
			_, err = channel.Consume(queue, "", false, false, false, false, amqp.Table{"x-stream-offset": "next"})
		}
		if err == nil {
			_, err = subscribe(channel, queue)
		}
		return err
	}), errStream)
}

// end closes the connection, forcibly if ctx ends first. It succeeds if the connection is
// already closed.
func (c *connection) end(ctx context.Context) error {
	defer context.AfterFunc(ctx, c.hangUp)()
	return unlessClosed(c.Close())
}

func unlessClosed(err error) error {
	if errors.Is(err, amqp.ErrClosed) {
		return nil
	}
	return err
}
