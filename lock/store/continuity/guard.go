// Package continuity notices when a store no longer describes the events that have run:
// because it was restored from a backup, or because event keys are now built differently.
// It needs two kinds of ordinary records, and nothing from the drivers.
//
// # The checkpoint
//
// Each namespace has a checkpoint, which consists of a random timeline ID and a counter.
// Replicas increase the counter while they work, and keep a copy in a local file. A lower
// counter on the same timeline proves that the store has lost a committed write. The inbox
// is then held, and a new timeline begins, so that other replicas do not hold it again.
// The checkpoint also keeps the period of the loss, which [RecentLoss] returns.
//
// The checkpoint never expires. If a replica has seen it and then finds none, the store was
// emptied, and the replica records that loss in a new checkpoint.
//
// A different timeline proves nothing. Neither do clocks, idle periods or a missing file,
// so none of these ever holds an event.
//
// # Scope records
//
// Each scope has a record with the fingerprint of its key rule. A replica with another rule
// claims no new events in that scope until an operator calls [AcceptKeyRule].
//
// # Moving to another store
//
// [Copy] moves a namespace to another store. It flags the target's checkpoint while it works, and
// no replica writes to a flagged store. [Merge] adds one server's events to a store that is in use.
package continuity

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"oncegate/lock"
)

// A Store is a lock.Store that can also list records.
type Store interface {
	lock.Store
	lock.Catalog
}

// Options configures a Guard. All fields are required.
type Options struct {
	Namespace string
	// Dir is the folder for this host's copy of the counter that detects a restored store.
	// Processes may share it.
	Dir string
	// Timeout limits each read or write of the Guard's own records.
	Timeout time.Duration
	Log     *slog.Logger
	// Restored is called after the Guard has detected a restore and held the inbox.
	Restored func()
}

// A Guard wraps a Store to keep events from running again after a key rule change or a
// restore. It rejects new claims in a scope whose key rule has changed without confirmation.
// It also hides due inbox events from workers if the store was restored from a backup. It is
// safe for concurrent use.
type Guard struct {
	Store
	o       Options
	records records
	synced  atomic.Bool // a sync has read or created the checkpoint
	written atomic.Bool // an event was written since the checkpoint last advanced
	copying atomic.Bool // the last sync found an unfinished Copy
	missing atomic.Bool // RecordMissing was called, and the checkpoint does not show it yet
	wake    chan struct{}
	stop    context.CancelFunc
	wg      sync.WaitGroup

	syncing chan struct{} // a lock that respects contexts; guards local
	local   localCopy

	mu       sync.Mutex // guards the fields below
	scopes   Scopes
	verdicts map[string]verdict // by scope; missing until the scope has been checked
	last     checkpoint         // as of the last sync
}

// A verdict is the result of comparing a scope's configured key rule with the one recorded
// in the store.
type verdict struct {
	scope Scope
	err   error // nil, or wraps ErrKeyRuleChanged
}

// interval is how often a busy replica increases the counter that detects a restored store
// (see [checkpoint]).
const interval = time.Second

// NewGuard returns a Guard without contacting the store. Call Stop before closing the store.
func NewGuard(store Store, scopes Scopes, o Options) *Guard {
	ctx, stop := context.WithCancel(context.Background())
	g := &Guard{
		Store: store, o: o, records: records{store, o.Namespace, o.Timeout}, stop: stop,
		wake: make(chan struct{}, 1), syncing: make(chan struct{}, 1),
		local: localCopy{dir: o.Dir, log: o.Log}, scopes: scopes, verdicts: map[string]verdict{},
	}
	g.wg.Go(func() { g.run(ctx) })
	return g
}

// Stop ends the background work. Unless ctx ends first, it checks the store once more, because
// the next process cannot tell an emptied store from a new one. If events were written recently,
// it also increases the counter that detects a restored store.
func (g *Guard) Stop(ctx context.Context) {
	g.stop()
	g.wg.Wait()
	written := g.written.Swap(false)
	if !written && !g.synced.Load() {
		return
	}
	if err := g.sync(ctx, written); err != nil {
		g.o.Log.Debug("could not update the store's checkpoint", "error", err)
	}
}

// SetScopes replaces the scopes after a configuration reload. Only scopes whose settings
// changed are checked against the store again. This replica can therefore keep using its old
// key rule while other replicas switch to a new one.
func (g *Guard) SetScopes(scopes Scopes) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.scopes = scopes
}

// Verify checks now for a restored store and for changed key rules, and logs what it finds. It
// returns only store errors, after which the Guard keeps checking in the background.
func (g *Guard) Verify(ctx context.Context) error { return g.sync(ctx, false) }

