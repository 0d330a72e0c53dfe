package consume

import (
	"context"
	"errors"
	"fmt"

	"oncegate/lock/document"
)

// A membership records the Kafka group with which a queue was last consumed.
type membership struct {
	Topic string `json:"topic"`
	Group string `json:"group"`
	Scope string `json:"scope"`
}

// checkGroup returns an error if the queue's Kafka group may have been renamed. A new group reads
// the topic from its start, and its default scope has none of the old claims, so every event would
// run again. That can be intended, so the operator decides by setting the scope.
func (c *consumer) checkGroup(ctx context.Context) error {
	if c.driver.IsNewGroup == nil || c.shared.Store == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, BrokerTimeout)
	defer cancel()
	d := document.New[membership](c.shared.Namespace, document.Shared, "queue/"+c.queue.Name)
	if err := document.Read(ctx, c.shared.Store, d); err != nil {
		return fmt.Errorf("reading the queue's previous group from the store: %w", err)
	}
	before, now := d.Value, membership{c.queue.Kafka.Topic, c.queue.Kafka.Group, c.queue.Scope}
	if before == now {
		return nil
	}
	regrouped := before.Topic == now.Topic && before.Group != now.Group
	if regrouped && before.Scope != now.Scope && c.queue.HasDefaultScope {
		isNew, err := c.driver.IsNewGroup(ctx, &c.queue.Consumer)
		if err != nil {
			return err
		}
		if isNew {
			return fmt.Errorf("the group changed from %s to %s, which has no offsets, so done events would run again; "+
				"if this is a rename, set `scope: %s` on the queue; to run them again, set `scope: %s`", before.Group, now.Group, before.Scope, now.Scope)
		}
	}
	d.Value = now
	err := document.Write(ctx, c.shared.Store, d)
	if err != nil && !errors.Is(err, document.ErrConflict) { // a conflict means that another replica is starting too
		return fmt.Errorf("saving the queue's group in the store: %w", err)
	}
	return nil
}
