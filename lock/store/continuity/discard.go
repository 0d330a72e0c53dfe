package continuity

import (
	"context"
	"strings"
	"time"

	"oncegate/internal/sleep"
	"oncegate/lock"
	"oncegate/lock/document"
)

// clearTarget deletes the records that would be in the way of a copy into a store without events of
// its own. Those are its key rules, and the copies from an earlier attempt if they are outdated: an
// event that is pending in such a copy may have run since.
func (c *copier) clearTarget(ctx context.Context) error {
	if !c.record.Value.Outdated {
		return c.to.discard(ctx, document.Shared, func(r *lock.Record) bool { return strings.HasPrefix(r.Text, scopePrefix) })
	}
	if err := c.to.discard(ctx, "", func(r *lock.Record) bool { return !c.staysBehind(r) }); err != nil {
		return err
	}
	return c.o.DiscardHistory(ctx)
}

// expiryWait is longer than any store takes to end the retention [document.ExpireNow].
const expiryWait = 10 * time.Millisecond

// discard deletes the selected records of a scope, or of all scopes if scope is "".
func (r records) discard(ctx context.Context, scope string, selects func(*lock.Record) bool) error {
	var wait time.Duration
	for page, err := range lock.Pages(ctx, r.store, lock.Filter{Namespace: r.namespace, Scope: scope}, lock.Cursor{}, copyPage) {
		if err != nil {
			return err
		}
		var batch []lock.Change
		for i := range page {
			if old := &page[i]; selects(old) {
				expiring := lock.Record{Key: old.Key, Version: lock.NewVersion(), Role: lock.RoleDocument, Text: old.Text, Retain: document.ExpireNow}
				batch = append(batch, lock.Change{Expect: old.Version, Next: expiring, Drains: true})
				wait = expiryWait
			}
		}
		if err := r.replaceExisting(ctx, batch); err != nil {
			return err
		}
	}
	sleep.For(ctx, wait)
	return ctx.Err()
}

// replaceExisting applies a batch, and ignores the changes whose records have expired meanwhile.
func (r records) replaceExisting(ctx context.Context, batch []lock.Change) error {
	if len(batch) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, r.timeout)
	defer cancel()
	results, err := r.store.Apply(ctx, batch)
	for i, result := range results {
		switch {
		case result.Err != nil:
			return result.Err
		case result.Current.Exists() && !result.Applied(batch[i]):
			return document.ErrConflict
		}
	}
	return err
}
