package health

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"oncegate/admin"
	"oncegate/admin/display"
	"oncegate/config"
	"oncegate/telemetry/fleet"
)

// currentFor is the age up to which a count is presented without its time.
const currentFor = 30 * time.Second

// Evaluate derives the health of each route, queue and job scope from the observations in f.
// It does no I/O.
func Evaluate(f *Facts) *Report {
	report := &Report{Routes: []Route{}, Servers: hostsOf(f.running())}
	for _, r := range f.Config.Routes {
		report.Routes = append(report.Routes, f.route(r))
	}
	for _, r := range f.Config.Disabled.Routes {
		report.Routes = append(report.Routes, Route{Name: r.Name, Type: TypeRoute, Scope: r.Scope})
	}
	for _, q := range f.Config.Queues {
		report.Routes = append(report.Routes, f.queue(q))
	}
	for _, s := range f.Config.Claims.Scopes {
		report.Routes = append(report.Routes, f.jobs(s.Name, s.Policy.Agent))
	}
	f.addRefusals(report)
	shared := slices.Concat(f.outage(), f.ephemeral(), f.abandoned(), f.unshared())
	report.Problems = failuresFirst(slices.Concat(shared, report.Problems, f.unconfiguredScopes(report.Routes), f.dataLoss(), f.channels(), f.failedReload(), f.replicas()))
	site := Site(f.Config.Site)
	site.InProblems(report.Problems)
	site.InProblems(shared)
	for i := range report.Routes {
		f.addDoubts(&report.Routes[i])
		report.Routes[i].Unfinished = f.countUnfinished(report.Routes[i])
		site.InProblems(report.Routes[i].Problems)
		report.Routes[i].applyProblems(f.applyOutage(&report.Routes[i], shared))
	}
	report.Unfinished = f.countUnfinished(report.Routes...)
	report.AtLeast = len(f.Events.Sampled) > 0 || slices.ContainsFunc(report.Routes, f.dropsRejected)
	if f.Now.Sub(f.Events.Counted) > currentFor && !f.Events.Counted.IsZero() {
		report.Counted = &f.Events.Counted
	}
	report.NeedsAttention = len(report.Failures()) > 0
	report.Headline = f.headline(report)
	return report
}

// InvalidSettings returns a refusal for each entry of c.Disabled.Errors. It is never nil.
func InvalidSettings(c *config.Config) map[string]fleet.Refusal {
	refusals := map[string]fleet.Refusal{}
	for name, message := range c.Disabled.Errors {
		refusals[name] = fleet.Refusal{
			Reason:   "The configuration is invalid: " + message,
			NextStep: "Fix the errors that `oncegate check` lists, and restart oncegate.",
		}
	}
	return refusals
}

// addRefusals reports what the running replicas refuse to do until a person acts. A route that is
// invalid may be missing from the report, and its problem is then added to the report itself.
func (f *Facts) addRefusals(report *Report) {
	refusals := InvalidSettings(f.Config)
	for _, replica := range f.running() {
		maps.Copy(refusals, replica.Refusals)
	}
	for _, name := range slices.Sorted(maps.Keys(refusals)) {
		refusal := refusals[name]
		p := Problem{Kind: KindRefused, Route: name, Warning: refusal.Warning, Reason: refusal.Reason, NextStep: refusal.NextStep}
		p.NextStep += f.affected(func(r fleet.Replica) bool { return r.Refusals[name].Reason != "" })
		if route := report.Route(name); route != nil {
			route.Problems = slices.Insert(route.Problems, 0, p)
		} else {
			report.Problems = append(report.Problems, p)
		}
	}
}

// Add adds problems that affect all HTTP routes, and that only the caller could find.
func (r *Report) Add(problems ...Problem) {
	for _, p := range failuresFirst(problems) {
		r.Problems = failuresFirst(append(r.Problems, p))
		if p.Warning && r.NeedsAttention {
			continue // the headline counts only the failures
		}
		for i := range r.Routes {
			if r.Routes[i].Type == TypeRoute {
				r.Routes[i].applyProblems([]Problem{p})
			}
		}
		r.NeedsAttention = !p.Warning
		r.Headline = new(Facts).headline(r)
	}
}

// applyProblems sorts r's problems so that warnings come last, and labels them with r's name. It
// marks r as failing if one of them is a failure, or if shared, the list of failures that affect
// all routes, is not empty.
func (r *Route) applyProblems(shared []Problem) {
	r.Problems = failuresFirst(r.Problems)
	for i := range r.Problems {
		r.Problems[i].Route = r.Name
	}
	if all := slices.Concat(shared, r.Problems); len(all) > 0 && !all[0].Warning {
		if r.State == Off || r.State == Observing {
			r.NotEnforced = r.State
		}
		r.State = Failing
		r.ReadyToEnforce = false
		r.Reason = all[0].Reason
		r.NextStep = all[0].Advice()
	}
}

