package continuity

import (
	"context"

	"oncegate/lock"
	"oncegate/lock/batcher"
)

// HoldRestored prepares a store that was restored from a backup, and returns the number of
// inbox events that it held. See [lock.Record.AfterRestore]. If it is interrupted, the next
// call or the next Guard finishes the work.
func HoldRestored(ctx context.Context, store Store, namespace string) (held int, err error) {
	r := records{store, namespace, slowCall}
	started := false
	err = retryConflicts(func() error {
		d, err := r.readCheckpoint(ctx)
		if err != nil || started && !d.value.Restored { // a replica has finished the work
			return err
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
// all replicas. It returns errConflict if the record has changed since d was read. This
// prevents a false alarm when d's counter only looks too low because another process has
// just increased it.
func (r records) flagRestored(ctx context.Context, d *document[checkpoint]) error {
	if d.value.Restored {
		return nil
	}
	d.value.Restored = true
	return write(ctx, r, d)
}

// holdRestored applies [lock.Record.AfterRestore] to all unfinished events, and returns how
// many it held. It then resets the checkpoint d, which tells all replicas that the restore
// has been handled.
func (r records) holdRestored(ctx context.Context, d *document[checkpoint]) (held int, err error) {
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
			n, err := r.holdEvents(ctx, keys, d.version)
			if err != nil {
				return held, err
			}
			held += n
			last := keys[len(keys)-1]
			after = lock.Cursor{Scope: last.Scope, Digest: last.Digest}
		}
	}
	d.value = checkpoint{Timeline: lock.NewToken()}
	return held, write(ctx, r, d)
}

// pageSize is the number of events that are read at a time after a restore. It is small
// because records include their requests.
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

// holdEvents applies [lock.Record.AfterRestore] to the events under keys. flagged is the
// version of the checkpoint record that marked the store as restored. If that record has
// changed, holdEvents returns errConflict: another process has finished handling the
// restore, so the keys may belong to new events that must not be held.
func (r records) holdEvents(ctx context.Context, keys []lock.Key, flagged lock.Version) (held int, err error) {
	ctx, cancel := context.WithTimeout(ctx, slowCall)
	defer cancel()
	events, err := r.store.Read(ctx, keys)
	if err != nil {
		return 0, err
	}
	current, err := r.readCheckpoint(ctx)
	if err != nil {
		return 0, err
	}
	if current.version != flagged {
		return 0, errConflict
	}
	var batch []lock.Change
	for i := range events {
		if next, changed := events[i].AfterRestore(); changed {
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
