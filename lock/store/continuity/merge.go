package continuity

import (
	"context"
	"errors"

	"oncegate/lock"
)

// ErrInbox means that a store cannot be merged, because its inbox has events. If the merge were
// interrupted, both stores would deliver them.
var ErrInbox = errors.New("the inbox is not empty")

// Merge adds the events of one server's store to a store that other servers may be using. No oncegate
// may be using the source. Unlike [Copy], Merge leaves the target open: a duplicate that arrives
// before its event is merged runs again, as it did while the stores were separate.
//
// o.Conflict receives each event that both stores have. Merge does not finish unless all of them are
// [Mergeable]. It can be called again after any error, even if the source was used in between.
//
// Errors include [ErrCopied], [ErrConflicts] and [ErrInbox].
func Merge(ctx context.Context, from, to Store, o CopyOptions) error {
	c := newCopier(from, to, o)
	c.merging = true
	fresh, err := c.readSource(ctx)
	if err != nil {
		return err
	}
	if err := CheckMerge(ctx, from, o.Namespace); err != nil {
		return err
	}
	c.record.Value = fresh
	return c.run(ctx)
}

// CheckMerge returns [ErrInbox] if a store cannot be the source of a [Merge] now.
func CheckMerge(ctx context.Context, from Store, namespace string) error {
	backlogs, err := from.Backlogs(ctx, namespace)
	if err == nil && len(backlogs) > 0 {
		return ErrInbox
	}
	return err
}

// Mergeable reports whether [Merge] can choose between two records of one event without losing the
// event or running it again. Otherwise an operator must resolve the event in one of the stores.
func Mergeable(source, target *lock.Record) bool {
	switch {
	case source.Role != lock.RoleEvent, target.Role != lock.RoleEvent:
		return true // both events keep their claims, and the secondary key leads to one of them
	case target.Newer():
		return false
	case source.State == lock.StateDone:
		return target.State != lock.StateRunning
	case target.State == lock.StateDone, source.State == lock.StateTombstone:
		return true
	}
	hadNoEffect := source.State == lock.StateReleased && source.Flags&lock.FlagMayHaveRun == 0
	return hadNoEffect
}

// merge marks an event as done in the target if it succeeded on the source's server. Otherwise the
// target keeps its record, as it does if an operator has made it forget the event.
func (c *copier) merge(ctx context.Context, source, target *lock.Record) error {
	isSettled := target.Role != lock.RoleEvent || target.State == lock.StateDone || IsForgotten(target)
	if source.State != lock.StateDone || isSettled {
		return nil
	}
	return c.to.apply(ctx, []lock.Change{{Expect: target.Version, Next: *source}})
}

// IsForgotten reports whether an operator has forgotten the event. The inbox also writes tombstones,
// as placeholders for events that it failed to store.
func IsForgotten(r *lock.Record) bool {
	return r.State == lock.StateTombstone && r.Cause != lock.CauseUndone
}
