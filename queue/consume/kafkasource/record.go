package kafkasource

import (
	"context"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"oncegate/config"
	"oncegate/internal/sleep"
	"oncegate/queue/consume"
)

// idHeader contains the original message ID of a dead letter.
const idHeader = "oncegate-original-message"

// maxID is longer than any valid message ID. Topic names have at most 249 bytes.
const maxID = 400

// idOf returns a record's message ID, or the original ID if it is a requeued dead letter.
// The ID includes the topic ID and timestamp, because offsets are reused after a topic is
// recreated or after an unclean leader election.
func (s *source) idOf(topicID [16]byte, record *kgo.Record) string {
	first := lastHeader(record, idHeader)
	if strings.HasPrefix(first, s.Topic+"/") && len(first) <= maxID &&
		consume.HasFingerprint(lastHeader(record, consume.FingerprintHeader), first, partsOf(record)) {
		return first
	}
	return fmt.Sprintf("%s/%d/%d/%s/%d", s.Topic, record.Partition, record.Offset,
		base64.RawURLEncoding.EncodeToString(topicID[:]), record.Timestamp.UnixMilli())
}

// lastHeader returns the last value of a header. A record that was dead-lettered repeatedly
// has several.
func lastHeader(record *kgo.Record, name string) string {
	for _, h := range slices.Backward(record.Headers) {
		if h.Key == name {
			return string(h.Value)
		}
	}
	return ""
}

func headersOf(record *kgo.Record) []consume.Header {
	headers := make([]consume.Header, 0, len(record.Headers))
	for _, h := range record.Headers {
		headers = append(headers, consume.Header{Name: h.Key, Value: string(h.Value)})
	}
	return headers
}

func partsOf(record *kgo.Record) []consume.Header {
	return append([]consume.Header{{Name: ":key", Value: string(record.Key)}, {Name: ":value", Value: string(record.Value)}}, headersOf(record)...)
}

// objectOf returns the name of the records that must run in order with this one, or "".
func (s *source) objectOf(record *kgo.Record) string {
	switch {
	case record.Attrs.IsControl():
	case s.Order == config.KafkaOrderPartition:
		return s.Topic + "/" + strconv.Itoa(int(record.Partition))
	case s.Order == config.KafkaOrderKey:
		return consume.ObjectName(record.Key)
	}
	return ""
}

func (s *source) message(topicID [16]byte, r *receipt) *consume.Message {
	record := r.record
	r.id = s.idOf(topicID, record)
	m := &consume.Message{
		Receipt: r, ID: r.id, Owned: r.partition.owned, Object: r.object,
		Key: record.Key, Headers: headersOf(record), Body: record.Value, Tombstone: record.Value == nil,
	}
	// Confluent's wire format starts with a zero byte and a four-byte schema ID.
	if len(record.Value) >= 5 && record.Value[0] == 0 {
		m.SchemaID = strconv.FormatUint(uint64(binary.BigEndian.Uint32(record.Value[1:])), 10)
	}
	return m
}

func (r *receipt) DeadLetter(ctx context.Context, reason string) error {
	s := r.source
	err := r.send(ctx, reason)
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		_, err = kadm.NewClient(s.client).CreateTopic(ctx, -1, -1, nil, s.DeadLetter)
		if err == nil || errors.Is(err, kerr.TopicAlreadyExists) {
			err = r.sendToNewTopic(ctx, reason)
		}
	}
	if err != nil {
		return fmt.Errorf("topic %s: %w", s.DeadLetter, err)
	}
	r.Ack()
	return nil
}

// sendToNewTopic is like send, but waits until the brokers know the topic. They learn of it only
// after its creation has been confirmed.
func (r *receipt) sendToNewTopic(ctx context.Context, reason string) error {
	const tries, pause = 10, 500 * time.Millisecond
	for try := 1; ; try++ {
		err := r.send(ctx, reason)
		if !errors.Is(err, kerr.UnknownTopicOrPartition) || try == tries || !sleep.For(ctx, pause) {
			return err
		}
	}
}

func (r *receipt) send(ctx context.Context, reason string) error {
	s := r.source
	producer := s.producer.Load()
	s.batching.RLock()
	err := produce(ctx, producer, r.deadLetter(reason))
	s.batching.RUnlock()
	if errors.Is(err, kerr.MessageTooLarge) { // the limit applies to the batch, which the client does not split
		s.batching.Lock()
		err = produce(ctx, producer, r.deadLetter(reason))
		s.batching.Unlock()
	}
	if errors.Is(err, kerr.UnknownTopicID) {
		s.report(s.replaceProducer(producer))
	}
	if next := s.producer.Load(); err != nil && next != producer { // this call or a concurrent one replaced the producer
		return produce(ctx, next, r.deadLetter(reason))
	}
	return err
}

// replaceProducer creates a new producer after the topic was deleted or recreated. Purging
// the topic from the old client is unsafe, because it resets sequence numbers. A broker that
// still has the topic would acknowledge new batches as duplicates without storing them.
func (s *source) replaceProducer(old *kgo.Client) error {
	next, err := s.newProducer()
	if err != nil {
		return err
	}
	if s.producer.CompareAndSwap(old, next) {
		old.Close()
	} else {
		next.Close()
	}
	return nil
}

// produce is like ProduceSync, but returns when ctx ends even if the record has been sent.
func produce(ctx context.Context, producer *kgo.Client, record *kgo.Record) error {
	result := make(chan error, 1)
	producer.Produce(ctx, record, func(_ *kgo.Record, err error) { result <- err })
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// deadLetter builds a dead letter with the same headers as Spring's
// DeadLetterPublishingRecoverer, so that existing tools can read it.
func (r *receipt) deadLetter(reason string) *kgo.Record {
	s, record := r.source, r.record
	return &kgo.Record{Topic: s.DeadLetter, Key: record.Key, Value: record.Value, Headers: slices.Concat(record.Headers, []kgo.RecordHeader{
		{Key: "kafka_dlt-original-topic", Value: []byte(record.Topic)},
		{Key: "kafka_dlt-original-partition", Value: binary.BigEndian.AppendUint32(nil, uint32(record.Partition))},
		{Key: "kafka_dlt-original-offset", Value: binary.BigEndian.AppendUint64(nil, uint64(record.Offset))},
		{Key: "kafka_dlt-original-timestamp", Value: binary.BigEndian.AppendUint64(nil, uint64(record.Timestamp.UnixMilli()))},
		{Key: "kafka_dlt-original-consumer-group", Value: []byte(s.Group)},
		{Key: "kafka_dlt-exception-message", Value: []byte(reason)},
		{Key: idHeader, Value: []byte(r.id)},
		{Key: consume.FingerprintHeader, Value: []byte(consume.Fingerprint(r.id, partsOf(record)))},
	})}
}
