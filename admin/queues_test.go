package admin_test

import (
	"testing"

	"oncegate/config"
	"oncegate/telemetry/fleet"
)

func TestQueueBacklogCountsEachMessageOnce(t *testing.T) {
	replica := fleet.Replica{Load: fleet.Load{Queues: []fleet.Queue{{Name: "enrol", Lag: 50, InFlight: 20}}}}
	for want, consumer := range map[int64]config.Consumer{90: {RabbitMQ: &config.RabbitMQ{}}, 50: {Kafka: &config.Kafka{}}} {
		svc, _, _ := newService(t)
		svc.Config = func() *config.Config {
			return &config.Config{Queues: []*config.Queue{{Route: &config.Route{Name: "enrol", Scope: "enrol"}, Consumer: consumer}}}
		}
		queues, err := svc.QueuesOn(t.Context(), []fleet.Replica{replica, replica})
		if err != nil || queues[0].Backlog != want {
			t.Errorf("got %+v and %v, want a backlog of %d", queues, err, want)
		}
	}
}
