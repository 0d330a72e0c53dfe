package consume

import (
	"context"
	"errors"
	"fmt"

	"oncegate/lock"
	"oncegate/lock/document"
)

// A lastUse records the scope in which a queue was last consumed.
type lastUse struct {
	Scope string `json:"scope"`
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
	before, now := d.Value.Scope, c.queue.Scope
	if before == now {
		return nil
	}
	if before != "" && c.queue.HasDefaultScope {
		isNew, err := c.isNew(ctx)
		if err != nil {
			return fmt.Errorf("checking whether scope %s is new: %w", now, err)
		}
		if isNew {
			return fmt.Errorf("the queue's default scope has changed, so done events could run again; "+
				"if this is a rename, set `scope: %s` on the queue; otherwise, set `scope: %s`", before, now)
		}
	}
	d.Value.Scope = now
	err := document.Write(ctx, c.shared.Store, d)
	if err != nil && !errors.Is(err, document.ErrConflict) { // a conflict means that another replica is starting too
		return fmt.Errorf("saving the queue's scope in the store: %w", err)
	}
	return nil
}

// isNew reports whether the broker's queue or group has never been consumed. It may have been if
// replicas read different shards under one name, or after a rollback.
func (c *consumer) isNew(ctx context.Context) (bool, error) {
	if c.driver.IsNewGroup != nil {
		return c.driver.IsNewGroup(ctx, &c.queue.Consumer)
	}
	claims, err := c.catalog.List(ctx, lock.Filter{Namespace: c.shared.Namespace, Scope: c.queue.Scope}, lock.Cursor{}, 1)
	return len(claims) == 0, err
}
