// Package amqpsource consumes a RabbitMQ queue over AMQP 0-9-1.
//
// A failed message stays unacknowledged until its next try. It is not nacked, because a nack
// cannot be delayed and counts towards a quorum queue's delivery limit. When the connection
// closes, RabbitMQ requeues all unacknowledged messages.
package amqpsource

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	amqp "github.com/rabbitmq/amqp091-go"

	"oncegate/config"
	"oncegate/queue/consume"
)

// Driver returns the RabbitMQ driver.
func Driver() consume.Driver { return consume.Driver{Check: check, Open: new(driver).open} }

// minPrefetch leaves room for enough failed messages to open the circuit breaker.
const minPrefetch = 8

type driver struct {
	// suspect is the set of queues (*config.RabbitMQ) that may contain an unparsable
	// message. Receiving such a message closes the connection, and RabbitMQ counts that
	// against the delivery limit of every prefetched message. These queues are therefore
	// read one message at a time.
	suspect sync.Map
}

type source struct {
	*config.RabbitMQ
	driver   *driver
	conn     *connection
	lost     func() *amqp.Error // waits for conn to close and returns the reason, or nil if we closed it
	prefetch int
	singly   int // for a suspect queue, the number of messages to read one at a time
	report   func(error)
	session  context.Context
	watching sync.WaitGroup
	// prefetched contains the deliveries that Receive has not returned yet. The library has a buffer
	// too, but does not tell how full it is.
	prefetched chan amqp.Delivery

	// These are set by the first Receive, so that a paused consumer prefetches nothing.
	channel  *amqp.Channel
	owned    context.Context // canceled when the channel closes
	received int

	mu         sync.Mutex  // guards publishing
	publishing *connection // nil before the first dead letter
}

func check(ctx context.Context, c *config.Consumer) (warnings []string, err error) {
	r := c.RabbitMQ
	conn, err := connect(ctx, r)
	if err != nil {
		return nil, err
	}
	if _, err = conn.ready(ctx, r.Queue); err == nil && conn.isStream(ctx, r.Queue) {
		err = errStream
	}
	if err == nil && !r.Reject {
		if _, err := conn.ready(ctx, r.DeadLetter); err != nil {
			warnings = append(warnings, fmt.Sprintf("dead-letter queue %s was not found; oncegate will create it when needed, or park dead letters in the inbox if it cannot", r.DeadLetter))
		}
	}
	return warnings, errors.Join(err, conn.end(ctx))
}

func (d *driver) open(ctx context.Context, c *config.Consumer, report func(error)) (consume.Source, error) {
	conn, err := connect(ctx, c.RabbitMQ)
	if err != nil {
		return nil, err
	}
	closed := conn.NotifyClose(make(chan *amqp.Error, 1))
	s := &source{RabbitMQ: c.RabbitMQ, driver: d, conn: conn, session: ctx, prefetch: max(4*c.Concurrency, minPrefetch)}
	s.lost = sync.OnceValue(func() *amqp.Error { return <-closed })
	s.report = func(err error) { report(s.explain(err)) }
	if _, ok := d.suspect.Load(s.RabbitMQ); ok {
		s.singly = s.prefetch
		s.prefetch = 1
	}
	s.prefetched = make(chan amqp.Delivery, s.prefetch)
	return s, nil
}

var errUnreadable = errors.New("the queue is blocked by a message whose headers cannot be parsed (too many, too deeply nested, or a " +
	"large integer of type L from Celery or py-amqp); remove the message, and make its publisher send " +
	"such values as text")

// explain returns errUnreadable if an unparsable message closed the connection, and err
// otherwise.
func (s *source) explain(err error) error {
	if err == nil || !s.conn.IsClosed() {
		return err
	}
	why := s.lost()
	if why == nil {
		return err
	}
	// We must compare text, because the library uses the same code for parse errors and
	// network errors.
	if why.Reason != amqp.ErrSyntax.Error() && why.Reason != amqp.ErrFrameTooLarge.Error() {
		return err
	}
	s.driver.suspect.Store(s.RabbitMQ, true)
	return errUnreadable
}

func (s *source) Limits() consume.Limits {
	if s.singly > 0 { // no message may be in flight when Receive ends the session
		return consume.Limits{Window: 1, Batch: 1, Receivers: 1}
	}
	return consume.Limits{Window: s.prefetch, Batch: 1, Receivers: 1}
}

func (s *source) subscribe() (err error) {
	if s.channel, err = s.conn.Channel(); err != nil {
		return err
	}
	closed := s.channel.NotifyClose(make(chan *amqp.Error, 1))
	if err := s.channel.Qos(s.prefetch, 0, false); err != nil {
		return err
	}
	deliveries, err := subscribe(s.channel, s.Queue)
	if err != nil {
		return err
	}
	owned, disown := context.WithCancelCause(s.session)
	s.owned = owned
	s.watching.Go(func() { s.buffer(owned, deliveries) })
	s.watching.Go(func() {
		select {
		case why := <-closed:
			disown(cmp.Or(why, amqp.ErrClosed))
		case <-owned.Done():
			// Unsubscribe. Otherwise each acknowledgement during the drain would fetch
			// another message.
			if err := s.channel.Cancel(consumerTag, false); !errors.Is(err, amqp.ErrClosed) {
				s.report(err)
			}
		}
	})
	return nil
}

// buffer moves deliveries to s.prefetched until the subscription or ctx ends. The broker sends no
// more than fit.
func (s *source) buffer(ctx context.Context, deliveries <-chan amqp.Delivery) {
	defer close(s.prefetched)
	for {
		select {
		case d, ok := <-deliveries:
			if !ok {
				return
			}
			select {
			case s.prefetched <- d:
			case <-ctx.Done():
			}
		case <-ctx.Done():
			return
		}
	}
}

func (s *source) Receive(ctx context.Context, _ int) ([]*consume.Message, error) {
	d, err := s.next(ctx)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", consume.ErrSessionOver, s.explain(err))
	}
	s.received++
	return []*consume.Message{s.message(d)}, nil
}

// next waits for a delivery.
func (s *source) next(ctx context.Context) (*amqp.Delivery, error) {
	if s.owned == nil {
		if err := s.conn.bounded(ctx, s.subscribe); err != nil {
			return nil, err
		}
	}
	if s.singly > 0 && s.received == s.singly {
		s.driver.suspect.Delete(s.RabbitMQ)
		return nil, errReadable
	}
	select {
	case d, ok := <-s.prefetched:
		if ok && s.owned.Err() == nil {
			return &d, nil
		}
	case <-s.owned.Done():
	}
	return nil, cmp.Or(context.Cause(s.owned), errUnsubscribed)
}

var (
	errUnsubscribed = errors.New("the broker has ended the subscription")
	errReadable     = errors.New("messages are readable again; reconnecting with normal prefetch")
)

func (s *source) Backlog(ctx context.Context) (consume.Backlog, error) {
	ready, err := s.conn.ready(ctx, s.Queue)
	return consume.Backlog{Waiting: ready, Prefetched: int64(len(s.prefetched))}, s.explain(err)
}

func (s *source) Close(ctx context.Context) (err error) {
	defer context.AfterFunc(ctx, s.conn.hangUp)()
	s.watching.Wait() // a channel does not support concurrent calls
	if s.channel != nil {
		err = unlessClosed(s.channel.Close()) // this also waits until the broker has received our acknowledgements
	}
	err = cmp.Or(err, s.conn.end(ctx))
	if s.publishing != nil {
		err = cmp.Or(err, s.publishing.end(ctx))
	}
	return err
}
