package kafkasource

import (
	"cmp"
	"container/list"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// maxUncommitted is how many records may be read past one that has not ended before it is
// overdue: after a crash all of them are read again.
const maxUncommitted = 10_000

// A partition is one that this member owns, from its assignment until it is revoked.
type partition struct {
	owned      context.Context
	disown     context.CancelFunc
	unfinished list.List       // of *receipt, in the order of the log
	next       kgo.EpochOffset // behind the last record that was received
	received   int64
	stalled    error // why no more is fetched of it
}

type receipt struct {
	source    *source
	partition *partition
	record    *kgo.Record
	place     string
	element   *list.Element
	resume    kgo.EpochOffset // from where it is read again
	number    int64           // among its partition's received
}

// own is called with s.mu held.
func (s *source) own(id int32) *partition {
	p := s.partitions[id]
	if p == nil {
		p = new(partition)
		p.owned, p.disown = context.WithCancel(s.session)
		s.partitions[id] = p
	}
	return p
}

// stall remembers what the client says only once. Where the next batch begins may not be known yet.
func (s *source) stall(id int32, at int64, next string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.partitions[id]
	if p == nil { // it was lost during the fetch
		return
	}
	p.stalled = fmt.Errorf("partition %d stops at offset %d, whose batch unpacks to more than %d MiB, or has too many records or headers: see to its records, "+
		"wait until the group has committed all before them, stop the consumers, and set the group's offset to %s", id, at, maxBatch>>20, next)
}

// A stallLog hears of a stall as the batch is fetched: the error of it waits for a poll, and a
// rebalance before that drops it.
type stallLog struct{ *source }

func (stallLog) Level() kgo.LogLevel { return kgo.LogLevelError }

func (l stallLog) Log(_ kgo.LogLevel, message string, fields ...any) {
	if !strings.Contains(message, "MaxDecompressBatchBytes") {
		return
	}
	id, _ := fields[slices.Index(fields, any("partition"))+1].(int32)
	at, _ := fields[slices.Index(fields, any("offset"))+1].(int64)
	l.stall(id, at, "that of the next batch")
}

func (s *source) Stalled() (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(s.partitions)) {
		err = cmp.Or(err, s.partitions[id].stalled)
	}
	return err
}

func (s *source) track(record *kgo.Record) *receipt {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.own(record.Partition)
	r := &receipt{source: s, partition: p, record: detach(record), resume: p.next, number: p.received}
	r.element = p.unfinished.PushBack(r)
	p.next = kgo.EpochOffset{Epoch: record.LeaderEpoch, Offset: record.Offset + 1}
	p.received++
	return r
}

func (r *receipt) Ack() {
	s, p := r.source, r.partition
	s.mu.Lock()
	defer s.mu.Unlock()
	lowest := p.unfinished.Front() == r.element
	p.unfinished.Remove(r.element)
	if !lowest || s.partitions[r.record.Partition] != p {
		return
	}
	commit := p.next
	if first := p.unfinished.Front(); first != nil {
		commit = first.Value.(*receipt).resume
	}
	s.client.MarkCommitOffsets(map[string]map[int32]kgo.EpochOffset{s.Topic: {r.record.Partition: commit}})
}

func (r *receipt) Overdue() bool {
	r.source.mu.Lock()
	defer r.source.mu.Unlock()
	return r.partition.received-r.number > maxUncommitted
}

func (s *source) assigned(_ context.Context, _ *kgo.Client, partitions map[string][]int32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, id := range partitions[s.Topic] {
		s.own(id)
	}
}

func (s *source) lost(_ context.Context, _ *kgo.Client, partitions map[string][]int32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, id := range partitions[s.Topic] {
		if p := s.partitions[id]; p != nil {
			p.disown()
			delete(s.partitions, id)
		}
	}
}

func (s *source) revoked(ctx context.Context, client *kgo.Client, partitions map[string][]int32) {
	s.lost(ctx, client, partitions)
	s.commitFailed(client.CommitMarkedOffsets(ctx))
}

func (s *source) committed(_ *kgo.Client, _ *kmsg.OffsetCommitRequest, response *kmsg.OffsetCommitResponse, err error) {
	if err == nil {
		for _, topic := range response.Topics {
			for _, p := range topic.Partitions {
				err = cmp.Or(err, kerr.ErrorForCode(p.ErrorCode))
			}
		}
	}
	s.commitFailed(err)
}

// commitFailed is silent about what every rebalance brings.
func (s *source) commitFailed(err error) {
	if err != nil && !errors.Is(err, kerr.RebalanceInProgress) && !errors.Is(err, kerr.IllegalGeneration) {
		s.report(fmt.Errorf("committing offsets: %w", err))
	}
}
