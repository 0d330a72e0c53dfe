package sqssource

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"oncegate/config"
	"oncegate/queue/consume"
)

func (s *source) message(in *types.Message) *consume.Message {
	r := receipt{s, aws.ToString(in.ReceiptHandle)}
	m := &consume.Message{Receipt: r, ID: aws.ToString(in.MessageId), Key: []byte(in.Attributes["MessageGroupId"]), Body: []byte(aws.ToString(in.Body))}
	m.Deliveries, _ = strconv.Atoi(in.Attributes["ApproximateReceiveCount"]) // 0 means unknown
	if limit := s.maxReceives.Load(); limit > 0 {
		m.Receipt = redrivenReceipt{receipt: r, received: time.Now(), last: int64(m.Deliveries) >= limit}
	}
	if s.fifo() {
		m.Object = consume.ObjectName(m.Key)
	}
	for _, name := range slices.Sorted(maps.Keys(in.MessageAttributes)) {
		attribute := in.MessageAttributes[name]
		m.Headers = append(m.Headers, consume.Header{Name: name, Value: aws.ToString(attribute.StringValue) + string(attribute.BinaryValue)})
	}
	if s.SQS.Unwrap == config.EnvelopeSNS {
		unwrap(m)
	}
	return m
}

// unwrap extracts the published message from an SNS notification. It uses the SNS message
// ID, because duplicates from SNS have different SQS IDs.
func unwrap(m *consume.Message) {
	var n struct {
		Type, MessageID, TopicArn, Subject, Message string
		MessageAttributes                           map[string]struct{ Value string }
	}
	if json.Unmarshal(m.Body, &n) != nil || n.Type != "Notification" || n.MessageID == "" || len(n.MessageID) > 100 {
		m.Err = errors.New("the message is not an SNS notification; remove the unwrap setting if the subscription uses raw message delivery")
		return
	}
	m.ID = "sns/" + n.MessageID
	m.Body = []byte(n.Message)
	m.Headers = append(m.Headers, consume.Header{Name: "X-Amz-Sns-Topic-Arn", Value: n.TopicArn})
	if n.Subject != "" {
		m.Headers = append(m.Headers, consume.Header{Name: "X-Amz-Sns-Subject", Value: n.Subject})
	}
	for _, name := range slices.Sorted(maps.Keys(n.MessageAttributes)) {
		m.Headers = append(m.Headers, consume.Header{Name: name, Value: n.MessageAttributes[name].Value})
	}
}

type receipt struct {
	source *source
	handle string
}

func (r receipt) Ack() { r.source.keeper.Ack(r.handle) }

func (receipt) DeadLetter(context.Context, string) error { return consume.ErrNoDeadLetters }

// A redrivenReceipt is the receipt of a queue that has a redrive policy.
type redrivenReceipt struct {
	receipt
	received time.Time
	last     bool
}

func (r redrivenReceipt) IsLast() bool { return r.last }

// Redrive hides the message for the queue's own visibility timeout, as a plain consumer would.
func (r redrivenReceipt) Redrive(ctx context.Context, atLeast time.Duration) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), consume.BrokerTimeout) // Forget ends ctx
	defer cancel()
	delay := max(atLeast, time.Duration(r.source.retryDelay.Load())*time.Second)
	delay = min(delay, maxHidden-time.Since(r.received)-consume.BrokerTimeout)
	if r.last {
		delay = 0
	}
	r.source.keeper.Forget(r.handle)
	r.source.report(r.source.hide(ctx, delay, r.handle)) // on failure, the message returns when its last renewal ends
}
