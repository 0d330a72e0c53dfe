// Package sqssource consumes an Amazon SQS queue, using the AWS SDK's default credentials.
//
// SQS counts every receive as a try. A message that is only waiting therefore stays
// invisible, and is returned to the queue only after a failure that counts. The queue's redrive
// policy creates the dead letters, so they can be requeued from the AWS console.
package sqssource

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awsconfig "github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"oncegate/config"
	"oncegate/queue/consume"
)

// Driver returns the SQS driver.
func Driver() consume.Driver { return consume.Driver{Check: check, Open: open} }

// The maximum values that SQS allows.
const (
	maxBatch = 10
	longPoll = 20 * time.Second
	// maxHidden is how long after a receive its message can stay invisible.
	maxHidden = 12 * time.Hour
)

type source struct {
	*config.Consumer
	client    *sqs.Client
	retention time.Duration
	// maxReceives is the last known maxReceiveCount, or 0 if there is no redrive policy.
	maxReceives atomic.Int64
	// retryDelay is the queue's last known visibility timeout, in seconds.
	retryDelay atomic.Int64
	keeper     *consume.Keeper
	report     func(error)
}

func connect(ctx context.Context, c *config.Consumer) (*source, error) {
	ctx, cancel := context.WithTimeout(ctx, consume.BrokerTimeout)
	defer cancel()
	chain, err := awsconfig.LoadDefaultConfig(ctx, awsconfig.WithRegion(c.SQS.Region))
	if err != nil {
		return nil, err
	}
	s := &source{Consumer: c, client: sqs.NewFromConfig(chain, func(o *sqs.Options) {
		if c.SQS.Endpoint != "" {
			o.BaseEndpoint = &c.SQS.Endpoint
		}
	})}
	attributes, err := s.attributes(ctx)
	if err != nil {
		return nil, err
	}
	if text := attributes["MessageRetentionPeriod"]; text != "" {
		if s.retention, err = time.ParseDuration(text + "s"); err != nil {
			return nil, fmt.Errorf("parsing the queue's retention period: %w", err)
		}
	}
	return s, nil
}

// attributes reads the queue's attributes and refreshes maxReceives and retryDelay. If we missed the
// removal of the redrive policy, a failing message would be redelivered until it expired and
// was lost.
func (s *source) attributes(ctx context.Context) (map[string]string, error) {
	out, err := s.client.GetQueueAttributes(ctx, &sqs.GetQueueAttributesInput{
		QueueUrl: &s.SQS.URL, AttributeNames: []types.QueueAttributeName{types.QueueAttributeNameAll},
	})
	if err != nil {
		return nil, err
	}
	var maxReceives int64
	if text := out.Attributes["RedrivePolicy"]; text != "" {
		var policy struct{ MaxReceiveCount json.Number } // SQS may send a number or a string
		if err = json.Unmarshal([]byte(text), &policy); err == nil {
			maxReceives, err = policy.MaxReceiveCount.Int64()
		}
		if err != nil {
			return nil, fmt.Errorf("parsing the queue's redrive policy: %w", err)
		}
	}
	visibility, err := strconv.ParseInt(cmp.Or(out.Attributes["VisibilityTimeout"], "30"), 10, 32) // the default of SQS
	if err != nil {
		return nil, fmt.Errorf("parsing the queue's visibility timeout: %w", err)
	}
	s.maxReceives.Store(maxReceives)
	s.retryDelay.Store(visibility)
	return out.Attributes, nil
}

func check(ctx context.Context, c *config.Consumer) (warnings []string, err error) {
	s, err := connect(ctx, c)
	switch {
	case err != nil:
		return nil, err
	case s.maxReceives.Load() == 0:
		warnings = append(warnings, "the queue has no redrive policy, so dead letters will be parked in the inbox; configure a dead-letter queue in SQS")
	case s.maxReceives.Load() < 3:
		warnings = append(warnings, "the redrive policy's maxReceiveCount is below 3, so a restart can dead-letter messages that were never tried; raise it")
	}
	return warnings, consume.CheckRetention(c, s.retention)
}

