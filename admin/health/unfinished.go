package health

import (
	"cmp"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"oncegate/admin"
	"oncegate/admin/display"
	"oncegate/config"
	"oncegate/lock"
	"oncegate/telemetry/fleet"
	"oncegate/telemetry/outcome"
)

// unfinished reports the events of a route or queue that arrived and have not finished, except
// for those that are held or dead. Each has either a claim or an entry in s.Rejected. It ignores a
// public route, on which anyone can cause failures.
func (f *Facts) unfinished(r *config.Route, s *fleet.Signals) []Problem {
	if r.Public {
		return nil
	}
	of := func(kind Kind) []fleet.RejectedDelivery { return Select(s.Rejected, kind, r, f.Now) }
	return slices.Concat(f.rejected(r, s, of(KindRejected)), f.lost(r, s, of(KindLost)), f.waiting(r, s, of(KindRetries)))
}

// Select returns those of a route's deliveries without a claim that a problem of the given kind
// counts: KindRejected, KindLost or KindRetries.
func Select(all []fleet.RejectedDelivery, kind Kind, r *config.Route, now time.Time) (some []fleet.RejectedDelivery) {
	for _, d := range all {
		counted := KindRetries
		switch {
		case d.Permanent() && d.Observed:
			continue // it reached the app; see addReadiness
		case d.Permanent():
			counted = KindRejected
		case r.NeverRetries, d.Crashed, runsShort(r, d.First.Add(r.RetryWindow()), now):
			counted = KindLost
		}
		if counted == kind {
			some = append(some, d)
		}
	}
	return some
}

// runsShort reports whether the provider's retries of an event end soon, or have ended.
func runsShort(r *config.Route, deadline, now time.Time) bool {
	return deadline.Sub(now) <= DeadlineNotice(r.RetryWindow())
}

// waiting reports the events that will be retried: those with a claim, and those in unclaimed.
// They are a warning until they keep failing, or the provider's retries run short.
func (f *Facts) waiting(r *config.Route, s *fleet.Signals, unclaimed []fleet.RejectedDelivery) []Problem {
	retries := f.Events.Retries[r.Scope]
	retries.Oldest = maps.Clone(retries.Oldest)
	retries.Incomplete = retries.Incomplete || len(unclaimed) == fleet.MaxRejected
	groups := f.groups(r.Scope, admin.StatusFailed, admin.StatusUnknown)
	claims := admin.Total(groups)
	withClaim := claims.Count + retries.Underway
	p := Problem{Kind: KindRetries, Warning: true, Count: withClaim + len(unclaimed), NextStep: retryAdvice(groups, retries.Underway, unclaimed)}
	hasProvider := slices.Contains(f.Config.Routes, r) // a queue has none
	p.linkTo(retryingRows(r, hasProvider, withClaim, len(unclaimed)))
	var causes []string
	for _, g := range groups {
		causes = append(causes, display.Cause(g.Status, g.Cause))
	}
	for _, d := range unclaimed {
		retries.Add(d.Type, d.First)
		causes = append(causes, resultOf(d))
	}
	if claims.NextDeadline != nil && hasProvider && !r.NeverRetries {
		p.Deadline = claims.NextDeadline
		p.RetryWindow = r.RetryWindow()
		p.Warning = !runsShort(r, *p.Deadline, f.Now)
	}
	p.Reason = counted(max(1, p.Count), retries.Incomplete, "event is", "events are") + " waiting for a retry" + inParentheses(causes) + "."
	if r.NeverRetries && claims.Count > claims.InInbox {
		p.Reason = counted(max(1, p.Count), retries.Incomplete, "event has", "events have") + " failed, and the provider does not retry" + inParentheses(causes) + "."
		p.NextStep += " Then run each event with `oncegate events retry KEY --status failed,unknown`, or resend it from the provider."
	}
	if r.Handling == config.HandleInbox && len(unclaimed) > 0 {
		p.Reason += " " + display.Count(len(unclaimed), "event is not in the inbox, so the provider must send it again.",
			"events are not in the inbox, so the provider must send them again.")
	}
	if oldest, ok := retries.Oldest[fleet.AllTypes]; ok {
		p.Since = &oldest
	}

	switch failing := f.failingTypes(r, s, retries, unclaimed); {
	case len(failing) > 0:
		p.Kind = KindErrors
		p.Warning = false
		p.Reason = "Events keep failing. " + p.Reason
		delete(failing, fleet.AllTypes)
		p.Types = slices.Sorted(maps.Keys(failing))
		if len(p.Types) > 1 { // a notification cannot name them
			p.Reason += " " + display.Count(len(p.Types), "type is", "types are") + " failing."
		}
	case p.Count == 0:
		return nil
	}
	return []Problem{p}
}

