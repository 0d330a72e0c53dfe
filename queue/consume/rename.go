package consume

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"oncegate/lock"
	"oncegate/lock/document"
)

// A lastUse records how a queue was last consumed. Topic and Group are set only for Kafka.
type lastUse struct {
	Topic string `json:"topic,omitempty"`
	Group string `json:"group,omitempty"`
	Scope string `json:"scope"`
	// Scopes lists every scope that the queue has used. Replicas that read different shards under
	// one name use several at once.
	Scopes []string `json:"scopes,omitempty"`
}

// checkRename returns an error if the broker's queue, topic or group may have been renamed. The
// default scope contains those names, so the new one has none of the old claims, and done events
// would run again. That can be intended, so the operator decides by setting the scope.
func (c *consumer) checkRename(ctx context.Context) error {
	if c.shared.Store == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, BrokerTimeout)
	defer cancel()
	d := document.New[lastUse](c.shared.Namespace, document.Shared, "queue/"+c.queue.Name)
	if err := document.Read(ctx, c.shared.Store, d); err != nil {
		return fmt.Errorf("reading the queue's previous scope from the store: %w", err)
	}
	before, now := d.Value, lastUse{Scope: c.queue.Scope}
	if k := c.queue.Kafka; k != nil {
		now.Topic = k.Topic
		now.Group = k.Group
	}
	if d.Exists() && before.Scope != now.Scope && c.queue.HasDefaultScope {
		isNew, err := c.isNew(ctx, before, now)
		if err != nil {
			return fmt.Errorf("checking whether scope %s is new: %w", now.Scope, err)
		}
		if isNew {
			return fmt.Errorf("the queue's default scope has changed, so done events could run again; "+
				"if this is a rename, set `scope: %s` on the queue; otherwise, set `scope: %s`", before.Scope, now.Scope)
		}
	}
	for {
		now.Scopes = d.Value.Scopes
		if !slices.Contains(now.Scopes, now.Scope) {
			now.Scopes = append(slices.Clip(now.Scopes), now.Scope)
		}
		if reflect.DeepEqual(d.Value, now) {
			return nil
		}
		d.Value = now
		// After a conflict with another replica that is starting, d has that replica's value.
		if err := document.Write(ctx, c.shared.Store, d); err != nil && !errors.Is(err, document.ErrConflict) {
			return fmt.Errorf("saving the queue's scope in the store: %w", err)
		}
	}
}

// isNew reports whether the queue would start afresh in its scope. It does not if replicas read
// different shards under one name, or after a rollback.
func (c *consumer) isNew(ctx context.Context, before, now lastUse) (bool, error) {
	// After a change of topic, offsets prove nothing, because a mirror copies them.
	if before.Topic == now.Topic && before.Group != now.Group {
		return c.driver.IsNewGroup(ctx, &c.queue.Consumer)
	}
	if slices.Contains(before.Scopes, now.Scope) {
		return false, nil
	}
	claims, err := c.catalog.List(ctx, lock.Filter{Namespace: c.shared.Namespace, Scope: now.Scope}, lock.Cursor{}, 1)
	return len(claims) == 0, err
}
