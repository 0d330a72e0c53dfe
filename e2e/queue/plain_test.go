package queue

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"log"
	"net/http"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"oncegate/internal/testenv"
)

// A plainConsumer is the control for comparisons with oncegate. It posts each message to the app,
// retries it, dead-letters it, and uses its client's cheapest way of acknowledging. It runs in its
// own process, so that a test can kill it.
type plainConsumer struct {
	Broker, Address, Queue string
	URL                    string // of the app's handler
	Workers, Tries         int
	Backoff                time.Duration // doubles up to one minute
	// Batch is the number of messages in one receive from SQS. With a slow handler, the last ones
	// of a large batch would exceed their visibility timeout.
	Batch int32

	client *http.Client
}

// plainConsumerVariable makes the test binary run the plainConsumer that it contains as JSON.
const plainConsumerVariable = "TESTENV_PLAIN_CONSUMER"

func (c plainConsumer) start(t *testing.T) *testenv.Process {
	settings, err := json.Marshal(c)
	check(t, err)
	self, err := os.Executable()
	check(t, err)
	return testenv.Run(t, testenv.Command{
		Name: "plain consumer", Path: self, Env: []string{plainConsumerVariable + "=" + string(settings)}, StopSignal: syscall.SIGKILL,
	})
}

func runPlainConsumer(settings string) {
	var c plainConsumer
	if err := json.Unmarshal([]byte(settings), &c); err != nil {
		log.Fatal(err)
	}
	c.client = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: c.Workers}}
	consume := map[string]func(context.Context) error{"kafka": c.kafka, "sqs": c.sqs, "rabbitmq": c.rabbitMQ}[c.Broker]
	log.Fatal(consume(context.Background()))
}

func (c *plainConsumer) post(body []byte) (ok bool) {
	response, err := c.client.Post(c.URL, "application/json", bytes.NewReader(body))
	if err != nil {
		return false
	}
	defer response.Body.Close()
	io.Copy(io.Discard, response.Body)
	return response.StatusCode < 300
}

func (c *plainConsumer) postWithRetries(body []byte) (ok bool) {
	for try, delay := 1, c.Backoff; !c.post(body); try, delay = try+1, min(2*delay, time.Minute) {
		if try >= c.Tries {
			return false
		}
		time.Sleep(delay)
	}
	return true
}

// kafka runs the records of one key in order, and others as soon as a worker is free.
func (c *plainConsumer) kafka(ctx context.Context) error {
	client, err := kgo.NewClient(kafkaOptions(c.Address,
		kgo.ConsumerGroup(c.Queue), kgo.ConsumeTopics(c.Queue), kgo.InstanceID("plain"), kgo.AutoCommitMarks())...)
	if err != nil {
		return err
	}
	workers := make(chan struct{}, c.Workers)
	byKey, byPartition := lines[string]{}, lines[int32]{}
	uncommitted, ctx := errgroup.WithContext(ctx)
	uncommitted.SetLimit(1000)
	for ctx.Err() == nil {
		client.PollRecords(ctx, 500).EachRecord(func(record *kgo.Record) {
			mayRun, ran := byKey.join(string(record.Key))
			mayCommit, committed := byPartition.join(record.Partition)
			uncommitted.Go(func() error {
				<-mayRun
				workers <- struct{}{}
				if !c.postWithRetries(record.Value) {
					letter := &kgo.Record{Topic: c.Queue + ".DLT", Key: record.Key, Value: record.Value}
					if err := client.ProduceSync(ctx, letter).FirstErr(); err != nil {
						return err
					}
				}
				<-workers
				close(ran)
				<-mayCommit
				client.MarkCommitRecords(record)
				close(committed)
				return nil
			})
		})
	}
	return context.Cause(ctx)
}

// lines orders the work for each key.
type lines[K comparable] map[K]chan struct{}

// join returns a channel that is closed when the key's earlier work has ended, and one that the caller
// must close when its own work has ended.
func (l lines[K]) join(key K) (turn, ended chan struct{}) {
	turn = l[key]
	if turn == nil {
		turn = make(chan struct{})
		close(turn)
	}
	l[key] = make(chan struct{})
	return turn, l[key]
}

// sqs leaves retries and dead letters to the queue.
func (c *plainConsumer) sqs(ctx context.Context) error {
	client := newSQSClient(c.Address)
	return c.inEachWorker(func() error {
		for {
			out, err := client.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{QueueUrl: &c.Queue, MaxNumberOfMessages: max(1, c.Batch), WaitTimeSeconds: 20})
			if err != nil { // on a busy machine, ElasticMQ can time out
				log.Print(err)
				time.Sleep(time.Second)
				continue
			}
			done := &sqs.DeleteMessageBatchInput{QueueUrl: &c.Queue}
			for _, m := range out.Messages {
				if c.post([]byte(*m.Body)) {
					done.Entries = append(done.Entries, types.DeleteMessageBatchRequestEntry{Id: m.MessageId, ReceiptHandle: m.ReceiptHandle})
				}
			}
			if len(done.Entries) > 0 {
				client.DeleteMessageBatch(ctx, done) // after an error, the messages return
			}
		}
	})
}

func (c *plainConsumer) rabbitMQ(ctx context.Context) error {
	conn, err := amqp.Dial(c.Address)
	if err != nil {
		return err
	}
	channel, err := conn.Channel()
	if err != nil {
		return err
	}
	if err := channel.Qos(4*c.Workers, 0, false); err != nil {
		return err
	}
	deliveries, err := channel.ConsumeWithContext(ctx, c.Queue, "", false, false, false, false, nil)
	if err != nil {
		return err
	}
	return c.inEachWorker(func() error {
		for d := range deliveries {
			if c.postWithRetries(d.Body) {
				d.Ack(false)
			} else {
				d.Reject(false)
			}
		}
		return errors.New("the subscription has ended")
	})
}

// inEachWorker runs work concurrently, and returns as soon as one call does.
func (c *plainConsumer) inEachWorker(work func() error) error {
	ended := make(chan error, c.Workers)
	for range c.Workers {
		go func() { ended <- work() }()
	}
	return <-ended
}
