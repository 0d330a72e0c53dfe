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

// A partition is paused while this many of its records, or this many bytes, are queued behind other
// records of their object. It resumes at half of that. One object's backlog therefore cannot take up
// the memory that the other partitions need.
const maxQueued, maxQueuedBytes = 256, 2 << 20

// A partition tracks the progress in a partition while it is assigned to this consumer.
type partition struct {
	owned      context.Context
	disown     context.CancelFunc
	unfinished list.List       // of *receipt, in offset order
	next       kgo.EpochOffset // the offset after the last received record
	stalled    error           // why fetching has stopped, or nil
	// unread is the first offset that the group has neither read nor missed. It is negative until it is known.
	unread int64

	objects             map[string]int // the number of unfinished records of each object
	queued, queuedBytes int
	paused              bool
}

type receipt struct {
	source    *source
	partition *partition
	record    *kgo.Record
	id        string
	element   *list.Element
	resume    kgo.EpochOffset // the offset to commit while this is the first unfinished record
	object    string
	queued    bool // an earlier record of the object was unfinished when this one arrived
}

// own returns a partition's state, creating it if necessary. s.mu must be held.
func (s *source) own(id int32) *partition {
	p := s.partitions[id]
	if p == nil {
		p = &partition{unread: -1, objects: map[string]int{}}
		p.owned, p.disown = context.WithCancel(s.session)
		s.partitions[id] = p
	}
	return p
}

// stall records that an oversized batch blocks a partition, because the client reports this
// only once. next describes the offset of the following batch.
func (s *source) stall(id int32, at int64, next string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.partitions[id]
	if p == nil { // the partition was reassigned during the fetch
		return
	}
	p.stalled = fmt.Errorf("partition %d is stalled at offset %d, because the batch there decompresses to more than %d MiB or has too many records or headers; "+
		"handle its records manually, wait until all earlier records are committed, stop the consumers, and set the group's offset to %s", id, at, maxBatch>>20, next)
}

// A stallLog detects oversized batches from the client's log. The error is also returned by
// the next poll, but a rebalance before that poll would discard it.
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
	r := &receipt{source: s, partition: p, record: detach(record), resume: p.next, object: s.objectOf(record)}
	r.element = p.unfinished.PushBack(r)
	p.next = kgo.EpochOffset{Epoch: record.LeaderEpoch, Offset: record.Offset + 1}
	p.unread = p.next.Offset
	r.queued = p.objects[r.object] > 0
	r.count(+1)
	return r
}

// count adds the record to its partition's totals if n is 1, or removes it if n is -1. It then pauses
// or resumes the partition. s.mu must be held.
func (r *receipt) count(n int) {
	s, p, id := r.source, r.partition, r.record.Partition
	if r.object == "" || s.partitions[id] != p {
		return
	}
	if p.objects[r.object] += n; p.objects[r.object] == 0 {
		delete(p.objects, r.object)
	}
	if !r.queued {
		return
	}
	p.queued += n
	p.queuedBytes += n * sizeOf(r.record)
	switch {
	case !p.paused && (p.queued >= maxQueued || p.queuedBytes >= maxQueuedBytes):
		p.paused = true
		s.client.PauseFetchPartitions(map[string][]int32{s.Topic: {id}})
	case p.paused && p.queued <= maxQueued/2 && p.queuedBytes <= maxQueuedBytes/2:
		p.paused = false
		s.client.ResumeFetchPartitions(map[string][]int32{s.Topic: {id}})
	}
}

func sizeOf(record *kgo.Record) int {
	size := len(record.Key) + len(record.Value)
	for _, h := range record.Headers {
		size += headerCopies + len(h.Key) + len(h.Value)
	}
	return size
}

func (r *receipt) Ack() {
	s, p := r.source, r.partition
	s.mu.Lock()
	defer s.mu.Unlock()
	lowest := p.unfinished.Front() == r.element
	p.unfinished.Remove(r.element)
	r.count(-1)
	if !lowest || s.partitions[r.record.Partition] != p {
		return
	}
	commit := p.next
	if first := p.unfinished.Front(); first != nil {
		commit = first.Value.(*receipt).resume
	}
	s.client.MarkCommitOffsets(map[string]map[int32]kgo.EpochOffset{s.Topic: {r.record.Partition: commit}})
}

func (s *source) assigned(_ context.Context, _ *kgo.Client, partitions map[string][]int32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, id := range partitions[s.Topic] {
		s.own(id)
	}
}

func (s *source) lost(_ context.Context, client *kgo.Client, partitions map[string][]int32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, id := range partitions[s.Topic] {
		if p := s.partitions[id]; p != nil {
			if p.paused { // the pause would outlast the assignment
				client.ResumeFetchPartitions(map[string][]int32{s.Topic: {id}})
			}
			p.disown()
			delete(s.partitions, id)
		}
	}
}

func (s *source) revoked(ctx context.Context, client *kgo.Client, partitions map[string][]int32) {
	s.lost(ctx, client, partitions)
	s.commitFailed(client.CommitMarkedOffsets(s.origin.labeling(ctx)))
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

// commitFailed reports a commit error, unless it is a normal result of a rebalance.
func (s *source) commitFailed(err error) {
	if err != nil && !errors.Is(err, kerr.RebalanceInProgress) && !errors.Is(err, kerr.IllegalGeneration) {
		s.report(fmt.Errorf("committing offsets: %w", err))
	}
}
