// Package sqssource consumes an SQS queue, with AWS's SDK and its chain of credentials.
//
// SQS counts every receive as a try. So a message that only has to wait is kept invisible,
// and one is given back only when an attempt has failed; the queue's redrive policy makes the
// dead letters, which its console can then move back.
package sqssource

import (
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

// Driver returns the driver.
func Driver() consume.Driver { return consume.Driver{Check: check, Open: open} }

// The most that SQS allows.
const (
	maxBatch = 10
	longPoll = 20 * time.Second
)

type source struct {
	*config.Consumer
	client    *sqs.Client
	retention time.Duration
	// maxReceives is the redrive policy's, when it was last read; 0: there is none.
	maxReceives atomic.Int64
	keeper      *consume.Keeper
	report      func(error)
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
			return nil, fmt.Errorf("the queue's retention: %w", err)
		}
	}
	return s, nil
}

// attributes notes the redrive policy each time: a message that is given back to a queue which
// has lost it would come again until its retention is over, and then be gone.
func (s *source) attributes(ctx context.Context) (map[string]string, error) {
	out, err := s.client.GetQueueAttributes(ctx, &sqs.GetQueueAttributesInput{
		QueueUrl: &s.SQS.URL, AttributeNames: []types.QueueAttributeName{types.QueueAttributeNameAll},
	})
	if err != nil {
		return nil, err
	}
	var maxReceives int64
	if text := out.Attributes["RedrivePolicy"]; text != "" {
		var policy struct{ MaxReceiveCount json.Number } // which comes with and without quotes
		if err = json.Unmarshal([]byte(text), &policy); err == nil {
			maxReceives, err = policy.MaxReceiveCount.Int64()
		}
		if err != nil {
			return nil, fmt.Errorf("the queue's redrive policy: %w", err)
		}
	}
	s.maxReceives.Store(maxReceives)
	return out.Attributes, nil
}

func check(ctx context.Context, c *config.Consumer) (warnings []string, err error) {
	s, err := connect(ctx, c)
	switch {
	case err != nil:
		return nil, err
	case s.maxReceives.Load() == 0:
		warnings = append(warnings, "the queue has no redrive policy: what would be a dead letter is parked; give it a dead-letter queue")
	case s.maxReceives.Load() < 3:
		warnings = append(warnings, "the redrive policy's maxReceiveCount is below 3: a restart may make dead letters of messages that were never tried")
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

// Limits takes a FIFO queue's messages singly. Then SQS hands out no other of the group, and
// none has to be given back, at the cost of a try, because the one before it failed.
func (s *source) Limits() consume.Limits {
	batch := maxBatch
	if s.fifo() {
		batch = 1
	}
	receivers := min(16, (s.Concurrency+batch-1)/batch)
	return consume.Limits{Window: consume.Stages*s.Concurrency + receivers*batch, Batch: batch, SlowBatch: min(batch, s.Concurrency), Receivers: receivers}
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
		s.keeper.Hold(aws.ToString(out.Messages[i].ReceiptHandle))
		messages = append(messages, s.message(&out.Messages[i]))
	}
	return messages, nil
}

func (s *source) Lag(ctx context.Context) (int64, error) {
	attributes, err := s.attributes(ctx)
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(attributes["ApproximateNumberOfMessages"], 10, 64)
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

// hide makes messages invisible for a time from now on.
func (s *source) hide(ctx context.Context, d time.Duration, handles ...string) error {
	in := &sqs.ChangeMessageVisibilityBatchInput{QueueUrl: &s.SQS.URL}
	for i := range handles {
		in.Entries = append(in.Entries, types.ChangeMessageVisibilityBatchRequestEntry{
			Id: new(strconv.Itoa(i)), ReceiptHandle: &handles[i], VisibilityTimeout: max(1, seconds(d)), // the SDK leaves a zero out
		})
	}
	out, err := s.client.ChangeMessageVisibilityBatch(ctx, in)
	if err != nil {
		return err
	}
	for _, failed := range out.Failed {
		if !failed.SenderFault { // that is: deleted meanwhile, or another's by now
			return fmt.Errorf("changing a message's visibility: %s", aws.ToString(failed.Code))
		}
	}
	return nil
}

func seconds(d time.Duration) int32 { return int32(math.Ceil(d.Seconds())) }
