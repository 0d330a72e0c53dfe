//go:build integration

package amqpsource

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"flag"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"oncegate/config"
	"oncegate/internal/testenv"
	"oncegate/queue/consume"
)

var queueType = flag.String("queue-type", amqp.QueueTypeClassic, "the type of the queues: classic or quorum")

// A fixture is one queue and a driver that is reused across sessions.
type fixture struct {
	t        *testing.T
	server   *testenv.RabbitMQServer
	version  string // the server's
	channel  *amqp.Channel
	driver   consume.Driver
	settings config.Consumer
}

func TestRabbitMQ(t *testing.T) {
	server := testenv.RabbitMQ(t, "")
	for name, test := range map[string]func(*fixture){
		"long integer": testLongInteger,
		"long array":   func(f *fixture) { testUnreadable(f, amqp.Table{"array": make([]any, 9000)}) },
		"alarm":        testAlarm, "full frame": testFullFrame, "check": testCheck, "prefetch": testPrefetched,
		"stream": testStreamIsRefused,
	} {
		t.Run(name, func(t *testing.T) {
			queue := rand.Text()
			f := &fixture{t: t, server: server, driver: Driver()}
			f.settings = config.Consumer{Concurrency: 1, RabbitMQ: &config.RabbitMQ{URL: server.URL, Queue: queue, DeadLetter: queue + ".dlq"}}
			conn, err := amqp.DialConfig(server.URL, amqp.Config{Dial: func(network, address string) (net.Conn, error) {
				conn, err := net.Dial(network, address)
				return pyAMQP{conn}, err
			}})
			f.must(err)
			defer conn.Close()
			f.version, _ = conn.Properties["version"].(string)
			f.channel, err = conn.Channel()
			f.must(err)
			f.must(f.channel.Tx())
			f.declare(queue)
			test(f)
		})
	}
}

// pyAMQP rewrites the header "long" to type L, which py-amqp uses for large integers.
type pyAMQP struct{ net.Conn }

func (py pyAMQP) Write(p []byte) (int, error) {
	return py.Conn.Write(bytes.ReplaceAll(p, []byte("\x04longl"), []byte("\x04longL")))
}

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) declare(queue string) {
	_, err := f.channel.QueueDeclare(queue, true, false, false, false, amqp.Table{amqp.QueueTypeArg: *queueType})
	f.must(err)
}

func (f *fixture) publish(headers ...amqp.Table) {
	for _, h := range headers {
		f.must(f.channel.PublishWithContext(f.t.Context(), "", f.settings.RabbitMQ.Queue, true, false, amqp.Publishing{Headers: h}))
	}
	f.must(f.channel.TxCommit())
}

func (f *fixture) awaitReady(queue string, n int) {
	f.t.Helper()
	testenv.Eventually(f.t, "the queue has the expected number of ready messages", func() bool {
		q, err := f.channel.QueueDeclarePassive(queue, true, false, false, false, nil)
		f.must(err)
		return q.Messages == n
	})
}

// consume opens a source, calls use, and closes the source.
func (f *fixture) consume(use func(consume.Source)) {
	ctx, end := context.WithTimeout(f.t.Context(), testenv.WaitLimit)
	defer end()
	source, err := f.driver.Open(ctx, &f.settings, func(error) {})
	f.must(err)
	use(source)
	end()
	closing, cancel := context.WithTimeout(f.t.Context(), testenv.WaitLimit)
	defer cancel()
	f.must(source.Close(closing))
}

func (f *fixture) receive(source consume.Source) *consume.Message {
	f.t.Helper()
	messages, err := source.Receive(f.t.Context(), 1)
	f.must(err)
	return messages[0]
}

// RabbitMQ 3 passes py-amqp's type on unchanged, and RabbitMQ 4 converts it.
func testLongInteger(f *fixture) {
	header := amqp.Table{"long": int64(1 << 40)}
	if strings.HasPrefix(f.version, "3.") {
		testUnreadable(f, header)
		return
	}
	f.publish(header)
	f.consume(func(source consume.Source) {
		if got, want := f.receive(source).Headers, (consume.Header{Name: "long", Value: "1099511627776"}); !slices.Contains(got, want) {
			f.t.Errorf("got the headers %v, want %v", got, want)
		}
	})
}

