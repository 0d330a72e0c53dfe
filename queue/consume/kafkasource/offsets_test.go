package kafkasource

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"oncegate/config"
)

// A fetch may still be under way when its partition is lost.
func TestStallOfALostPartitionIsIgnored(t *testing.T) {
	s := &source{Kafka: &config.Kafka{Topic: "payments"}, session: t.Context(), partitions: map[int32]*partition{}}
	partitions := map[string][]int32{"payments": {0}}
	s.assigned(t.Context(), nil, partitions)
	s.stall(0, 7, "8")
	if s.Stalled() == nil {
		t.Error("a stall in an assigned partition was ignored")
	}
	s.lost(t.Context(), nil, partitions)
	s.stall(0, 7, "8")
	if s.Stalled() != nil {
		t.Error(s.Stalled())
	}
}

func TestResetBeforeTheFirstRecordIsAGap(t *testing.T) {
	s := &source{Kafka: &config.Kafka{Topic: "payments"}, session: t.Context(), partitions: map[int32]*partition{}}
	s.assigned(t.Context(), nil, map[string][]int32{"payments": {0, 1}})
	s.partitions[1].next.Offset = 1000 // the broker has lost records that this consumer had read
	s.noteDeleted(kgo.Fetches{{Topics: []kgo.FetchTopic{{Topic: "payments", Partitions: []kgo.FetchPartition{
		{Partition: 0, Err: &kgo.ErrDataLoss{Partition: 0, ConsumedTo: 1000, ResetTo: 20}},
		{Partition: 1, Err: &kgo.ErrDataLoss{Partition: 1, ConsumedTo: 1000, ResetTo: 20}},
	}}}}})
	if want := []string{"the offsets before 20 of partition 0"}; !slices.Equal(s.gaps, want) {
		t.Errorf("gaps = %q, want %q", s.gaps, want)
	}
}