// retryingRows returns the lists of the events that wait for a retry. An event without a claim is
// among the rejected deliveries or, if it has no provider, still at the broker.
func retryingRows(r *config.Route, hasProvider bool, withClaim, withoutClaim int) (rows []display.GroupRow) {
	route := url.QueryEscape(r.Name)
	if withClaim > 0 || withoutClaim == 0 {
		rows = append(rows, display.GroupRow{
			Summary: display.Count(withClaim, "stored event", "stored events"),
			Command: listCommand(r.Scope, admin.SelectRetrying),
			Page:    "/events?status=" + admin.SelectRetrying + "&route=" + route,
		})
	}
	unstored := display.Count(withoutClaim, "event that was not stored", "events that were not stored")
	switch {
	case withoutClaim == 0:
		return rows
	case hasProvider:
		return append(rows, display.GroupRow{Summary: unstored, Command: listRejected, Page: "/rejected?route=" + route + "&problem=" + string(KindRetries)})
	}
	return append(rows, display.GroupRow{Summary: unstored, Command: "oncegate inbox status", Page: "/queues"})
}

// linkTo makes p lead to the lists of its events. If there are several, each shows its own count.
func (p *Problem) linkTo(rows []display.GroupRow) {
	if len(rows) > 1 {
		p.Groups = rows
		return
	}
	p.Command = rows[0].Command
	p.Page = rows[0].Page
}

// retryAdvice returns the next step for the events that wait for a retry. It points to the app's log
// only if some of them may have reached the app.
func retryAdvice(groups []admin.Group, underway int, unclaimed []fleet.RejectedDelivery) string {
	var outage, overload bool
	failed := underway > 0
	for _, g := range groups {
		outage = outage || g.Cause == lock.CauseUndone
		failed = failed || g.Cause != lock.CauseUndone
	}
	for _, d := range unclaimed {
		switch outcome.Result(d.Result) {
		case outcome.Unavailable:
			outage = true
		case outcome.Overload:
			overload = true
		default:
			failed = true
		}
	}
	var steps []string
	if outage {
		steps = append(steps, "Events that arrived while the store was unavailable did not reach the app. Once the store works, they need only a retry.")
	}
	if overload {
		steps = append(steps, "Events that oncegate had no room for did not reach the app. Check whether the app is hanging, or the inbox is full or draining.")
	}
	if steps == nil {
		return "Find the cause in the app's log or in oncegate's. If it began with a deploy, roll that back."
	}
	if failed {
		steps = append(steps, "For the other events, find the cause in the app's log or in oncegate's.")
	}
	return strings.Join(steps, " ")
}

// failingTypes returns the set of types that keep failing. Either none of the type's events has
// succeeded between two failures that are deployPeriod apart, or one of them is stuck.
func (f *Facts) failingTypes(r *config.Route, s *fleet.Signals, retries admin.Retries, unclaimed []fleet.RejectedDelivery) map[string]bool {
	failing := map[string]bool{}
	unsigned := r.Verifier == nil && slices.Contains(f.Config.Routes, r) // a queue needs no signature
	for _, t := range s.Types {
		// The census shows which failures belong to events that have since been held, decided or
		// deleted. An incomplete census may lack a type's events, so recent failures then count anyway.
		mayBeMissing := func(failed time.Time) bool { return retries.Incomplete && f.Now.Sub(failed) < retryGap }

		oldest, waiting := retries.Oldest[t.Name]
		lasting := t.NewFailures.Count > 0 && t.Failed.Sub(t.NewFailures.First) >= deployPeriod
		noneSucceeds := lasting && (waiting && t.Failed.Sub(oldest) >= deployPeriod || mayBeMissing(t.Failed))

		firstFailure, retried := retries.Stuck[t.Name]
		stuck := retried && t.Stuck.After(firstFailure) || mayBeMissing(t.Stuck)
		// Without a signature, the event may be a stranger's, which nobody will ever finish.
		lapsed := unsigned && f.Now.Sub(t.Stuck) >= warningPeriod

		if noneSucceeds || stuck && !lapsed {
			failing[t.Name] = true
		}
	}
	for _, d := range unclaimed {
		if d.Last.Sub(d.First) >= fleet.StuckAfter && f.Now.Sub(d.Last) < warningPeriod {
			failing[d.Type] = true
		}
	}
	return failing
}

