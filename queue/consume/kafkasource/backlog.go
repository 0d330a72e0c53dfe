package kafkasource

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"oncegate/config"
	"oncegate/queue/consume"
)

// commitsOf returns the group's committed offsets in its topic, by partition.
func commitsOf(ctx context.Context, admin *kadm.Client, k *config.Kafka) (map[int32]kadm.OffsetResponse, error) {
	commits, err := admin.FetchOffsets(ctx, k.Group)
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) { // that only means that no member has joined yet
		return nil, fmt.Errorf("reading the offsets of group %s: %w", k.Group, err)
	}
	return commits[k.Topic], nil
}

func isNewGroup(ctx context.Context, c *config.Consumer) (bool, error) {
	client, err := connect(ctx, c.Kafka)
	if err != nil {
		return false, err
	}
	defer client.Close()
	commits, err := commitsOf(ctx, kadm.NewClient(client), c.Kafka)
	return len(commits) == 0, err
}

// waitingSince records since when a partition's first uncommitted record has been at an offset.
type waitingSince struct {
	offset int64
	since  time.Time
}

// Backlog covers the whole group, so it also notices a partition that has no leader, is blocked by
// an open transaction, or belongs to a member that does not commit.
func (s *source) Backlog(ctx context.Context) (b consume.Backlog, err error) {
	s.mu.Lock()
	b.Deleted = s.deleted
	s.deleted = 0
	b.Gaps, s.gaps = s.gaps, nil
	s.mu.Unlock()

	if err := s.client.Ping(ctx); err != nil {
		s.unreachable.Store(&err)
		return b, err
	}
	s.unreachable.Store(nil)
	admin := kadm.NewClient(s.client)
	commits, err := commitsOf(ctx, admin, s.Kafka)
	if err != nil {
		return b, err
	}
	starts, startsErr := admin.ListStartOffsets(ctx, s.Topic)
	ends, endsErr := admin.ListEndOffsets(ctx, s.Topic)
	waiting, oldest := map[int32]waitingSince{}, map[int32]int64{}
	for id, end := range ends[s.Topic] {
		oldest[id] = starts[s.Topic][id].Offset
		first := max(oldest[id], commits[id].At)
		if end.Err == nil && end.Offset <= first {
			continue
		}
		w, waited := s.waiting[id]
		if !waited || w.offset != commits[id].At {
			w = waitingSince{commits[id].At, time.Now()}
		}
		waiting[id] = w
		b.Waiting += max(0, end.Offset-first)
		b.Stuck = max(b.Stuck, time.Since(w.since))
	}
	s.waiting = waiting

	s.mu.Lock()
	s.starts = oldest
	s.mu.Unlock()
	if err := cmp.Or(startsErr, endsErr, starts.Error(), ends.Error()); err != nil {
		return b, fmt.Errorf("reading consumer lag: %w", err)
	}
	return b, nil
}

// startAt chooses where to read newly assigned partitions, and remembers their committed offsets.
func (s *source) startAt(ctx context.Context, offsets map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
	s.origin.rewindStale(offsets)
	gaps := s.findGaps(ctx, offsets[s.Topic])
	s.mu.Lock()
	defer s.mu.Unlock()
	s.gaps = append(s.gaps, gaps...)
	for id, offset := range offsets[s.Topic] {
		if p := s.partitions[id]; p != nil {
			p.unread = offset.EpochOffset().Offset
		}
	}
	return offsets, nil
}

// findGaps describes the records that the client will silently skip. If a committed offset is beyond
// the end of its partition, and has no leader epoch, the client starts at the end.
func (s *source) findGaps(ctx context.Context, offsets map[int32]kgo.Offset) (gaps []string) {
	offsets = maps.Clone(offsets)
	maps.DeleteFunc(offsets, func(_ int32, o kgo.Offset) bool { return o.EpochOffset().Offset <= 0 || o.EpochOffset().Epoch >= 0 })
	if len(offsets) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, pollWait) // all new partitions wait for this
	defer cancel()
	admin := kadm.NewClient(s.producer.Load()) // open may not have set s.client yet
	starts, startsErr := admin.ListStartOffsets(ctx, s.Topic)
	ends, endsErr := admin.ListEndOffsets(ctx, s.Topic)
	s.report(cmp.Or(startsErr, endsErr))
	for _, id := range slices.Sorted(maps.Keys(offsets)) {
		start, end := starts[s.Topic][id].Offset, ends[s.Topic][id].Offset
		if start < end && end < offsets[id].EpochOffset().Offset {
			gaps = append(gaps, fmt.Sprintf("offsets %d to %d of partition %d", max(start, 0), end-1, id))
		}
	}
	return gaps
}

// noteDeleted counts the records that retention or an administrator deleted before the group had
// read them. The client skips those silently. Compaction and aborted transactions leave gaps too,
// but do not move the start of the partition.
func (s *source) noteDeleted(fetches kgo.Fetches) {
	s.mu.Lock()
	defer s.mu.Unlock()
	fetches.EachPartition(func(f kgo.FetchTopicPartition) {
		if reset, ok := errors.AsType[*kgo.ErrDataLoss](f.Err); ok {
			s.noteReset(reset)
		}
		if len(f.Records) > 0 {
			s.skipTo(f.Partition, min(f.LogStartOffset, f.Records[0].Offset))
		}
	})
	// If every record of a partition was deleted, no fetch shows the gap. Trust the partition's start
	// only now, when the client has no records left that it fetched before they were deleted.
	if fetches.Empty() {
		for id, start := range s.starts {
			s.skipTo(id, start)
		}
	}
}

// noteReset reports a gap if the client has moved back from the committed offset before it read
// anything. That offset had a leader epoch, so findGaps did not report it. s.mu must be held.
func (s *source) noteReset(reset *kgo.ErrDataLoss) {
	p := s.partitions[reset.Partition]
	if p != nil && p.next.Offset == 0 && reset.ResetTo > 0 {
		s.gaps = append(s.gaps, fmt.Sprintf("the offsets before %d of partition %d", reset.ResetTo, reset.Partition))
	}
}

// skipTo records that a partition has no records before start. s.mu must be held.
func (s *source) skipTo(id int32, start int64) {
	p := s.partitions[id]
	if p == nil || start <= p.unread {
		return
	}
	if p.unread >= 0 {
		s.deleted += start - p.unread
	}
	p.unread = start
}
