package admin

import (
	"cmp"
	"context"
	"net/http"
	"slices"

	"oncegate/config"
	"oncegate/lock"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/fleet"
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

// unclaimedEffect reports whether the run had no claim, and may have taken effect.
func (r run) unclaimedEffect() bool { return !r.claimed() && r.result.MayHaveEffect() }

// runsOf returns the runs among an event's entries. routes are those of the event's scope.
func runsOf(entries []deliverylog.Entry, routes []*config.Route) (runs []run) {
	entries = oncePerAttempt(entries)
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

// oncePerAttempt returns entries with only one report for each attempt of a worker. An attempt has
// several if the worker continues after a disconnect or its app limit, or settles on two replicas.
// The last report replaces the earlier ones, but nothing replaces a success.
func oncePerAttempt(entries []deliverylog.Entry) []deliverylog.Entry {
	if !slices.ContainsFunc(entries, func(e deliverylog.Entry) bool { return e.Token != lock.Token{} }) {
		return entries
	}
	type attempt struct {
		owner  lock.Owner
		number int
	}
	entries = slices.Clone(entries)
	latest := map[attempt]*deliverylog.Entry{}
	for i := range entries {
		e := &entries[i]
		if e.Token == (lock.Token{}) {
			continue
		}
		a := attempt{e.Token.Owner(), e.Attempt}
		// A worker that begins again after a disconnect gets a new token for the same attempt.
		if earlier := latest[a]; earlier != nil && (earlier.Token == e.Token || earlier.Error == string(outcome.ErrorBroken)) {
			e.Count, earlier.Count = 0, 0
			if earlier.Run == outcome.RunSucceeded {
				e = earlier
			}
		}
		e.Count, latest[a] = 1, e
	}
	return slices.DeleteFunc(entries, func(e deliverylog.Entry) bool { return e.Count == 0 })
}

// inferRun returns the Run of an entry that has none in its details, because they cannot be
// decrypted or an earlier release wrote them.
func inferRun(e *deliverylog.Entry, routes []*config.Route) (_ outcome.Run, guessed bool) {
	result := outcome.Result(e.Result)
	status := cmp.Or(e.AppStatus, e.Status)
	splitsBatches := slices.ContainsFunc(routes, func(r *config.Route) bool { return r.Batch == config.BatchSplit })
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

// isComplete reports whether entries are all that the log has recorded about an event.
func isComplete(entries []deliverylog.Entry) bool {
	forgets := func(e deliverylog.Entry) bool {
		return e.Kind == deliverylog.KindDecision && e.Result == string(ActionForget)
	}
	return len(entries) < MaxTimeline && !slices.ContainsFunc(entries, forgets)
}

// countRuns sets the fields about e's runs. complete is the result of [isComplete].
func (e *Event) countRuns(runs []run, complete bool) {
	reached, effects := 0, countEffects(runs)
	for _, r := range runs {
		if r.result.Reached() {
			reached += r.Count
		}
	}
	unlogged := cmp.Or(runBeforeDuplicate(runs), runOfClaim(e.claim, runs))
	if unlogged != "" {
		reached++
	}
	// Without the entry, only the claim can tell whether a marker has guarded an earlier attempt.
	if unlogged.MayHaveEffect() && slices.ContainsFunc(runs, run.unclaimedEffect) {
		effects++
	}
	accounted := complete && unlogged == "" && accountsFor(e.claim, runs)
	unclaimed := slices.ContainsFunc(runs, func(r run) bool { return r.result.Reached() && !r.claimed() })
	// An entry without a Run is unreadable, or from a release that logged only some unclaimed runs.
	inferred := slices.ContainsFunc(runs, func(r run) bool { return r.Run == "" })
	guessed := slices.ContainsFunc(runs, func(r run) bool { return r.guessed })

	e.Runs = reached
	e.RunsAtLeast = !accounted || unclaimed || inferred || e.Unprotected()
	e.MayHaveEffectTwice = effects > 1 || suggestsRepeat(e.claim) && (!accounted || guessed)
	if complete && !guessed && effects == 0 && lacksOnlyLast(*e.claim, runs) {
		e.MayHaveEffectTwice = false
	}
	lastIsLogged := slices.ContainsFunc(runs, func(r run) bool { return r.claimed() && r.Attempt == e.Attempt })
	e.Interrupted = e.Cause == lock.CauseExpired && e.MayHaveEffect && e.Status != StatusRunning && !lastIsLogged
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

// runBeforeDuplicate returns the run that an observed duplicate has repeated, if runs lacks it. It
// returns "" otherwise.
func runBeforeDuplicate(runs []run) outcome.Run {
	repeats := func(r run) bool { return r.SecondRun && r.Attempt == 0 && r.Result == string(outcome.Observed) }
	mayBeFirst := func(r run) bool { return !r.SecondRun && (r.unclaimedEffect() || r.Run == "") }
	if slices.ContainsFunc(runs, repeats) && !slices.ContainsFunc(runs, mayBeFirst) {
		return outcome.RunSucceeded
	}
	return ""
}

// runOfClaim returns the run that the claim proves, if runs lacks it. It returns "" otherwise.
func runOfClaim(claim *lock.Record, runs []run) outcome.Run {
	mayBeProven := func(run) bool { return true }
	switch claim.Cause {
	case lock.CauseResponded, lock.CauseCrashed, lock.CauseOversized, lock.CauseUpgraded, lock.CauseBroken, lock.CauseGateway,
		lock.CauseTimeout, lock.CauseShutdown:
		if !claim.Flags.Has(lock.FlagLate) { // a late success is that of an earlier attempt
			mayBeProven = func(r run) bool { return r.Attempt == claim.Attempt || r.Unreadable }
		}
	case lock.CauseCommitted, lock.CausePartial:
	case lock.CauseObserved, lock.CauseUnclaimed:
		if claim.State != lock.StateDone {
			return ""
		}
		mayBeProven = func(r run) bool { return !r.claimed() && r.result == outcome.RunSucceeded || r.Run == "" }
	default:
		return ""
	}
	if slices.ContainsFunc(runs, func(r run) bool { return r.result.Reached() && mayBeProven(r) }) {
		return ""
	}
	return outcome.RunOf(&lock.Outcome{State: claim.State}, nil)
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

// lacksOnlyLast reports whether runs accounts for all of the claim's attempts except the last one,
// which is still running or was interrupted by a crash. An attempt is logged only when it ends.
func lacksOnlyLast(claim lock.Record, runs []run) bool {
	unended := claim.State == lock.StateRunning || claim.Cause == lock.CauseExpired
	claim.Attempt--
	return unended && accountsFor(&claim, runs)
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

// hasOtherLogs reports whether other replicas may have delivery logs that svc cannot read. A run
// without a claim is then known only to the replica that forwarded it.
func (svc *Service) hasOtherLogs(ctx context.Context) bool {
	if svc.DeliveryLogLocation() != DeliveryLogLocal {
		return false
	}
	replicas, err := svc.Shared().Replicas(ctx)
	replicas = slices.DeleteFunc(replicas, func(r fleet.Replica) bool { return r.State == fleet.ReplicaStopped })
	return err != nil || len(replicas) > 1
}

// markLowerBounds marks the events' numbers of runs as lower bounds.
func markLowerBounds(events []Event) {
	for i := range events {
		events[i].RunsAtLeast = true
	}
}

// countDeliveries sets e.Deliveries. The claim counts the deliveries that changed it. The log
// counts all that it has not lost.
func (e *Event) countDeliveries(entries []deliverylog.Entry) {
	entries = oncePerAttempt(entries)
	logged, retries := 0, 0
	for i := range entries {
		switch entry := &entries[i]; {
		case entry.Kind != deliverylog.KindDelivery:
		case !entry.IsRetry():
			logged += entry.Count
		case entry.Attempt > 0 && e.claim.Deliveries >= e.claim.Attempt:
			retries += entry.Count // an earlier release has counted this attempt as a delivery
		}
	}
	e.Deliveries = max(e.claim.Deliveries-retries, logged)
}
