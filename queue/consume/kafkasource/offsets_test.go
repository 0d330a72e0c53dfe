package kafkasource

import (
	"testing"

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