func testUnreadable(f *fixture, header amqp.Table) {
	queue := f.settings.RabbitMQ.Queue
	untilItEnds := func(source consume.Source) (err error) {
		for err == nil {
			_, err = source.Receive(f.t.Context(), 1)
		}
		return err
	}
	f.publish(nil, header, nil)
	f.consume(func(source consume.Source) {
		if err := untilItEnds(source); !errors.Is(err, consume.ErrSessionOver) || !strings.Contains(err.Error(), "remove the message") {
			f.t.Fatal(err)
		}
	})
	f.awaitReady(queue, 3)
	f.consume(func(source consume.Source) {
		before := f.receive(source)
		f.awaitReady(queue, 2)
		before.Ack()
		f.t.Log(untilItEnds(source))
	})
	f.awaitReady(queue, 2)

	_, err := f.channel.QueuePurge(queue, false)
	f.must(err)
	const prefetch = 8
	f.publish(make([]amqp.Table, 2*prefetch+2)...)
	f.consume(func(source consume.Source) {
		for range prefetch {
			f.receive(source).Ack()
		}
		if _, err := source.Receive(f.t.Context(), 1); !errors.Is(err, consume.ErrSessionOver) {
			f.t.Fatalf("Receive = %v, want ErrSessionOver to restore normal prefetch", err)
		}
	})
	f.consume(func(source consume.Source) {
		f.receive(source)
		f.awaitReady(queue, 2)
	})
}

func testAlarm(f *fixture) {
	f.publish(nil, nil, nil)
	f.server.Control(f.t, "set_vm_memory_high_watermark", "0")
	defer f.server.Control(f.t, "set_vm_memory_high_watermark", "0.9")
	f.wantAckWithoutDeadLetter(time.Second, (*consume.Message).Ack)
	f.awaitReady(f.settings.RabbitMQ.Queue, 1)
}

func testFullFrame(f *fixture) {
	f.publish(amqp.Table{"pad": strings.Repeat("x", 128<<10-50)}, nil, nil)
	f.wantAckWithoutDeadLetter(testenv.WaitLimit, func(next *consume.Message) { f.must(next.DeadLetter(f.t.Context(), "why")) })
	f.awaitReady(f.settings.RabbitMQ.Queue, 1)
	f.awaitReady(f.settings.RabbitMQ.DeadLetter, 1)
}

// wantAckWithoutDeadLetter checks that a message can still be acknowledged after
// dead-lettering it has failed.
func (f *fixture) wantAckWithoutDeadLetter(limit time.Duration, finish func(next *consume.Message)) {
	f.consume(func(source consume.Source) {
		first, second := f.receive(source), f.receive(source)
		ctx, cancel := context.WithTimeout(f.t.Context(), limit)
		defer cancel()
		if err := first.DeadLetter(ctx, "why"); err == nil {
			f.t.Error("DeadLetter succeeded, want an error")
		}
		first.Ack()
		finish(second)
	})
}

func testPrefetched(f *fixture) {
	f.publish(nil, nil, nil, nil)
	f.consume(func(source consume.Source) {
		f.receive(source)
		testenv.Eventually(f.t, "the backlog has the other three messages as prefetched", func() bool {
			backlog, err := source.Backlog(f.t.Context())
			f.must(err)
			return backlog.Waiting == 0 && backlog.Prefetched == 3
		})
	})
	f.awaitReady(f.settings.RabbitMQ.Queue, 4)
}

func testCheck(f *fixture) {
	f.publish(nil)
	for _, want := range []int{1, 0} {
		if warnings, err := f.driver.Check(f.t.Context(), &f.settings); err != nil || len(warnings) != want {
			f.t.Errorf("%q, %v; want %d warnings", warnings, err, want)
		}
		f.declare(f.settings.RabbitMQ.DeadLetter)
	}
	f.consume(func(source consume.Source) {
		if m := f.receive(source); m.Deliveries != 1 {
			f.t.Error("Check has used up a delivery of the message")
		}
	})
}

func testStreamIsRefused(f *fixture) {
	f.settings.RabbitMQ.Queue += ".stream"
	_, err := f.channel.QueueDeclare(f.settings.RabbitMQ.Queue, true, false, false, false, amqp.Table{"x-queue-type": "stream"})
	f.must(err)
	if _, err := f.driver.Check(f.t.Context(), &f.settings); !errors.Is(err, errStream) {
		f.t.Errorf("Check = %v, want it to refuse the stream", err)
	}
	f.consume(func(source consume.Source) {
		ctx, cancel := context.WithTimeout(f.t.Context(), testenv.WaitLimit)
		defer cancel()
		if _, err := source.Receive(ctx, 1); err == nil || !strings.Contains(err.Error(), "cannot consume a stream") {
			f.t.Errorf("Receive = %v, want it to refuse the stream", err)
		}
	})
}
