// Package kafkasource consumes a Kafka topic as a member of a consumer group.
//
// Records in a partition can finish in any order, so the committed offset is that of the
// first unfinished record. A rebalance does not wait for handlers. The old owner commits its
// progress, and the new owner rereads the remaining records, whose claims prevent them from
// running twice.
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

// Driver returns the Kafka driver.
func Driver() consume.Driver { return consume.Driver{Check: check, Open: open, IsNewGroup: isNewGroup} }

const (
	commitEvery = 500 * time.Millisecond
	pollWait    = 5 * time.Second
	// Fetches are small, because fetched records stay uncompressed in memory until they are
	// received.
	fetchBytes, partitionBytes = 1 << 20, 128 << 10
	// maxBatch limits the decompressed size of a batch. A larger batch stalls its partition
	// with an error.
	maxBatch = 64 << 20
)

type source struct {
	*config.Kafka
	session     context.Context
	client      *kgo.Client
	producer    atomic.Pointer[kgo.Client] // for dead letters
	newProducer func() (*kgo.Client, error)
	batching    sync.RWMutex       // locked for writing to send a dead letter in a batch of its own
	abort       context.CancelFunc // cancels all operations of both clients
	origin      origin
	concurrency int
	report      func(error)
	// unreachable is the error from the last ping in Backlog. Polls do not report unreachable
	// brokers, because the client just waits for them.
	unreachable atomic.Pointer[error]

	// waiting has an entry for each partition of the topic that has uncommitted records. Only
	// Backlog uses it.
	waiting map[int32]waitingSince

	mu         sync.Mutex // guards the fields below, and those of the partitions
	partitions map[int32]*partition
	starts     map[int32]int64 // the oldest offset of each partition, as of the last call to Backlog
	deleted    int64           // records that were deleted unread since that call
	gaps       []string        // see [consume.Backlog]
}

func open(ctx context.Context, c *config.Consumer, report func(error)) (consume.Source, error) {
	shutdown, abort := context.WithCancel(context.WithoutCancel(ctx))
	s := &source{Kafka: c.Kafka, session: ctx, abort: abort, concurrency: c.Concurrency, report: report, partitions: map[int32]*partition{}}
	s.origin.topic = s.Topic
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
	bounded := producer.OptValue(kgo.WithDecompressor).(kgo.Decompressor) // franz-go has no public constructor for a decompressor with a size limit, so borrow the producer's.
	unpack := &unpacker{Decompressor: bounded}
	options := []kgo.Opt{
		kgo.ConsumerGroup(s.Group), kgo.ConsumeTopics(s.Topic), kgo.Balancers(kgo.CooperativeStickyBalancer()),
		kgo.SessionTimeout(s.SessionTimeout), kgo.HeartbeatInterval(min(3*time.Second, s.SessionTimeout/10)),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(), kgo.WithDecompressor(unpack), kgo.WithPools(unpack),
		kgo.FetchMaxBytes(fetchBytes), kgo.FetchMaxPartitionBytes(partitionBytes), kgo.FetchMaxWait(500 * time.Millisecond),
		kgo.AutoCommitMarks(), kgo.AutoCommitInterval(commitEvery), kgo.AutoCommitCallback(s.committed),
		kgo.OnPartitionsAssigned(s.assigned), kgo.OnPartitionsRevoked(s.revoked), kgo.OnPartitionsLost(s.lost),
		kgo.OnOffsetsFetched(s.origin.findStale), kgo.AdjustFetchOffsetsFn(s.startAt),
		kgo.BlockRebalanceOnPoll(), kgo.WithLogger(stallLog{s}),
	}
	if s.InstanceID != "" {
		options = append(options, kgo.InstanceID(s.InstanceID))
	}
	if s.client, err = connect(s.origin.labeling(shutdown), c.Kafka, options...); err != nil {
		producer.Close()
		abort()
		return nil, err
	}
	return s, nil
}

// Limits allows many unfinished records at once, so that those which have given up their
// place do not hold up the others. Reading ahead uses up no retries, because Kafka does not count
// deliveries.
func (s *source) Limits() consume.Limits {
	return consume.Limits{Window: 256 + s.concurrency, Batch: 64, Receivers: 1}
}

func (s *source) Receive(ctx context.Context, n int) (messages []*consume.Message, err error) {
	ctx, cancel := context.WithTimeout(ctx, pollWait)
	defer cancel()
	fetches := s.client.PollRecords(ctx, n)
	defer s.client.AllowRebalance()
	s.noteDeleted(fetches)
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
		case errors.Is(cause, kerr.UnknownTopicID): // the topic was recreated, which requires a new client
			err = fmt.Errorf("%w: %w", consume.ErrSessionOver, cause)
		case errors.Is(cause, errMemoryLimit):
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
	err := s.client.CommitMarkedOffsets(s.origin.labeling(ctx))
	s.client.CloseAllowingRebalance()
	s.producer.Load().Close()
	return err
}