func failuresFirst(problems []Problem) []Problem {
	var failures, warnings []Problem
	for _, p := range problems {
		if p.Warning {
			warnings = append(warnings, p)
		} else {
			failures = append(failures, p)
		}
	}
	return append(failures, warnings...)
}

// ephemeral returns a failure if a running replica keeps its claims on a disk that a deploy erases.
func (f *Facts) ephemeral() []Problem {
	harm, risks := "events can run twice", []string{"ephemeral"}
	hasInbox := func(r *config.Route) bool { return r.Handling == config.HandleInbox }
	if len(f.Config.Queues) > 0 || slices.ContainsFunc(f.Config.Routes, hasInbox) {
		harm += ", and acknowledged events in the inbox can be lost"
		risks = append(risks, "acknowledged")
	}
	for _, r := range f.running() {
		if r.EphemeralStore != "" {
			return []Problem{{
				Kind:   KindEphemeral,
				Reason: "Claims will not survive a deploy, so " + harm + ": the SQLite file is on " + r.EphemeralStore + ".",
				NextStep: "Set `store` to the URL of your database, or put `state_dir` on a persistent volume. " +
					"For a trial, set " + f.Config.Store.Accepting(risks...) + ".",
			}}
		}
	}
	return nil
}

// abandoned returns a failure if a running replica has found events that were left behind in SQLite.
func (f *Facts) abandoned() []Problem {
	for _, r := range f.running() {
		if old := r.AbandonedStore; old != nil {
			where := f.affected(func(r fleet.Replica) bool { return r.AbandonedStore != nil })
			return []Problem{{Kind: KindAbandoned, Reason: old.Reason + where, NextStep: old.NextStep}}
		}
	}
	return nil
}

// dataLoss warns that the store has lost committed writes. It is no failure, because the store works
// again, and oncegate cannot see an operator's repair.
func (f *Facts) dataLoss() []Problem {
	loss := f.Loss
	if loss.Detected.IsZero() {
		return nil
	}
	end := display.UTC(loss.Detected.Add(time.Minute)) // rounded up
	period := "before " + end
	if !loss.From.IsZero() {
		period = "between " + display.UTC(loss.From) + " and " + end
	}
	return []Problem{{
		Kind: KindDataLoss, Warning: true, Notify: true, Since: &loss.Detected,
		Subject: loss.Detected.Format(time.RFC3339), // so that a further loss causes another notification
		Reason:  "The store has lost data, as after a failover or a restore. Events that it recorded " + period + " may run again, or be missing from the inbox.",
		NextStep: "Compare the provider's events from that period with your app, and resend only those that had no effect. " +
			"To lose nothing in a failover, use a synchronous standby.",
	}}
}

// strangerPeriod is how long a replica with another store is reported after it last responded to a
// probe. A load balancer sends only some of the probes to that replica.
const strangerPeriod = 10 * time.Minute

// unshared returns a failure if the public URL leads to a replica that uses another store.
func (f *Facts) unshared() []Problem {
	for name := range f.Signals {
		stranger := f.Signals[name].Stranger
		// A new replica can respond to a probe before it has published its status.
		joined := slices.ContainsFunc(f.Replicas, func(r fleet.Replica) bool { return r.ID == stranger.Replica })
		if f.probing() && !joined && f.Now.Sub(stranger.At) < strangerPeriod {
			share := "Set `store` to the same PostgreSQL, MySQL or Redis URL on every instance"
			if f.Config.FromInit {
				share = "Run `oncegate init` with the same `--store` on every server"
			}
			return []Problem{{
				Kind:     KindUnshared,
				Reason:   "Another oncegate at the public URL does not share this store, so an event can run once on each.",
				NextStep: share + ", and check that `public_url` is this site's address.",
			}}
		}
	}
	return nil
}

// unconfiguredScopes returns the problems, such as held events, of scopes that none of the
// given routes uses. Such scopes remain in the store after a route is renamed or removed.
func (f *Facts) unconfiguredScopes(routes []Route) (problems []Problem) {
	var scopes []string
	for _, g := range f.Events.Groups {
		scopes = append(scopes, g.Scope)
	}
	for i := range f.Inboxes {
		scopes = append(scopes, f.Inboxes[i].Scope)
	}
	slices.Sort(scopes)
	for _, scope := range slices.Compact(scopes) {
		if !slices.ContainsFunc(routes, func(r Route) bool { return r.Scope == scope }) {
			problems = append(problems, f.scopeProblems(scope, 0)...)
		}
	}
	return problems
}

