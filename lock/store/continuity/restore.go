package continuity

import (
	"context"

	"oncegate/lock"
	"oncegate/lock/document"
	"oncegate/lock/store/batcher"
)

// HoldRestored prepares a store that was restored from a backup, and returns the number of
// inbox events that it held. See afterRestore. If it is interrupted, the next
// call or the next Guard finishes the work.
func HoldRestored(ctx context.Context, store Store, namespace string) (held int, err error) {
	r := records{store, namespace, slowCall}
	started := false
	err = retryConflicts(func() error {
		d, err := r.readCheckpoint(ctx)
		if err != nil {
			return err
		}
		if started && !d.Value.Restored { // a replica has finished the work
			return nil
		}
		if err := r.flagRestored(ctx, d); err != nil {
			return err
		}
		started = true
		n, err := r.holdRestored(ctx, d)
		held += n
		return err
	})
	return held, err
}

// flagRestored records in the store that it was restored, which stops inbox deliveries on
// all replicas. It returns document.ErrConflict if the record has changed since d was read. This
// prevents a false alarm when d's counter only looks too low because another process has
// just increased it.
func (r records) flagRestored(ctx context.Context, d *document.Document[checkpoint]) error {
	if d.Value.Restored {
		return nil
	}
	d.Value.Restored = true
	return write(ctx, r, d)
}

// holdRestored applies afterRestore to all unfinished events, and returns how
// many it held. It then resets the checkpoint d, which tells all replicas that the restore
// has been handled.
func (r records) holdRestored(ctx context.Context, d *document.Document[checkpoint]) (held int, err error) {
	// Mark the store as restored first. If we crash while holding the events, the next
	// process sees the mark and starts over.
	if err := r.flagRestored(ctx, d); err != nil {
		return 0, err
	}
	// Other replicas may change an event's state during this scan. The states are ordered so
	// that such an event normally moves to a state that has yet to be scanned.
	for _, state := range []lock.State{lock.StateRunning, lock.StateUnknown, lock.StateAccepted, lock.StateDead, lock.StateReleased} {
		for after := (lock.Cursor{}); ; {
			keys, err := r.page(ctx, state, after)
			if err != nil {
				return held, err
			}
			if len(keys) == 0 {
				break
			}
			n, err := r.holdEvents(ctx, keys, d.Version)
			if err != nil {
				return held, err
			}
			held += n
			last := keys[len(keys)-1]
			after = lock.Cursor{Scope: last.Scope, Digest: last.Digest}
		}
	}
	d.Value = checkpoint{Timeline: lock.NewToken(), Copying: d.Value.Copying, Loss: d.Value.Loss}
	return held, write(ctx, r, d)
}

// pageSize is the number of events that are listed at a time after a restore.
const pageSize = 64

// page returns the keys of the next records in a state.
func (r records) page(ctx context.Context, state lock.State, after lock.Cursor) (keys []lock.Key, err error) {
	ctx, cancel := context.WithTimeout(ctx, slowCall)
	defer cancel()
	listed, err := r.store.List(ctx, lock.Filter{Namespace: r.namespace, State: state}, after, pageSize)
	for i := range listed {
		keys = append(keys, listed[i].Key)
	}
	return keys, err
}

// holdEvents applies afterRestore to the events under keys. flagged is the
// version of the checkpoint record that marked the store as restored. If that record has
// changed, holdEvents returns document.ErrConflict: another process has finished handling the
// restore, so the keys may belong to new events that must not be held.
func (r records) holdEvents(ctx context.Context, keys []lock.Key, flagged lock.Version) (held int, err error) {
	ctx, cancel := context.WithTimeout(ctx, slowCall)
	defer cancel()
	for events, err := range lock.ReadParts(ctx, r.store, keys) {
		if err != nil {
			return 0, err
		}
		n, err := r.holdPart(ctx, events, flagged)
		if err != nil {
			return 0, err
		}
		held += n
	}
	return held, nil
}

// holdPart does the work of holdEvents for events that have been read.
func (r records) holdPart(ctx context.Context, events []lock.Record, flagged lock.Version) (held int, _ error) {
	current, err := r.readCheckpoint(ctx)
	if err != nil {
		return 0, err
	}
	if current.Version != flagged {
		return 0, document.ErrConflict
	}
	var batch []lock.Change
	for i := range events {
		if next, changed := afterRestore(&events[i]); changed {
			batch = append(batch, lock.Change{Expect: events[i].Version, Next: next, Drains: true})
			if next.State == lock.StateUnknown {
				held++
			}
		}
	}
	for len(batch) > 0 {
		n := batcher.Fitting(batch)
		if err := r.apply(ctx, batch[:n]); err != nil {
			return 0, err
		}
		batch = batch[n:]
	}
	return held, nil
}

// afterRestore returns the record that replaces r in a store that was restored from a
// backup, or false if r needs no change. An unfinished event may have run since the backup.
//
// An inbox event would be sent automatically, so it becomes unknown and is held under every
// policy until an operator decides. A failed or dead event runs only if its sender or an
// operator asks for that, so it only gets FlagMayHaveRun.
func afterRestore(r *lock.Record) (next lock.Record, changed bool) {
	next = *r
	next.Version = lock.NewVersion()
	next.Flags |= lock.FlagMayHaveRun
	switch {
	case r.State == lock.StateReleased, r.State == lock.StateDead:
		return next, next.Flags != r.Flags
	case !r.Acknowledged(), r.State == lock.StateUnknown && r.Cause == lock.CauseRestored:
		return next, false
	}
	next.Transition(lock.StateUnknown, lock.CauseRestored)
	next.Flags |= lock.FlagHold
	next.Token = lock.NewToken()
	next.Attempt++
	next.NoResponses++
	next.Lease = 0
	next.MayRunFor = max(0, r.MayRunFor)
	next.Schedule.Due = lock.Never
	next.Schedule.Blocked = false
	// A missing marker proves nothing after a restore, because an attempt made since the backup
	// may have run without the agent.
	next.IgnoreMarker()
	next.Normalize()
	return next, true
}
