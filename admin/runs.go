package admin

import (
	"cmp"
	"net/http"
	"slices"

	"oncegate/config"
	"oncegate/lock"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/outcome"
	"oncegate/transport/agentproto"
)

// A claim counts attempts, including those that sent nothing, and misses the deliveries that were
// forwarded without it. The delivery log has both, but can lose entries. An event's runs are
// therefore counted from the log, and the claim shows whether the log has every attempt.

// A run is a log entry about a request that oncegate tried to send to the app.
type run struct {
	*deliverylog.Entry
	result outcome.Run
	// guessed is true if the entry does not record its result, which may have been unknown.
	guessed bool
}

// claimed reports whether the run was an attempt under the event's claim. An event that was already
// done can also reach the app in a batch, with the attempt number 0.
func (r run) claimed() bool { return r.Attempt > 0 && !outcome.Result(r.Result).ReachedUnclaimed() }

// runsOf returns the runs among an event's entries. routes are those of the event's scope.
func runsOf(entries []deliverylog.Entry, routes []*config.Route) (runs []run) {
	for i := range entries {
		r := run{Entry: &entries[i], result: entries[i].Run}
		if r.result == "" {
			r.result, r.guessed = inferRun(r.Entry, routes)
		}
		if r.result != "" && !r.LeftOut {
			runs = append(runs, r)
		}
	}
	return runs
}

// inferRun returns the Run of an entry that has none in its details, because they cannot be
// decrypted or an earlier release wrote them.
func inferRun(e *deliverylog.Entry, routes []*config.Route) (_ outcome.Run, guessed bool) {
	result := outcome.Result(e.Result)
	status := cmp.Or(e.AppStatus, e.Status)
	splitsBatches := slices.ContainsFunc(routes, func(r *config.Route) bool { return r.SplitBatches })
	unknownStatus := slices.ContainsFunc(routes, func(r *config.Route) bool { return r.UnknownStatuses.Has(status) })
	switch {
	case result == outcome.Unreached:
		return outcome.RunUnsent, false
	case !e.ReachedApp():
		return "", false
	case e.Attempt == 0 && splitsBatches && !result.ReachedUnclaimed():
		return "", false // the event was probably left out of its batch
	case e.Agent != nil:
		return agentRun(e.Agent), false
	case result == outcome.Unknown, unknownStatus:
		return outcome.RunUnknown, false
	case result == outcome.Fresh, result.ReachedUnclaimed() && status/100 == 2:
		return outcome.RunSucceeded, false
	case result.ReachedUnclaimed() && status < http.StatusOK: // the sender left before the response
		return outcome.RunUnknown, false
	}
	return outcome.RunNoEffect, true // the route's settings may have changed, and a 503 can be a gateway's
}

func agentRun(a *deliverylog.AgentReport) outcome.Run {
	switch {
	case a.Earlier:
		return outcome.RunNoEffect
	case a.Result == agentproto.Committed:
		return outcome.RunSucceeded
	case a.Result == agentproto.Partial:
		return outcome.RunUnknown
	}
	return outcome.RunNoEffect
}

// countRuns sets the fields about e's runs. complete is false if the log may have more entries
// about the event.
func (e *Event) countRuns(runs []run, complete bool) {
	logged, effects := 0, countEffects(runs)
	for _, r := range runs {
		if r.result.Reached() {
			logged += r.Count
		}
	}
	unlogged := unloggedRuns(e.claim, runs)
	accounted := complete && unlogged == 0 && accountsFor(e.claim, runs)
	unclaimed := slices.ContainsFunc(runs, func(r run) bool { return r.result.Reached() && !r.claimed() })
	// An entry without a Run is unreadable, or from a release that logged only some unclaimed runs.
	inferred := slices.ContainsFunc(runs, func(r run) bool { return r.Run == "" })
	guessed := slices.ContainsFunc(runs, func(r run) bool { return r.guessed })

	e.Runs = logged + unlogged
	e.RunsAtLeast = !accounted || unclaimed || inferred || e.Unprotected()
	e.MayHaveEffectTwice = effects > 1 || suggestsRepeat(e.claim) && (!accounted || guessed)
	if len(runs) > 0 {
		e.LastRun = runs[len(runs)-1].result
	}
	if e.Status == StatusAbsent {
		succeeded := slices.ContainsFunc(runs, func(r run) bool { return r.result == outcome.RunSucceeded })
		e.MayHaveEffect = effects > 0 && !succeeded
	}
}