// lost reports the events that have no claim, and that the provider will soon not retry.
func (f *Facts) lost(r *config.Route, s *fleet.Signals, all []fleet.RejectedDelivery) []Problem {
	if all == nil {
		return nil
	}
	what := counted(len(all), len(s.Rejected) == fleet.MaxRejected, "event failed without being stored", "events failed without being stored")
	p := f.withoutClaim(KindLost, all, what)
	p.NextStep = "oncegate cannot retry such events. Check in the app whether each took effect. If not, resend it from the provider."
	for _, d := range slices.Backward(all) {
		if len(p.Events) < fleet.MaxKeys {
			p.Events = append(p.Events, cmp.Or(d.Key, "sha256:"+d.Payload))
		}
		if f.Now.Sub(d.First) < r.RetryWindow()+warningPeriod {
			p.Warning = false // the day starts when the provider stops retrying
		}
	}
	return []Problem{p}
}

// rejected reports the verified deliveries that are rejected until a person acts.
func (f *Facts) rejected(r *config.Route, s *fleet.Signals, all []fleet.RejectedDelivery) []Problem {
	if all == nil {
		return nil
	}
	what := counted(fleet.Deliveries(all), len(s.Rejected) == fleet.MaxRejected, "verified delivery was rejected", "verified deliveries were rejected")
	p := f.withoutClaim(KindRejected, all, what)
	p.setDeadline(r, *p.Since)
	p.NextStep = "Fix the cause. If the provider does not retry a rejected event, resend it from the provider."
	return []Problem{p}
}

// withoutClaim returns a failure about some rejected deliveries, which what counts. It becomes a warning
// after a day, because oncegate cannot see that an operator has entered an event by hand. It names
// only the deliveries' results, because their error messages can quote part of a request.
func (f *Facts) withoutClaim(kind Kind, some []fleet.RejectedDelivery, what string) Problem {
	p := Problem{Kind: kind, Count: len(some), Since: &some[0].First, Command: listRejected}
	var results []string
	for _, d := range some {
		results = append(results, resultOf(d))
		if d.First.Before(*p.Since) {
			p.Since = &d.First
		}
		if d.Last.After(p.Until) {
			p.Until = d.Last
		}
	}
	p.Warning = f.Now.Sub(p.Until) >= warningPeriod
	p.Reason = what + inParentheses(results) + "."
	return p
}

// resultOf names the way in which a delivery without a claim ended.
func resultOf(d fleet.RejectedDelivery) string {
	switch {
	case d.Crashed:
		return display.Cause(admin.StatusUnknown, lock.CauseCrashed)
	case outcome.Result(d.Result) == outcome.Unavailable:
		return display.Cause(admin.StatusFailed, lock.CauseUndone)
	case outcome.Result(d.Result) == outcome.Observed:
		return "the app failed while the route was observed"
	}
	return d.Result
}

// countUnfinished returns the number of events on the given routes that [admin.SelectUnfinished]
// selects, plus the providers' events that have no claim. Routes that share a scope also share its events.
func (f *Facts) countUnfinished(routes ...Route) (n int) {
	if f.Unread {
		return Unknown
	}
	scopes := map[string]bool{}
	for _, r := range routes {
		scopes[r.Scope] = true
		for _, d := range f.Signals[r.Name].Rejected {
			if !d.Observed && r.Type == TypeRoute {
				n++
			}
		}
	}
	for scope := range scopes {
		n += f.Events.Retries[scope].Direct
		for i := range f.Inboxes {
			if in := &f.Inboxes[i]; in.Scope == scope {
				n += int(in.Pending + in.Running)
			}
		}
		n += admin.Total(f.groups(scope, admin.StatusFailed, admin.StatusUnknown, admin.StatusHeld, admin.StatusDead)).Count
	}
	return n
}

// dropsRejected reports whether r may have more events without a claim than oncegate remembers.
func (f *Facts) dropsRejected(r Route) bool {
	return r.Type == TypeRoute && len(f.Signals[r.Name].Rejected) == fleet.MaxRejected
}

func counted(n int, orMore bool, singular, plural string) string {
	if orMore {
		return "At least " + display.Count(n, singular, plural)
	}
	return display.Count(n, singular, plural)
}

func inParentheses(texts []string) string {
	if len(texts) == 0 {
		return ""
	}
	slices.Sort(texts)
	return " (" + strings.Join(slices.Compact(texts), "; ") + ")"
}
