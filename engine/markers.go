package engine

import (
	"context"
	"errors"
	"sync"
	"time"

	"oncegate/config"
	"oncegate/engine/problem"
	"oncegate/internal/sleep"
	"oncegate/lock"
	"oncegate/transport/agentproto"
)

const (
	// agentInterval is the time between checks of a working PHP agent. After a failure, the
	// pause starts at agentRetry and doubles up to maxAgentRetry.
	agentInterval = time.Minute
	agentRetry    = time.Second
	maxAgentRetry = 15 * time.Second
	// agentGrace is how long checks must keep failing before an agentStatusError or an
	// unreachable database is reported. A deploy or a restart causes such errors briefly.
	agentGrace = 5 * time.Minute
	// pruneInterval is the time between deletions of old markers. The PHP agent deletes up to
	// 10,000 at a time.
	pruneInterval = 5 * time.Minute
)

// MaintainMarkers creates the marker table and deletes old markers for each enforced route and
// queue that uses the PHP agent. It follows reloads, and returns when ctx ends.
//
// It also checks each route's PHP agent regularly, and calls report with a description of the
// problem, or with "" if the agent works. It does not call report if the app itself is down.
// The calls may be concurrent.
func (e *Engine) MaintainMarkers(ctx context.Context, catalog lock.Catalog, report func(route, failure string)) {
	e.forEachAgent(ctx, func(ctx context.Context, r *Route) {
		var wg sync.WaitGroup
		defer wg.Wait()
		if r.OneAtATime && r.Handling == config.HandleInbox {
			wg.Go(func() { e.unblock(ctx, r) })
		}
		if r.Agent.On() && r.Enforced() {
			e.maintainMarkers(ctx, r, catalog, report)
		}
	})
}

// forEachAgent runs work concurrently for each route and queue that can contact a PHP agent.
// After a reload, it cancels the calls and starts them again. It returns when ctx ends.
func (e *Engine) forEachAgent(ctx context.Context, work func(context.Context, *Route)) {
	for ctx.Err() == nil {
		t := e.Table()
		current, cancel := context.WithCancel(ctx)
		var wg sync.WaitGroup
		for _, r := range t.All {
			if r.agent != nil {
				wg.Go(func() { work(current, r) })
			}
		}
		select {
		case <-t.replaced:
		case <-ctx.Done():
		}
		cancel()
		wg.Wait()
	}
}

func (e *Engine) maintainMarkers(ctx context.Context, r *Route, catalog lock.Catalog, report func(route, failure string)) {
	var pruned, failingSince time.Time
	retry := agentRetry
	for {
		err := e.ensureTable(ctx, r)
		if ctx.Err() != nil {
			return
		}
		pause := agentInterval
		if err == nil {
			retry = agentRetry
			r.agent.noteTable()
			report(r.Name, "")
			if time.Since(pruned) >= pruneInterval {
				pruned = time.Now()
				e.pruneMarkers(ctx, r, catalog)
			}
		} else {
			if retry == agentRetry { // the first failure in a row
				failingSince = time.Now()
				e.log.Warn("cannot check the PHP agent; will try again", "route", r.Name, "error", err.Error())
			}
			if agentIsBroken(err, time.Since(failingSince)) {
				report(r.Name, err.Error())
			}
			pause = retry
			retry = min(2*retry, maxAgentRetry)
		}
		if !sleep.For(ctx, pause) {
			return
		}
	}
}

// agentIsBroken reports whether a check's error shows that the PHP agent cannot work. An app that is
// unreachable or in maintenance mode does not, because the route's health reports that separately.
// Neither does [ErrAgentDenied], because an allowlist may still admit the provider's deliveries.
func agentIsBroken(err error, failingFor time.Duration) bool {
	status, hasStatus := errors.AsType[agentStatusError](err)
	switch {
	case problem.FromGateway(int(status)), status == problem.StatusUnavailable:
		return false
	case hasStatus, errors.Is(err, agentproto.ErrDatabaseUnreachable):
		return failingFor >= agentGrace
	}
	_, ok := errors.AsType[agentproto.Error](err)
	return ok
}

// ensureTable checks a route's PHP agent, and creates the marker table if it is missing.
func (e *Engine) ensureTable(ctx context.Context, r *Route) error {
	if err := r.agent.do(ctx, agentproto.Check); !errors.Is(err, agentproto.ErrMissingTable) {
		return err
	}
	if err := r.agent.do(ctx, agentproto.Install); err != nil {
		return err
	}
	e.log.Info("created the table oncegate_markers in the app's database", "route", r.Name)
	return nil
}

// pruneMarkers deletes the markers of a route that no claim can need any more.
func (e *Engine) pruneMarkers(ctx context.Context, r *Route, catalog lock.Catalog) {
	listing, cancel := context.WithTimeout(ctx, agentTimeout)
	defer cancel()
	age, err := agentproto.PruneAge(listing, catalog, r.Namespace, r.Scope, r.Retention)
	if err == nil {
		t := r.agent.newTicket(agentproto.Prune)
		t.Retention = int64(age.Seconds())
		_, err = r.agent.send(ctx, t, *r.agent.host.Load())
	}
	if err != nil && ctx.Err() == nil {
		e.log.Warn("cannot delete old rows from oncegate_markers; will try again", "route", r.Name, "error", err.Error())
	}
}
