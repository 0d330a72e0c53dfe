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

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"oncegate/config"
	"oncegate/queue/consume"
)

// placeHeader is a dead letter's, and says where its record was first.
const placeHeader = "oncegate-original-message"

// maxPlace is more than any place has: a topic's name has 249 bytes at most.
const maxPlace = 400

// placeOf names a record. Offsets come again, in a topic that was made anew and after an
// unclean election, so its place has the topic's ID and the record's time too.
func (s *source) placeOf(topicID [16]byte, record *kgo.Record) string {
	first := lastHeader(record, placeHeader)
	if strings.HasPrefix(first, s.Topic+"/") && len(first) <= maxPlace &&
		consume.HasFingerprint(lastHeader(record, consume.FingerprintHeader), first, partsOf(record)) {
		return first
	}
	return fmt.Sprintf("%s/%d/%d/%s/%d", s.Topic, record.Partition, record.Offset,
		base64.RawURLEncoding.EncodeToString(topicID[:]), record.Timestamp.UnixMilli())
}

// lastHeader returns the latest value of a header: each dead letter appends its own.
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

func (s *source) message(topicID [16]byte, r *receipt) *consume.Message {
	record := r.record
	r.place = s.placeOf(topicID, record)
	m := &consume.Message{
		Receipt: r, Place: r.place, Owned: r.partition.owned,
		Key: record.Key, Headers: headersOf(record), Body: record.Value, Tombstone: record.Value == nil,
	}
	switch {
	case s.Order == config.KafkaOrderPartition:
		m.Object = s.Topic + "/" + strconv.Itoa(int(record.Partition))
	case s.Order == config.KafkaOrderKey && len(record.Key) > 0:
		m.Object = consume.ObjectName(record.Key)
	}
	// Confluent's wire format: a zero, and the schema's ID.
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
			err = r.send(ctx, reason)
		}
	}
	if err != nil {
		return fmt.Errorf("topic %s: %w", s.DeadLetter, err)
	}
	r.Ack()
	return nil
}

func (r *receipt) send(ctx context.Context, reason string) error {
	s := r.source
	producer := s.producer.Load()
	err := produce(ctx, producer, r.deadLetter(reason))
	if errors.Is(err, kerr.UnknownTopicID) {
		s.report(s.replaceProducer(producer))
	}
	if next := s.producer.Load(); err != nil && next != producer { // replaced here, or for another record
		return produce(ctx, next, r.deadLetter(reason))
	}
	return err
}

// replaceProducer follows a topic that was deleted or made anew. To purge it from the old client
// would number batches from 0 again, which a broker that still has the topic takes for
// repetitions: it acknowledges them, and stores nothing.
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

// produce ends with ctx, as ProduceSync does not once a record is on its way.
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

// deadLetter has the headers of Spring's DeadLetterPublishingRecoverer, which tools know.
func (r *receipt) deadLetter(reason string) *kgo.Record {
	s, record := r.source, r.record
	return &kgo.Record{Topic: s.DeadLetter, Key: record.Key, Value: record.Value, Headers: slices.Concat(record.Headers, []kgo.RecordHeader{
		{Key: "kafka_dlt-original-topic", Value: []byte(record.Topic)},
		{Key: "kafka_dlt-original-partition", Value: binary.BigEndian.AppendUint32(nil, uint32(record.Partition))},
		{Key: "kafka_dlt-original-offset", Value: binary.BigEndian.AppendUint64(nil, uint64(record.Offset))},
		{Key: "kafka_dlt-original-timestamp", Value: binary.BigEndian.AppendUint64(nil, uint64(record.Timestamp.UnixMilli()))},
		{Key: "kafka_dlt-original-consumer-group", Value: []byte(s.Group)},
		{Key: "kafka_dlt-exception-message", Value: []byte(reason)},
		{Key: placeHeader, Value: []byte(r.place)},
		{Key: consume.FingerprintHeader, Value: []byte(consume.Fingerprint(r.place, partsOf(record)))},
	})}
}
