// Package amqpsource consumes a RabbitMQ queue, with amqp091.
//
// A message that has failed waits for its next try unacknowledged: a nack knows no delay,
// and counts against a quorum queue's delivery limit. The end of the connection gives back
// all that is left.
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

// Driver returns the driver.
func Driver() consume.Driver { return consume.Driver{Check: check, Open: new(driver).open} }

type driver struct {
	// suspect has the queues, as *config.RabbitMQ, that may hold a message which can't be read.
	// Each time that it ends the connection, all that was prefetched with it spends a delivery.
	suspect sync.Map
}

type source struct {
	*config.RabbitMQ
	driver   *driver
	conn     *connection
	lost     func() *amqp.Error // waits for the end of conn, and says why; nil: we have closed it
	prefetch int
	singly   int // where the queue is suspect: how many are taken one at a time
	report   func(error)
	session  context.Context
	watching sync.WaitGroup

	// Set by the first Receive, so that a paused queue is sent nothing.
	channel    *amqp.Channel
	deliveries <-chan amqp.Delivery
	owned      context.Context // over with the channel
	received   int

	mu         sync.Mutex  // guards publishing
	publishing *connection // nil before the first dead letter
}

func check(ctx context.Context, c *config.Consumer) (warnings []string, err error) {
	r := c.RabbitMQ
	conn, err := connect(ctx, r)
	if err != nil {
		return nil, err
	}
	if _, err = conn.ready(ctx, r.Queue); err == nil && !r.Reject {
		if _, err := conn.ready(ctx, r.DeadLetter); err != nil {
			warnings = append(warnings, fmt.Sprintf("there is no queue %s to be seen: it is made for the first dead letter, and if that is not allowed they are parked", r.DeadLetter))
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
	s := &source{RabbitMQ: c.RabbitMQ, driver: d, conn: conn, session: ctx, prefetch: 4 * c.Concurrency}
	s.lost = sync.OnceValue(func() *amqp.Error { return <-closed })
	s.report = func(err error) { report(s.explain(err)) }
	if _, ok := d.suspect.Load(s.RabbitMQ); ok {
		s.prefetch, s.singly = 1, s.prefetch
	}
	return s, nil
}

var errUnreadable = errors.New("a message has headers that can't be read (an integer of type L, as Celery and py-amqp write large ones; " +
	"or they are too deep or too many), and stops the queue: take it out of the queue, and have its publisher send such a value as text")

// explain puts the cause in the place of an error that follows from a message which can't be read.
func (s *source) explain(err error) error {
	if err == nil || !s.conn.IsClosed() {
		return err
	}
	// The client keeps only the text of its own errors, and has the same code for the network's.
	if why := s.lost(); why == nil || why.Reason != amqp.ErrSyntax.Error() && why.Reason != amqp.ErrFrameTooLarge.Error() {
		return err
	}
	s.driver.suspect.Store(s.RabbitMQ, true)
	return errUnreadable
}

func (s *source) Limits() consume.Limits {
	if s.singly > 0 { // so that none is in flight when Receive ends the session
		return consume.Limits{Window: 1, Batch: 1, Receivers: 1}
	}
	return consume.Limits{Window: s.prefetch + 1, Batch: 1, Receivers: 1}
}

func (s *source) subscribe() (err error) {
	if s.channel, err = s.conn.Channel(); err != nil {
		return err
	}
	closed := s.channel.NotifyClose(make(chan *amqp.Error, 1))
	if err := s.channel.Qos(s.prefetch, 0, false); err != nil {
		return err
	}
	const tag = "oncegate"
	if s.deliveries, err = s.channel.Consume(s.Queue, tag, false, false, false, false, nil); err != nil {
		return err
	}
	owned, disown := context.WithCancelCause(s.session)
	s.owned = owned
	s.watching.Go(func() {
		select {
		case why := <-closed:
			disown(cmp.Or(why, amqp.ErrClosed))
		case <-owned.Done():
			// Else each acknowledgement of a drain would fetch a message, only to give it back.
			if err := s.channel.Cancel(tag, false); !errors.Is(err, amqp.ErrClosed) {
				s.report(err)
			}
		}
	})
	return nil
}

func (s *source) Receive(ctx context.Context, _ int) ([]*consume.Message, error) {
	d, err := s.next(ctx)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", consume.ErrSessionOver, s.explain(err))
	}
	return []*consume.Message{s.message(d)}, nil
}

func (s *source) next(ctx context.Context) (*amqp.Delivery, error) {
	if s.deliveries == nil {
		if err := s.conn.bounded(ctx, s.subscribe); err != nil {
			return nil, err
		}
	}
	if s.singly > 0 && s.received == s.singly {
		s.driver.suspect.Delete(s.RabbitMQ)
		return nil, errReadable
	}
	select {
	case d, ok := <-s.deliveries:
		if ok {
			s.received++
			return &d, nil
		}
	case <-s.owned.Done():
	}
	return nil, cmp.Or(context.Cause(s.owned), errUnsubscribed)
}

var (
	errUnsubscribed = errors.New("the broker has ended the subscription")
	errReadable     = errors.New("messages can be read again, and need no longer come one at a time")
)

func (s *source) Lag(ctx context.Context) (int64, error) {
	ready, err := s.conn.ready(ctx, s.Queue)
	return ready, s.explain(err)
}

func (s *source) Close(ctx context.Context) (err error) {
	defer context.AfterFunc(ctx, s.conn.hangUp)()
	s.watching.Wait() // a channel takes one call at a time
	if s.channel != nil {
		err = unlessClosed(s.channel.Close()) // its reply comes behind the acknowledgements
	}
	err = cmp.Or(err, s.conn.end(ctx))
	if s.publishing != nil {
		err = cmp.Or(err, s.publishing.end(ctx))
	}
	return err
}