// Refused returns the scopes in which the Guard rejects new claims, because no operator has
// confirmed their changed key rule. It does not contact the store.
func (g *Guard) Refused() Scopes {
	g.mu.Lock()
	defer g.mu.Unlock()
	refused := Scopes{}
	for name, s := range g.scopes {
		if v := g.verdicts[name]; v.scope == s && v.err != nil {
			refused[name] = s
		}
	}
	return refused
}

// Copying reports whether the Guard rejects all writes, because a [Copy] into the store has not
// finished. It does not contact the store.
func (g *Guard) Copying() bool { return g.copying.Load() }

// CheckReload returns an error that wraps [ErrKeyRuleChanged] if the new configuration, next, would
// enforce a changed key rule that no operator has confirmed with [AcceptKeyRule]. If the store is
// unreachable, it returns the store's error only if a rule differs from this replica's current one.
func (g *Guard) CheckReload(ctx context.Context, next Scopes) error {
	changed, rekeyed := Scopes{}, false
	g.mu.Lock()
	for name, s := range next {
		if old, known := g.scopes[name]; s.Mode == Enforced && s != old {
			changed[name] = s
			if known && s.KeyRule != old.KeyRule {
				rekeyed = true
			}
		}
	}
	g.mu.Unlock()
	stored, err := g.records.readScopes(ctx, changed.names()...)
	if err != nil && rekeyed {
		return fmt.Errorf("could not check whether the changed key rule is confirmed: %w", err)
	}
	var errs []error
	for i, name := range changed.names()[:len(stored)] {
		errs = append(errs, stored[i].Value.check(name, changed[name]))
	}
	return errors.Join(errs...)
}

// Apply implements lock.Store. If a scope's key rule has changed without confirmation, Apply
// rejects the writes that claim or store a new delivery in that scope, with [ErrKeyRuleChanged].
// Running attempts still settle, and the inbox delivers its events under their old keys.
func (g *Guard) Apply(ctx context.Context, batch []lock.Change) ([]lock.Result, error) {
	if g.Copying() {
		return nil, ErrCopying
	}
	rejected, checked := g.screen(batch)
	for !checked {
		if err := g.sync(ctx, false); err != nil {
			return nil, err
		}
		rejected, checked = g.screen(batch)
	}
	if slices.ContainsFunc(batch, func(c lock.Change) bool { return c.Next.Role == lock.RoleEvent }) {
		defer g.written.Store(true)
	}
	if rejected == nil {
		return g.Store.Apply(ctx, batch)
	}
	return g.applyRest(ctx, batch, rejected)
}

// screen finds the changes that must be rejected because their scope's key rule has changed.
// If there are any, it returns one result per change, with Err set for those. checked is
// false if a scope's rule has not been compared with the store yet.
func (g *Guard) screen(batch []lock.Change) (rejected []lock.Result, checked bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for i := range batch {
		c := &batch[i]
		scope, guarded := g.scopes[c.Next.Scope]
		if !guarded || !c.Seen || c.Drains {
			continue
		}
		switch v := g.verdicts[c.Next.Scope]; {
		case v.scope != scope:
			return nil, false
		case v.err != nil:
			if rejected == nil {
				rejected = make([]lock.Result, len(batch))
			}
			rejected[i].Err = fmt.Errorf("%w: %w", lock.ErrWithheld, v.err)
		}
	}
	return rejected, true
}

// applyRest applies the changes whose result has no error yet, and completes results.
func (g *Guard) applyRest(ctx context.Context, batch []lock.Change, results []lock.Result) ([]lock.Result, error) {
	var rest []lock.Change
	var at []int
	for i := range batch {
		if results[i].Err == nil {
			rest, at = append(rest, batch[i]), append(at, i)
		}
	}
	if len(rest) == 0 {
		return results, nil
	}
	applied, err := g.Store.Apply(ctx, rest)
	if err != nil {
		return nil, err
	}
	for i := range applied {
		results[at[i]] = applied[i]
	}
	return results, nil
}

// Due implements lock.Catalog. It returns no events if the store may have been restored from
// a backup, because they may already have run. It checks for a restore after listing the
// events, so it cannot miss one that happens during the call.
func (g *Guard) Due(ctx context.Context, namespace, scope string, limit int) ([]lock.Record, error) {
	due, err := g.Store.Due(ctx, namespace, scope, limit)
	if err != nil || len(due) == 0 {
		return due, err
	}
	g.mu.Lock()
	last := g.last
	g.mu.Unlock()
	// This read has its own timeout, because ctx allows for only one round trip.
	current, err := g.records.readCheckpoint(context.WithoutCancel(ctx))
	if err != nil {
		return nil, err
	}
	g.written.Store(true)
	select {
	case g.wake <- struct{}{}:
	default:
	}
	if !current.Value.continues(last) {
		return nil, nil // the background work finds out why
	}
	return due, nil
}
