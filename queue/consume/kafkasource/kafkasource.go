// Package kafkasource consumes a Kafka topic as a member of a group, with franz-go.
//
// Records of one partition end in any order, and what is committed is the offset of the
// first that has not. A rebalance waits for no handler: the old owner commits what has ended
// and nothing afterwards, and the new one finds the claims of the rest running or done.
package kafkasource

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"oncegate/config"
	"oncegate/queue/consume"
)

// Driver returns the driver.
func Driver() consume.Driver { return consume.Driver{Check: check, Open: open} }

const (
	commitEvery = 500 * time.Millisecond
	pollWait    = 5 * time.Second
	// What is fetched lies in memory, uncompressed, until it is received.
	fetchBytes, partitionBytes = 1 << 20, 128 << 10
	// maxBatch bounds what one batch unpacks to. Its partition stops at a larger one, with an error.
	maxBatch = 64 << 20
)

type source struct {
	*config.Kafka
	session     context.Context
	client      *kgo.Client
	producer    atomic.Pointer[kgo.Client] // of dead letters
	newProducer func() (*kgo.Client, error)
	abort       context.CancelFunc // ends whatever the clients do
	concurrency int
	report      func(error)
	// unreachable is how the last question for the lag failed. A poll says nothing of brokers
	// that are away: the client waits for them.
	unreachable atomic.Pointer[error]

	mu         sync.Mutex // guards partitions and what they hold
	partitions map[int32]*partition
}

func open(ctx context.Context, c *config.Consumer, report func(error)) (consume.Source, error) {
	shutdown, abort := context.WithCancel(context.WithoutCancel(ctx))
	s := &source{Kafka: c.Kafka, session: ctx, abort: abort, concurrency: c.Concurrency, report: report, partitions: map[int32]*partition{}}
	s.newProducer = func() (*kgo.Client, error) {
		return connect(shutdown, c.Kafka, kgo.RequiredAcks(kgo.AllISRAcks()), kgo.UnknownTopicRetries(1),
			kgo.ProducerBatchMaxBytes(maxBatch), kgo.MaxDecompressBatchBytes(maxBatch))
	}
	producer, err := s.newProducer()
	if err != nil {
		abort()
		return nil, err
	}
	s.producer.Store(producer)
	bounded := producer.OptValue(kgo.WithDecompressor).(kgo.Decompressor) // only a client makes one that knows maxBatch
	unpack := &unpacker{Decompressor: bounded}
	options := []kgo.Opt{
		kgo.ConsumerGroup(s.Group), kgo.ConsumeTopics(s.Topic), kgo.Balancers(kgo.CooperativeStickyBalancer()),
		kgo.SessionTimeout(s.SessionTimeout), kgo.HeartbeatInterval(min(3*time.Second, s.SessionTimeout/10)),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(), kgo.WithDecompressor(unpack), kgo.WithPools(unpack),
		kgo.FetchMaxBytes(fetchBytes), kgo.FetchMaxPartitionBytes(partitionBytes), kgo.FetchMaxWait(500 * time.Millisecond),
		kgo.AutoCommitMarks(), kgo.AutoCommitInterval(commitEvery), kgo.AutoCommitCallback(s.committed),
		kgo.OnPartitionsAssigned(s.assigned), kgo.OnPartitionsRevoked(s.revoked), kgo.OnPartitionsLost(s.lost),
		kgo.BlockRebalanceOnPoll(), kgo.WithLogger(stallLog{s}),
	}
	if s.InstanceID != "" {
		options = append(options, kgo.InstanceID(s.InstanceID))
	}
	if s.client, err = connect(shutdown, c.Kafka, options...); err != nil {
		producer.Close()
		abort()
		return nil, err
	}
	return s, nil
}

// Limits has a wide window: to hold a record costs it nothing, and many may be of one key.
func (s *source) Limits() consume.Limits {
	return consume.Limits{Window: 256 + consume.Stages*s.concurrency, Batch: 64, Receivers: 1}
}

func (s *source) Receive(ctx context.Context, n int) (messages []*consume.Message, err error) {
	ctx, cancel := context.WithTimeout(ctx, pollWait)
	defer cancel()
	fetches := s.client.PollRecords(ctx, n)
	defer s.client.AllowRebalance()
	fetches.EachTopic(func(topic kgo.FetchTopic) {
		topic.EachRecord(func(record *kgo.Record) {
			if r := s.track(record); record.Attrs.IsControl() {
				r.Ack()
			} else {
				messages = append(messages, s.message(topic.TopicID, r))
			}
		})
	})
	fetches.EachError(func(_ string, id int32, cause error) {
		switch batch, tooLarge := errors.AsType[*kgo.ErrDecompressTooLarge](cause); {
		case tooLarge:
			s.stall(id, batch.Offset, strconv.FormatInt(batch.NextOffset, 10))
		case errors.Is(cause, kerr.UnknownTopicID): // it was made anew, which only a new client follows
			err = fmt.Errorf("%w: %w", consume.ErrSessionOver, cause)
		case errors.Is(cause, errNoRoom):
		case len(messages) > 0: // one partition must not slow the others
			s.report(cause)
		case err == nil && ctx.Err() == nil:
			err = cause
		}
	})
	if cause := s.unreachable.Load(); cause != nil && err == nil && len(messages) == 0 {
		err = *cause
	}
	return messages, err
}

func (s *source) Close(ctx context.Context) error {
	defer s.abort()
	defer context.AfterFunc(ctx, s.abort)()
	err := s.client.CommitMarkedOffsets(ctx)
	s.client.CloseAllowingRebalance()
	s.producer.Load().Close()
	return err
}
