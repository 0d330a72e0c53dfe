package amqpsource

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"oncegate/queue/consume"
)

// property matches the header names that are reserved for AMQP properties. It accepts any
// punctuation, because CGI maps all of it to underscores.
var property = regexp.MustCompile(`(?i)^amqp[\W_]((message|correlation|app|user)[\W_]id|reply[\W_]to|type|exchange|expiration|priority|timestamp)$`)

// maxRedeliveries is just below 20, the default delivery limit of a quorum queue, beyond which
// RabbitMQ 4 deletes a message. Each consumer timeout counts, so an outage of ten hours reaches it.
const maxRedeliveries = 18

// countHeader is where a quorum queue counts the redeliveries of a message.
const countHeader = "x-delivery-count"

func (s *source) message(d *amqp.Delivery) *consume.Message {
	m := &consume.Message{Receipt: receipt{s, d}, Owned: s.owned, Key: []byte(d.RoutingKey), Body: d.Body, Deliveries: 1}
	if d.Redelivered {
		m.Deliveries++
		count, _ := d.Headers[countHeader].(int64)
		m.NearLimit = count >= maxRedeliveries
	}
	add := func(name, value string) {
		if value != "" {
			m.Headers = append(m.Headers, consume.Header{Name: name, Value: value})
		}
	}
	add("Amqp-Message-Id", d.MessageId)
	add("Amqp-Correlation-Id", d.CorrelationId)
	add("Amqp-Type", d.Type)
	add("Amqp-Exchange", d.Exchange)
	add("Content-Type", d.ContentType)
	add("Content-Encoding", d.ContentEncoding)
	add("Amqp-Reply-To", d.ReplyTo)
	add("Amqp-App-Id", d.AppId)
	add("Amqp-User-Id", d.UserId)
	add("Amqp-Expiration", d.Expiration)
	if d.Priority != 0 {
		add("Amqp-Priority", fmt.Sprint(d.Priority))
	}
	if !d.Timestamp.IsZero() {
		add("Amqp-Timestamp", d.Timestamp.UTC().Format(time.RFC3339))
	}
	var nested []string
	for _, name := range slices.Sorted(maps.Keys(d.Headers)) {
		if property.MatchString(name) {
			continue
		}
		switch value := d.Headers[name].(type) {
		case nil:
		case amqp.Table, []any:
			nested = append(nested, name)
		case []byte:
			add(name, string(value))
		case time.Time:
			add(name, value.UTC().Format(time.RFC3339))
		default:
			add(name, fmt.Sprint(value))
		}
	}
	// Add tables and arrays last. The headers that reach the app are limited in size, and a
	// large table such as x-death must not displace the simple values.
	for _, name := range nested {
		if text, err := json.Marshal(d.Headers[name]); err == nil {
			add(name, string(text))
		}
	}
	return m
}

type receipt struct {
	source   *source
	delivery *amqp.Delivery
}

func (r receipt) Ack() { r.source.report(r.delivery.Ack(false)) }

var errUnroutable = errors.New("there is no such queue")

func (r receipt) DeadLetter(ctx context.Context, reason string) error {
	s := r.source
	if s.Reject {
		return r.delivery.Reject(false)
	}
	conn, err := s.publisher(ctx)
	if err != nil {
		return err
	}
	err = conn.withChannel(ctx, func(channel *amqp.Channel) error {
		if err := channel.Confirm(false); err != nil {
			return err
		}
		// Declare the queue only if it is missing. Redeclaring it with different arguments
		// would fail.
		err := publish(ctx, channel, s.DeadLetter, r.deadLetter(reason))
		if errors.Is(err, errUnroutable) {
			if _, err = channel.QueueDeclare(s.DeadLetter, true, false, false, false, nil); err == nil {
				err = publish(ctx, channel, s.DeadLetter, r.deadLetter(reason))
			}
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("queue %s: %w", s.DeadLetter, err)
	}
	r.Ack()
	return nil
}

// publisher returns a separate connection for dead letters, so that publishing cannot block
// acknowledgements. RabbitMQ stops reading from publishers when it is low on memory or disk,
// and disconnects them if headers exceed the frame size.
func (s *source) publisher(ctx context.Context) (_ *connection, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.publishing == nil || s.publishing.IsClosed() {
		s.publishing, err = connect(ctx, s.RabbitMQ)
	}
	return s.publishing, err
}

// publish sends m and waits for the broker's confirmation. A confirmation alone does not
// prove that the queue exists: the broker sends an unroutable message back and then confirms
// it. publish reports that as errUnroutable.
func publish(ctx context.Context, channel *amqp.Channel, queue string, m amqp.Publishing) error {
	returned := channel.NotifyReturn(make(chan amqp.Return, 2))
	confirmation, err := channel.PublishWithDeferredConfirmWithContext(ctx, "", queue, true, false, m)
	switch {
	case err != nil:
		return err
	case !confirmation.Wait():
		return errors.New("the broker did not confirm the message")
	case len(returned) > 0:
		return errUnroutable
	}
	return nil
}

// deadLetter builds a dead letter with the same headers as Spring's
// RepublishMessageRecoverer. It omits the expiration, the count of redeliveries, and the CC header
// that would route copies to other queues.
func (r receipt) deadLetter(reason string) amqp.Publishing {
	d, headers := r.delivery, amqp.Table{}
	maps.Copy(headers, d.Headers)
	delete(headers, "CC")
	delete(headers, countHeader)
	headers["x-exception-message"], headers["x-original-exchange"], headers["x-original-routingKey"] = reason, d.Exchange, d.RoutingKey
	return amqp.Publishing{
		Headers: headers, Body: d.Body, DeliveryMode: amqp.Persistent, ContentType: d.ContentType, ContentEncoding: d.ContentEncoding,
		Priority: d.Priority, CorrelationId: d.CorrelationId, ReplyTo: d.ReplyTo, MessageId: d.MessageId, Timestamp: d.Timestamp, Type: d.Type, AppId: d.AppId,
	}
}
