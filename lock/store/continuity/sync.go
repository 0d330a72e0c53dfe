package continuity

import (
	"context"
	"errors"
	"fmt"
	"time"

	"oncegate/lock"
	"oncegate/lock/document"
)

// run calls catchUp about once per interval, and sooner when the inbox starts to deliver.
func (g *Guard) run(ctx context.Context) {
	wake := g.wake
	for {
		select {
		case <-wake:
			wake = nil // at most one early call per interval
		case <-time.After(interval):
			wake = g.wake
		case <-ctx.Done():
			return
		}
		g.catchUp(ctx)
	}
}

// catchUp calls sync if events were written since the last call, or if a scope's key rule
// has not passed its check, or during a copy. Otherwise it does not contact the store.
func (g *Guard) catchUp(ctx context.Context) {
	written := g.written.Swap(false)
	if !written && !g.Copying() && len(g.unconfirmed()) == 0 {
		return
	}
	if err := g.sync(ctx, written); err != nil {
		g.written.Store(true) // try again
		g.o.Log.Debug("could not update the store's checkpoint", "error", err)
	}
}

// unconfirmed returns the scopes whose key rule has not been compared with the store yet, or
// was rejected.
func (g *Guard) unconfirmed() Scopes {
	g.mu.Lock()
	defer g.mu.Unlock()
	found := Scopes{}
	for name, s := range g.scopes {
		if v := g.verdicts[name]; v.scope != s || v.err != nil {
			found[name] = s
		}
	}
	return found
}

// sync checks whether the store was restored from a backup, and then whether any key rule
// has changed. If advance is true, it also increases the counter that detects restores (see
// [checkpoint]).
func (g *Guard) sync(ctx context.Context, advance bool) error {
	select {
	case g.syncing <- struct{}{}:
		defer func() { <-g.syncing }()
	case <-ctx.Done():
		return fmt.Errorf("%w: still checking for a restore or a changed key rule: %w", lock.ErrUnavailable, ctx.Err())
	}
	return retryConflicts(func() error {
		current, err := g.syncCheckpoint(ctx, advance)
		if err != nil {
			return err
		}
		g.synced.Store(true)
		g.copying.Store(false)
		g.setLast(current)
		return g.syncScopes(ctx)
	})
}

// syncCheckpoint returns the store's [checkpoint], and creates it if it is missing. If the
// checkpoint shows that the store was restored, syncCheckpoint first holds the inbox events.
// Otherwise it increases the counter if advance is true or there is a loss to record.
func (g *Guard) syncCheckpoint(ctx context.Context, advance bool) (checkpoint, error) {
	asked := time.Now()
	d, err := g.records.readCheckpoint(ctx)
	switch c := &d.Value; {
	case err != nil:
		return checkpoint{}, err
	case c.Copying != "":
		g.setLast(checkpoint{})
		if !g.copying.Swap(true) {
			g.o.Log.Error("no events are claimed", "error", ErrCopying)
		}
		return checkpoint{}, ErrCopying
	case d.Version == lock.None:
		if g.synced.Load() {
			g.RecordMissing()
		}
		c.Timeline = lock.NewToken()
	case c.Restored || c.Counter < g.local.load(c.Timeline):
		g.setLast(checkpoint{}) // new events must wait, or they would be held too
		if !c.Restored {
			c.Loss = c.Loss.followedBy(g.lossStart(c.Timeline, asked.Add(-d.Age)))
		}
		held, err := g.records.holdRestored(ctx, d)
		if err == nil {
			g.o.Log.Error("store went back in time, as after a restore; inbox events are held and recent events are forgotten; see docs/guides/stores.md", "held", held)
			g.missing.Store(false)
			g.o.Restored()
		}
		return d.Value, err
	case advance, g.missing.Load():
		c.Counter++
	default:
		return d.Value, nil
	}
	missing := g.missing.Load()
	if missing && !d.Value.Loss.within(aftermath) {
		d.Value.Loss = d.Value.Loss.followedBy(time.Time{})
	}
	// Save the counter locally only after the store has confirmed our write. A value that we
	// merely read may not be replicated yet, and losing it in a failover would look like a
	// restore.
	if err := write(ctx, g.records, d); err != nil {
		return checkpoint{}, err
	}
	g.local.save(d.Value)
	if missing {
		g.missing.Store(false)
	}
	return d.Value, nil
}

// lossStart returns Loss.From, given when the store's checkpoint was written. If that was after this
// host's lost write, another replica has overwritten the surviving checkpoint.
func (g *Guard) lossStart(timeline lock.Token, written time.Time) time.Time {
	if written.After(g.local.savedAt(timeline)) {
		return time.Time{}
	}
	return written
}

// setLast sets g.last. A different Timeline means that the store was restored or replaced,
// so all key rules must then be checked again.
func (g *Guard) setLast(c checkpoint) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if c.Timeline != g.last.Timeline {
		clear(g.verdicts)
	}
	g.last = c
}

// syncScopes compares the key rules that have not passed their check yet with those in the
// store. It records the rule of each scope that passes.
func (g *Guard) syncScopes(ctx context.Context) error {
	scopes := g.unconfirmed()
	names := scopes.names()
	stored, err := g.records.readScopes(ctx, names...)
	if err != nil {
		return err
	}
	var changed []*document.Document[scopeRecord]
	for i, d := range stored {
		if s := scopes[names[i]]; d.Value.check(names[i], s) == nil && d.Value.update(s) {
			changed = append(changed, d)
		}
	}
	if err := write(ctx, g.records, changed...); err != nil {
		return err
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for i, name := range names {
		v := verdict{scopes[name], stored[i].Value.check(name, scopes[name])}
		if v.err != nil && g.verdicts[name].scope != v.scope {
			g.o.Log.Error("key rule is not confirmed; no new events are recorded in this scope", "scope", name, "error", v.err)
		}
		g.verdicts[name] = v
	}
	return nil
}

// maxConflicts limits how often an update is retried after losing a race.
const maxConflicts = 16

// retryConflicts calls try until it returns something other than document.ErrConflict.
func retryConflicts(try func() error) (err error) {
	for range maxConflicts {
		if err = try(); !errors.Is(err, document.ErrConflict) {
			break
		}
	}
	return err
}
