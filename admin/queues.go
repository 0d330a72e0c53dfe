package admin

import (
	"context"

	"oncegate/queue/dispatch"
	"oncegate/telemetry/fleet"
)

// A QueueStatus describes a configured queue across all replicas.
type QueueStatus struct {
	Name      string      `json:"name"`                // the queue's name
	Scope     string      `json:"scope"`               // the scope of the queue's events
	Paused    *fleet.Note `json:"paused,omitempty"`    // set if an operator has paused the queue
	Switching bool        `json:"switching,omitempty"` // the pause is so recent that a replica may not have applied it yet
	Switches  SwitchState `json:"-"`
	Lag       int64       `json:"lag"`                 // the number of messages waiting at the broker, or -1 if unknown
	Backlog   int64       `json:"backlog"`             // lag, including the messages that replicas have received but not finished; -1 if unknown
	Consumers []Consumer  `json:"consumers,omitempty"` // one entry per live replica that consumes the queue
}

// A Consumer describes how one replica is consuming a queue.
type Consumer struct {
	Host string `json:"host"` // the replica's host name
	fleet.Queue
}

// Queues returns the status of each queue, in configuration order. Errors come from the
// store.
func (svc *Service) Queues(ctx context.Context) ([]QueueStatus, error) {
	if len(svc.Settings().Queues) == 0 {
		return []QueueStatus{}, nil
	}
	status, err := svc.readableStatus(ctx)
	if err != nil {
		return nil, err
	}
	return svc.QueuesOn(ctx, status.Up())
}

// QueuesOn is like [Service.Queues], for a caller that has already listed the running replicas.
func (svc *Service) QueuesOn(ctx context.Context, replicas []fleet.Replica) ([]QueueStatus, error) {
	all := []QueueStatus{}
	for _, c := range svc.Settings().Queues {
		on, err := dispatch.Switches(ctx, svc.Shared(), c.Scope)
		if err != nil {
			return nil, err
		}
		q := QueueStatus{Name: c.Name, Scope: c.Scope, Paused: on[dispatch.Pause], Switching: switching(on), Switches: switchStateOf(on), Lag: -1}
		var inFlight int64
		for _, r := range replicas {
			for _, consumer := range r.Queues {
				if consumer.Name == c.Name {
					q.Consumers = append(q.Consumers, Consumer{r.Host, consumer})
					q.Lag = max(q.Lag, consumer.Lag)
					inFlight += consumer.InFlight
				}
			}
		}
		q.Backlog = q.Lag
		if q.Lag >= 0 && c.Kafka == nil { // Kafka's lag includes every uncommitted record
			q.Backlog += inFlight
		}
		all = append(all, q)
	}
	return all, nil
}