// suggestsRepeat reports whether the claim has had both an attempt that may have taken effect and
// another attempt. The other attempt may have done nothing.
func suggestsRepeat(claim *lock.Record) bool {
	return claim.Flags.Has(lock.FlagMayHaveRun) && claim.Attempt > 1
}

// unloggedRuns returns 1 if the claim proves a run that is not among runs, and otherwise 0.
func unloggedRuns(claim *lock.Record, runs []run) int {
	provesLastAttempt := false
	switch claim.Cause {
	case lock.CauseResponded, lock.CauseCrashed, lock.CauseOversized, lock.CauseUpgraded, lock.CauseBroken, lock.CauseGateway,
		lock.CauseTimeout, lock.CauseShutdown:
		provesLastAttempt = !claim.Flags.Has(lock.FlagLate) // a late success is that of an earlier attempt
	case lock.CauseCommitted, lock.CausePartial, lock.CauseObserved:
	case lock.CauseUnclaimed:
		if claim.State != lock.StateDone {
			return 0
		}
	default:
		return 0
	}
	isProven := func(r run) bool {
		mayBeLast := r.Attempt == claim.Attempt || r.Unreadable
		return r.result.Reached() && (mayBeLast || !provesLastAttempt)
	}
	if slices.ContainsFunc(runs, isProven) {
		return 0
	}
	return 1
}

// accountsFor reports whether runs has each of the claim's attempts exactly once, and explains
// why the claim may have run before.
func accountsFor(claim *lock.Record, runs []run) bool {
	seen := map[int]bool{}
	doubted := false
	for _, r := range runs {
		doubted = doubted || r.guessed || r.result == outcome.RunUnknown
		if !r.claimed() {
			continue
		}
		if r.Count > 1 || r.Attempt > claim.Attempt || seen[r.Attempt] {
			return false // the claim has expired, or was restored from a backup
		}
		seen[r.Attempt] = true
	}
	// A restore, or a delivery during a store outage, sets the flag without an attempt.
	unexplained := claim.Flags.Has(lock.FlagMayHaveRun) && !doubted && claim.Operator.Count == 0
	return claim.Exists() && len(seen) == claim.Attempt && !unexplained
}

// countEffects returns how many runs succeeded or have an unknown outcome.
func countEffects(runs []run) (n int) {
	// An attempt that follows an unknown one is a possible second run, unless the event's marker
	// lets only one of them take effect.
	guardedBefore := 0
	for _, r := range runs {
		if r.claimed() && r.result.MayHaveEffect() && !r.SecondRun {
			guardedBefore = max(guardedBefore, r.Attempt)
		}
	}
	for _, r := range runs {
		guarded := r.result == outcome.RunUnknown && r.claimed() && r.Attempt < guardedBefore
		if r.result.MayHaveEffect() && !guarded {
			n += r.Count
		}
	}
	return n
}

// countDeliveries sets e.Deliveries. The claim counts the deliveries that changed it, among them
// operators' retries. The log counts all that it has not lost.
func (e *Event) countDeliveries(entries []deliverylog.Entry) {
	logged, retries := 0, 0
	for i := range entries {
		switch entry := &entries[i]; {
		case entry.Kind != deliverylog.KindDelivery:
		case entry.IsRetry():
			retries += entry.Count
		default:
			logged += entry.Count
		}
	}
	e.Deliveries = max(e.claim.Deliveries-retries, logged)
}