// channels returns a failure if notifications cannot be sent. It returns a warning if
// on_unknown: hold is in use and no notification channel is configured.
func (f *Facts) channels() []Problem {
	// Also check whether a running replica has channels. They may be set by an environment
	// variable that the service has, but that a command such as `oncegate status` lacks.
	configured := len(f.Config.Notify) > 0 || slices.ContainsFunc(f.running(), func(r fleet.Replica) bool { return r.Notifies })
	switch {
	case configured && len(f.ChannelErrors) > 0:
		return []Problem{{
			Kind: KindNotify, Reason: "Notifications could not be sent: " + strings.Join(f.ChannelErrors, "; ") + ".",
			NextStep: "Check the `notify` setting and the receiving server. oncegate keeps retrying.",
		}}
	case !configured && holdsEvents(f.Config):
		return []Problem{{
			Kind: KindNotify, Warning: true, Reason: "Without a notification channel, a held event may go unnoticed.",
			NextStep: "Set `notify`, unless you use the Prometheus alerts.",
		}}
	}
	return nil
}

func holdsEvents(c *config.Config) bool {
	for _, s := range c.Claims.Scopes {
		if s.OnUnknown == config.UnknownHold {
			return true
		}
	}
	return slices.ContainsFunc(c.RoutesAndQueues(), func(r *config.Route) bool {
		return r.Claims() && r.OnUnknown == config.UnknownHold
	})
}

// failedReload warns if a running replica has rejected its configuration files. A command reads
// those files, so the rest of its report may describe settings that are not in use.
func (f *Facts) failedReload() []Problem {
	for _, r := range f.running() {
		if r.ReloadFailed {
			return []Problem{{
				Kind: KindReplicas, Warning: true,
				Reason:   "oncegate on " + r.Host + " still uses its previous configuration, because a reload failed.",
				NextStep: "Read the error in oncegate's log, and follow its advice. Until then, no change takes effect.",
			}}
		}
	}
	return nil
}

// replicas warns about recent crashes, and about results that are not yet in the store.
func (f *Facts) replicas() (problems []Problem) {
	var missing []fleet.Replica
	pending := 0
	for i := range f.Replicas {
		switch r := &f.Replicas[i]; {
		case r.State == fleet.ReplicaMissing && f.Now.Sub(r.LastSeen) < fleet.MissingPeriod:
			missing = append(missing, *r)
		case r.State == fleet.ReplicaUp:
			pending += int(r.PendingWrites)
		}
	}
	if hosts := hostsOf(missing); hosts != nil { // each restart has a new replica ID
		reason := display.Count(len(hosts), "replica", "replicas") + " went missing in the last hour"
		if len(missing) > len(hosts) {
			reason += " (" + display.Count(len(missing), "time", "times") + ")"
		}
		problems = append(problems, Problem{
			Kind: KindReplicas, Warning: true, Reason: reason + ".",
			NextStep: "Check the logs on " + listHosts(missing) + " for a crash or a lost connection to the store.",
		})
	}
	if pending > 0 {
		where := f.affected(func(r fleet.Replica) bool { return r.PendingWrites > 0 })
		problems = append(problems, Problem{
			Kind: KindReplicas, Warning: true, Reason: display.Count(pending, "write is", "writes are") + " waiting for the store." + where,
			NextStep: "Do not delete oncegate's state directory, which keeps these writes until the store accepts them.",
		})
	}
	return problems
}

func (f *Facts) headline(report *Report) string {
	failures := report.Failures()
	if slices.ContainsFunc(failures, func(p Problem) bool { return p.Kind != KindHeld && p.Kind != KindDead }) {
		return display.Count(len(failures), "problem needs", "problems need") + " attention"
	}
	if len(failures) > 0 {
		groups := f.groups("", admin.StatusHeld, admin.StatusDead)
		return f.atLeast(groups) + display.Headline(admin.Total(groups))
	}
	counts := map[State]int{}
	var unreached []string
	for _, r := range report.Routes {
		counts[r.State]++
		if r.Unreached {
			unreached = append(unreached, r.Name)
		}
	}
	var parts []string
	for _, state := range States() {
		if counts[state] > 0 {
			parts = append(parts, fmt.Sprint(counts[state], " ", state.Label()))
		}
	}
	summary, verdict := strings.Join(parts, ", "), "Nothing needs attention"
	if n := len(report.AllProblems()); n > 0 {
		summary = strings.TrimPrefix(summary+", with "+display.Count(n, "warning", "warnings"), ", with ")
		verdict = ""
	}
	if unreached != nil {
		verdict = "No provider has reached " + display.Shortened(strings.Join(unreached, " or "), 60) + " yet"
	}
	return strings.Trim(verdict+": "+summary, ": ")
}
