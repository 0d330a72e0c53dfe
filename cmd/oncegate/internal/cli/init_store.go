package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"oncegate/cmd/oncegate/internal/stores"
	"oncegate/config"
	"oncegate/install/setup"
	"oncegate/lock"
	"oncegate/lock/store/continuity"
	"oncegate/lock/store/storecheck"
)

// checkStore returns an error if the plan's store is unsafe, would make oncegate forget events, or is
// not shared with the site's other servers.
func (p *program) checkStore(ctx context.Context, plan *setup.Plan, f *initFlags) error {
	c := plan.Config
	moves := f.movesStore(c)
	if moves && f.out != "" {
		return &usageError{errors.New("--out cannot move the events from SQLite; use --apply, or follow docs/guides/stores.md")}
	}
	joins := f.Store != "" || plan.IsFirst() && !c.Store.IsFile()
	if joins {
		if err := checkJoin(ctx, plan, f); err != nil {
			return fmt.Errorf("nothing was changed: %w", err)
		}
	}
	if password := plan.CheckPassword(); password != nil && !joins {
		// Otherwise oncegate would not become ready after its restart, nor after the rollback.
		if _, err := inspectStore(ctx, c); errors.Is(err, lock.ErrUnavailable) {
			return fmt.Errorf("nothing was changed: cannot use the store %s: %w\n%s", c.Store, err, password[0].NextStep)
		}
	}
	if !moves {
		if err := p.checkAbandoned(ctx, c); err != nil {
			return fmt.Errorf("nothing was changed. %w", err)
		}
	}
	// A run without --mode must not be refused, even if it finds a new webhook on an enforced site.
	changesProtection := plan.IsFirst() || f.Mode == config.ModeEnforce && plan.NewlyEnforced != nil
	if f.apply && changesProtection && !f.force && hasStranger(ctx, plan) {
		return fmt.Errorf("nothing was changed: another server's oncegate responds at %s and uses a different store, so an event could run once on each\n"+
			"First run init with the same --store, and without --mode, on each server that has oncegate. See docs/guides/several-servers.md\n"+
			"If this server replaces that one, add --force", c.PublicURL)
	}
	// This check comes late, because it creates the tables of a new store.
	if err := checkSafety(ctx, c, joins, f.apply); err != nil {
		return fmt.Errorf("nothing was changed: %w", err)
	}
	var err error
	if moves {
		err = p.checkKeyRules(ctx, onSQLite(c))
	}
	if err == nil && (f.apply || !joins) { // before --apply, a new store has no tables
		err = p.checkKeyRules(ctx, c)
	}
	if err != nil {
		return fmt.Errorf("nothing was changed: %w", err)
	}
	return nil
}

// checkJoin returns an error if this server cannot start to use the plan's store. It creates nothing.
func checkJoin(ctx context.Context, plan *setup.Plan, f *initFlags) error {
	c := plan.Config
	target, err := inspectStore(ctx, c)
	switch {
	case err != nil:
		return fmt.Errorf("cannot use the store %s: %w", c.Store, err)
	case target.closed && !target.resumes:
		return fmt.Errorf("a move into the store %s has not finished; first run the same command again on the server that began it", c.Store)
	case plan.ReplacesStore && !target.hasEvents && !f.force:
		return fmt.Errorf("the store %s has none of the site's events, so they could run again; check its URL, or add --force", c.Store)
	case f.movesStore(c):
		return checkMove(ctx, c, target)
	}
	return nil
}

// A storeState describes what a shared store contains for a site.
type storeState struct {
	hasEvents bool
	inUse     bool // by a running oncegate
	closed    bool // by an unfinished copy
	resumes   bool // that copy is of this server's SQLite store
}

// inspectStore returns the state of c's store. A store without tables is empty.
func inspectStore(ctx context.Context, c *config.Config) (state storeState, _ error) {
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	source, err := stores.OpenSource(onSQLite(c).Store.Path)
	if err == nil {
		defer source.Close()
	} else if !errors.Is(err, fs.ErrNotExist) {
		return state, err
	}
	err = stores.WithExisting(ctx, c, func(ctx context.Context, store stores.Backend) (err error) {
		state.hasEvents, err = continuity.HasEvents(ctx, store, c.Namespace)
		if errors.Is(err, lock.ErrUnusable) {
			return nil // checkSafety finds out whether the tables can be created
		}
		if err != nil {
			return err
		}
		if state.closed, state.resumes, err = continuity.UnfinishedCopy(ctx, store, source, c.Namespace); err != nil {
			return err
		}
		running, err := runningReplicas(ctx, c, store)
		state.inUse = len(running) > 0
		return err
	})
	return state, err
}

// checkSafety returns an error if oncegate would refuse to start on c's store. A site that only keeps
// its store gets no error for an outage. If the site joins the store and apply is true, checkSafety
// creates the tables.
func checkSafety(ctx context.Context, c *config.Config, joins, apply bool) error {
	if c.Store.IsFile() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	if joins {
		c = asEnforced(c)
	}
	check := func(ctx context.Context, store stores.Backend) error { return checkSettings(ctx, c, store) }
	if !joins || !apply {
		if weak, ok := errors.AsType[storecheck.WeakError](stores.WithExisting(ctx, c, check)); ok {
			return weak
		}
		return nil
	}
	store, err := stores.Open(c)
	if err != nil {
		return err
	}
	defer store.Close()
	return check(ctx, store)
}

// asEnforced returns a copy of c in which the observed routes are enforced. They then store requests,
// so a store can be too small for them.
func asEnforced(c *config.Config) *config.Config {
	enforced := *c
	enforced.Routes = slices.Clone(c.Routes)
	for i, route := range c.Routes {
		if route.Handling == config.HandleObserve {
			enforced.Routes[i] = new(*route)
			enforced.Routes[i].Handling = config.HandleDirect
		}
	}
	return &enforced
}
