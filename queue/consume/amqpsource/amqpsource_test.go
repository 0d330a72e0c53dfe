//go:build integration

package amqpsource

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"net"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"oncegate/config"
	"oncegate/internal/testenv"
	"oncegate/queue/consume"
)

// A fixture is one queue and a driver that is reused across sessions.
type fixture struct {
	t        *testing.T
	server   *testenv.RabbitMQServer
	channel  *amqp.Channel
	driver   consume.Driver
	settings config.Consumer
}

func TestRabbitMQ(t *testing.T) {
	server := testenv.RabbitMQ(t, "")
	for name, test := range map[string]func(*fixture){
		"long integer": func(r *fixture) { testUnreadable(r, amqp.Table{"long": int64(1 << 40)}) },
		"long array":   func(r *fixture) { testUnreadable(r, amqp.Table{"array": make([]any, 9000)}) },
		"alarm":        testAlarm, "full frame": testFullFrame, "check": testCheck,
	} {
		t.Run(name, func(t *testing.T) {
			queue := rand.Text()
			r := &fixture{t: t, server: server, driver: Driver()}
			r.settings = config.Consumer{Concurrency: 1, RabbitMQ: &config.RabbitMQ{URL: server.URL, Queue: queue, DeadLetter: queue + ".dlq"}}
			conn, err := amqp.DialConfig(server.URL, amqp.Config{Dial: func(network, address string) (net.Conn, error) {
				conn, err := net.Dial(network, address)
				return pyAMQP{conn}, err
			}})
			r.must(err)
			defer conn.Close()
			r.channel, err = conn.Channel()
			r.must(err)
			r.must(r.channel.Tx())
			r.declare(queue)
			test(r)
		})
	}
}

// pyAMQP rewrites the header "long" to type L, which py-amqp uses for large integers.
type pyAMQP struct{ net.Conn }

func (c pyAMQP) Write(p []byte) (int, error) {
	return c.Conn.Write(bytes.ReplaceAll(p, []byte("\x04longl"), []byte("\x04longL")))
}

func (r *fixture) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *fixture) declare(queue string) {
	_, err := r.channel.QueueDeclare(queue, true, false, false, false, nil)
	r.must(err)
}

func (r *fixture) publish(headers ...amqp.Table) {
	for _, h := range headers {
		r.must(r.channel.PublishWithContext(r.t.Context(), "", r.settings.RabbitMQ.Queue, true, false, amqp.Publishing{Headers: h}))
	}
	r.must(r.channel.TxCommit())
}

func (r *fixture) awaitReady(queue string, n int) {
	r.t.Helper()
	testenv.Eventually(r.t, "the queue has the expected number of ready messages", func() bool {
		q, err := r.channel.QueueDeclarePassive(queue, true, false, false, false, nil)
		r.must(err)
		return q.Messages == n
	})
}

// consume opens a source, calls use, and closes the source.
func (r *fixture) consume(use func(consume.Source)) {
	ctx, end := context.WithTimeout(r.t.Context(), testenv.WaitLimit)
	defer end()
	source, err := r.driver.Open(ctx, &r.settings, func(error) {})
	r.must(err)
	use(source)
	end()
	closing, cancel := context.WithTimeout(r.t.Context(), testenv.WaitLimit)
	defer cancel()
	r.must(source.Close(closing))
}

func (r *fixture) receive(source consume.Source) *consume.Message {
	r.t.Helper()
	messages, err := source.Receive(r.t.Context(), 1)
	r.must(err)
	return messages[0]
}

func testUnreadable(r *fixture, header amqp.Table) {
	queue := r.settings.RabbitMQ.Queue
	untilItEnds := func(source consume.Source) (err error) {
		for err == nil {
			_, err = source.Receive(r.t.Context(), 1)
		}
		return err
	}
	r.publish(nil, header, nil)
	r.consume(func(source consume.Source) {
		if err := untilItEnds(source); !errors.Is(err, consume.ErrSessionOver) || !strings.Contains(err.Error(), "remove the message") {
			r.t.Fatal(err)
		}
	})
	r.awaitReady(queue, 3)
	r.consume(func(source consume.Source) {
		before := r.receive(source)
		r.awaitReady(queue, 2)
		before.Ack()
		r.t.Log(untilItEnds(source))
	})
	r.awaitReady(queue, 2)

	_, err := r.channel.QueuePurge(queue, false)
	r.must(err)
	const prefetch = 8
	r.publish(make([]amqp.Table, 2*prefetch+2)...)
	r.consume(func(source consume.Source) {
		for range prefetch {
			r.receive(source).Ack()
		}
		if _, err := source.Receive(r.t.Context(), 1); !errors.Is(err, consume.ErrSessionOver) {
			r.t.Fatalf("Receive = %v, want ErrSessionOver to restore normal prefetch", err)
		}
	})
	r.consume(func(source consume.Source) {
		r.receive(source)
		r.awaitReady(queue, 2)
	})
}

func testAlarm(r *fixture) {
	r.publish(nil, nil, nil)
	r.server.Control(r.t, "set_vm_memory_high_watermark", "0")
	defer r.server.Control(r.t, "set_vm_memory_high_watermark", "0.9")
	r.wantAckWithoutDeadLetter(time.Second, (*consume.Message).Ack)
	r.awaitReady(r.settings.RabbitMQ.Queue, 1)
}

func testFullFrame(r *fixture) {
	r.publish(amqp.Table{"pad": strings.Repeat("x", 128<<10-50)}, nil, nil)
	r.wantAckWithoutDeadLetter(testenv.WaitLimit, func(next *consume.Message) { r.must(next.DeadLetter(r.t.Context(), "why")) })
	r.awaitReady(r.settings.RabbitMQ.Queue, 1)
	r.awaitReady(r.settings.RabbitMQ.DeadLetter, 1)
}

// wantAckWithoutDeadLetter checks that a message can still be acknowledged after
// dead-lettering it has failed.
func (r *fixture) wantAckWithoutDeadLetter(limit time.Duration, finish func(next *consume.Message)) {
	r.consume(func(source consume.Source) {
		first, second := r.receive(source), r.receive(source)
		ctx, cancel := context.WithTimeout(r.t.Context(), limit)
		defer cancel()
		if err := first.DeadLetter(ctx, "why"); err == nil {
			r.t.Error("DeadLetter succeeded, want an error")
		}
		first.Ack()
		finish(second)
	})
}

func testCheck(r *fixture) {
	for _, want := range []int{1, 0} {
		if warnings, err := r.driver.Check(r.t.Context(), &r.settings); err != nil || len(warnings) != want {
			r.t.Errorf("%q, %v; want %d warnings", warnings, err, want)
		}
		r.declare(r.settings.RabbitMQ.DeadLetter)
	}
}