func open(ctx context.Context, c *config.Consumer, report func(error)) (consume.Source, error) {
	s, err := connect(ctx, c)
	if err != nil {
		return nil, err
	}
	s.report = report
	s.keeper = consume.NewKeeper(ctx, consume.KeeperOptions{
		Visibility: c.Visibility, Batch: maxBatch, Senders: s.Limits().Receivers, Report: report, Ack: s.delete,
		Renew:   func(ctx context.Context, handles []string) error { return s.hide(ctx, c.Visibility, handles...) },
		Release: func(ctx context.Context, handles []string) error { return s.hide(ctx, 0, handles...) },
	})
	return s, nil
}

func (s *source) fifo() bool { return strings.HasSuffix(s.SQS.URL, ".fifo") }

// Limits sets the batch size to 1 for FIFO queues. SQS then withholds the rest of a message
// group while one message runs. With larger batches, each failure would also raise the
// receive count of the messages behind it. The window leaves room for messages that wait for
// app_limit or for another replica.
func (s *source) Limits() consume.Limits {
	batch := min(maxBatch, s.Concurrency)
	if s.fifo() {
		batch = 1
	}
	receivers := min(16, (s.Concurrency+batch-1)/batch)
	return consume.Limits{Window: 3*s.Concurrency + receivers*batch, Batch: batch, Receivers: receivers}
}

func (s *source) Receive(ctx context.Context, n int) (messages []*consume.Message, err error) {
	ctx, cancel := context.WithTimeout(ctx, longPoll+consume.BrokerTimeout)
	defer cancel()
	out, err := s.client.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{
		QueueUrl: &s.SQS.URL, MaxNumberOfMessages: int32(n), WaitTimeSeconds: seconds(longPoll), VisibilityTimeout: seconds(s.Visibility),
		MessageAttributeNames:       []string{"All"},
		MessageSystemAttributeNames: []types.MessageSystemAttributeName{"ApproximateReceiveCount", "MessageGroupId"},
	})
	if err != nil {
		return nil, err
	}
	for i := range out.Messages {
		m := s.message(&out.Messages[i])
		m.Owned = s.keeper.Hold(aws.ToString(out.Messages[i].ReceiptHandle)) //nolint:fatcontext // each message gets its own context
		messages = append(messages, m)
	}
	return messages, nil
}

func (s *source) Backlog(ctx context.Context) (b consume.Backlog, err error) {
	attributes, err := s.attributes(ctx)
	if err != nil {
		return b, err
	}
	b.Waiting, err = strconv.ParseInt(attributes["ApproximateNumberOfMessages"], 10, 64)
	return b, err
}

func (s *source) Close(ctx context.Context) error { return s.keeper.Close(ctx) }

func (s *source) delete(ctx context.Context, handles []string) error {
	in := &sqs.DeleteMessageBatchInput{QueueUrl: &s.SQS.URL}
	for i := range handles {
		in.Entries = append(in.Entries, types.DeleteMessageBatchRequestEntry{Id: new(strconv.Itoa(i)), ReceiptHandle: &handles[i]})
	}
	out, err := s.client.DeleteMessageBatch(ctx, in)
	if err == nil && len(out.Failed) > 0 {
		err = fmt.Errorf("deleting a message: %s", aws.ToString(out.Failed[0].Code))
	}
	return err
}

// hide sets the visibility timeout of messages to d.
func (s *source) hide(ctx context.Context, d time.Duration, handles ...string) error {
	in := &sqs.ChangeMessageVisibilityBatchInput{QueueUrl: &s.SQS.URL}
	for i := range handles {
		in.Entries = append(in.Entries, types.ChangeMessageVisibilityBatchRequestEntry{
			Id: new(strconv.Itoa(i)), ReceiptHandle: &handles[i], VisibilityTimeout: max(1, seconds(d)), // the SDK would omit a zero
		})
	}
	out, err := s.client.ChangeMessageVisibilityBatch(ctx, in)
	if err != nil {
		return err
	}
	for _, failed := range out.Failed {
		i, parseErr := strconv.ParseUint(aws.ToString(failed.Id), 10, 8)
		switch code := aws.ToString(failed.Code); {
		case !failed.SenderFault, parseErr != nil, i >= uint64(len(handles)):
			err = cmp.Or(err, fmt.Errorf("changing a message's visibility: %s", code))
		case s.keeper.Forget(handles[i]): // otherwise the message has finished in the meantime
			err = fmt.Errorf("SQS no longer hides an unfinished message (%s), as happens after 12 hours, so its redelivery will use up a receive", code)
		}
	}
	return err
}

func seconds(d time.Duration) int32 { return int32(math.Ceil(d.Seconds())) }
