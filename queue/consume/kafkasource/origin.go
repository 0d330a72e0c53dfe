package kafkasource

import (
	"context"
	"fmt"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// An origin keeps the offsets of a deleted topic from being used for a new topic of the same
// name.
//
// Brokers that identify a commit's topic by name accept such offsets from a consumer that has
// not noticed the deletion. A check before committing would leave a race. Instead, the metadata
// of each commit names the topic ID that it belongs to, and the next reader compares it.
//
// Offsets from other clients are trusted. So are offsets from another cluster, which a
// migration tool has translated.
type origin struct {
	topic string

	mu     sync.Mutex // guards the fields below
	prefix string     // the part of the metadata that names this cluster
	stale  []int32    // the partitions whose fetched offsets belong to a deleted topic
}

// labeling returns a context in which commits are labeled with their topic ID.
func (o *origin) labeling(ctx context.Context) context.Context {
	return kgo.PreCommitFnContext(ctx, func(commit *kmsg.OffsetCommitRequest) error {
		o.mu.Lock()
		defer o.mu.Unlock()
		for _, topic := range commit.Topics {
			for i := range topic.Partitions {
				topic.Partitions[i].Metadata = new(o.label(topic.TopicID))
			}
		}
		return nil
	})
}

// label returns the metadata for a topic's offsets, or "" if the topic has no ID. o.mu must be
// held.
func (o *origin) label(topicID [16]byte) string {
	if topicID == [16]byte{} {
		return ""
	}
	return fmt.Sprintf("%s%x", o.prefix, topicID)
}

// findStale records in o.stale the partitions whose committed offsets belong to a deleted
// topic of the same name.
func (o *origin) findStale(ctx context.Context, client *kgo.Client, fetched *kmsg.OffsetFetchResponse) error {
	cluster, topicID, err := identify(ctx, client, o.topic)
	if err != nil {
		return fmt.Errorf("reading the ID of topic %s: %w", o.topic, err)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.prefix = "oncegate/" + cluster + "/"
	o.stale = nil
	current := o.label(topicID)
	for _, topic := range fetched.Groups[0].Topics {
		for _, p := range topic.Partitions {
			if current != "" && p.Metadata != nil && strings.HasPrefix(*p.Metadata, o.prefix) && *p.Metadata != current {
				o.stale = append(o.stale, p.Partition)
			}
		}
	}
	return nil
}

// rewindStale restarts a partition at its oldest record if findStale found that its
// committed offset belongs to a deleted topic. It must be called right after findStale.
func (o *origin) rewindStale(offsets map[string]map[int32]kgo.Offset) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, id := range o.stale {
		if _, assigned := offsets[o.topic][id]; assigned {
			offsets[o.topic][id] = kgo.NewOffset().AtStart()
		}
	}
}

// identify asks a broker for the IDs of its cluster and of a topic, bypassing the client's cache.
func identify(ctx context.Context, client *kgo.Client, topic string) (cluster string, topicID [16]byte, err error) {
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	response, err := request.RequestWith(ctx, client)
	if err != nil {
		return "", topicID, err
	}
	if len(response.Topics) != 1 {
		return "", topicID, kerr.UnknownTopicOrPartition
	}
	if response.ClusterID != nil {
		cluster = *response.ClusterID
	}
	return cluster, response.Topics[0].TopicID, kerr.ErrorForCode(response.Topics[0].ErrorCode)
}
