package admin

import (
	"context"

	"oncegate/queue/inbox"
	"oncegate/telemetry/fleet"
)

// A QueueStatus is a configured queue, over all replicas.
type QueueStatus struct {
	Name      string      `json:"name"`                // its name
	Scope     string      `json:"scope"`               // what its claims and its parked messages are kept under
	Paused    *fleet.Note `json:"paused,omitempty"`    // an operator has paused it
	Lag       int64       `json:"lag"`                 // messages that wait at the broker; -1: not known
	Consumers []Consumer  `json:"consumers,omitempty"` // one for each replica that is up and consumes it
}

// A Consumer is one replica's, of one queue.
type Consumer struct {
	Host string `json:"host"` // the replica's
	fleet.Queue
}

// Queues returns them in the configuration's order. Its error is the store's.
func (svc *Service) Queues(ctx context.Context) ([]QueueStatus, error) {
	all, configured := []QueueStatus{}, svc.Settings().Queues
	if len(configured) == 0 {
		return all, nil
	}
	replicas := svc.Status(ctx).Up()
	for _, c := range configured {
		on, err := inbox.Switches(ctx, svc.Shared(), c.Scope)
		if err != nil {
			return nil, err
		}
		q := QueueStatus{Name: c.Name, Scope: c.Scope, Paused: on[inbox.Pause], Lag: -1}
		for _, r := range replicas {
			for _, consumer := range r.Queues {
				if consumer.Name == c.Name {
					q.Consumers, q.Lag = append(q.Consumers, Consumer{r.Host, consumer}), max(q.Lag, consumer.Lag)
				}
			}
		}
		all = append(all, q)
	}
	return all, nil
}
