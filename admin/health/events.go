package health

import (
	"fmt"
	"net/url"
	"slices"
	"time"

	"oncegate/admin"
	"oncegate/admin/display"
)

// DeadlineNotice returns how far in advance to warn an operator that a provider will stop
// retrying an event. window is the total time for which the provider retries.
func DeadlineNotice(window time.Duration) time.Duration { return min(window/4, 24*time.Hour) }

// scopeProblems returns the problems of a scope's events and inbox. window is how long the
// provider retries, or 0 if there is no provider.
func (f *Facts) scopeProblems(scope string, window time.Duration) (problems []Problem) {
	if held := f.groups(scope, admin.StatusHeld); held != nil {
		p := f.eventsProblem(KindHeld, held, "held", window)
		p.NextStep, p.Command = display.HeldAdvice(held)
		problems = append(problems, p)
	}
	if dead := f.groups(scope, admin.StatusDead); dead != nil {
		p := f.eventsProblem(KindDead, dead, "dead", 0)
		p.Command = "oncegate events list --status dead"
		p.NextStep = "Fix the cause, then retry or discard each event."
		problems = append(problems, p)
	}
	for i := range f.Inboxes {
		if f.Inboxes[i].Scope == scope {
			problems = append(problems, InboxProblems(&f.Inboxes[i])...)
		}
	}
	return problems
}

// eventsProblem returns one problem that summarizes the events in groups. There must be at
// least one group, and all must have the same scope. status is the wording for the message,
// such as "held" in "3 events are held". window is how long the provider retries, or 0 to omit
// the provider's deadline.
func (f *Facts) eventsProblem(kind Kind, groups []admin.Group, status string, window time.Duration) Problem {
	sum := total(groups)
	p := Problem{Kind: kind, Route: groups[0].Scope, Count: sum.Count, Since: sum.Since}
	p.Reason = f.atLeast(groups) + display.Count(sum.Count, "event is ", "events are ") + status
	switch {
	case len(groups) == 1:
		p.Reason += ": " + failureOf(&groups[0]) + "."
	case len(groups) > maxGroups:
		p.Reason += fmt.Sprintf(", in %d groups. These are the largest.", len(groups))
	default:
		p.Reason += "."
	}
	if len(groups) > 1 {
		slices.SortStableFunc(groups, func(a, b admin.Group) int { return b.Count - a.Count })
		for _, g := range groups[:min(len(groups), maxGroups)] {
			p.Groups = append(p.Groups, groupRow(&g))
		}
	}
	if window > 0 {
		p.Deadline = sum.NextDeadline
		p.RetryWindow = window
		if sum.GivenUp > 0 {
			p.Reason += " The provider has stopped retrying " + display.Count(sum.GivenUp, "event.", "events.")
		}
	}
	return p
}

// maxGroups limits [Problem.Groups].
const maxGroups = 8

func failureOf(g *admin.Group) string {
	if g.ID == "" {
		return display.Cause(g.Status, g.Cause)
	}
	return display.Failure(g.Attempts.Last())
}

func groupRow(g *admin.Group) Group {
	query := url.Values{"scope": {g.Scope}, "status": {string(g.Status)}, "cause": {string(g.Cause)}, "may_have_effect": {g.MayHaveEffect}, "group": {g.ID}}
	return Group{
		Summary: display.Count(g.Count, "event", "events") + ": " + display.Shortened(failureOf(g), 100),
		Command: "oncegate events list " + display.GroupFlags(g),
		Page:    "/waiting?" + query.Encode(),
	}
}

// atLeast returns the words that precede a count of the events in groups if that count is too low.
func (f *Facts) atLeast(groups []admin.Group) string {
	if slices.ContainsFunc(groups, func(g admin.Group) bool { return slices.Contains(f.Events.Sampled, g.Scope) }) {
		return "At least "
	}
	return ""
}

// groups returns the summaries in f.Events that have the given scope and one of the given
// statuses. An empty scope matches every scope.
func (f *Facts) groups(scope string, statuses ...admin.EventStatus) (groups []admin.Group) {
	for _, g := range f.Events.Groups {
		inScope := scope == "" || g.Scope == scope
		if inScope && slices.Contains(statuses, g.Status) {
			groups = append(groups, g)
		}
	}
	return groups
}

func total(groups []admin.Group) *admin.Sum {
	sum := &admin.Sum{}
	for _, g := range groups {
		sum.Count += g.Count
		sum.GivenUp += g.GivenUp
		sum.Since = earlier(sum.Since, g.Since)
		sum.NextDeadline = earlier(sum.NextDeadline, g.NextDeadline)
	}
	return sum
}

// earlier returns the earlier of two optional times.
func earlier(a, b *time.Time) *time.Time {
	if a == nil {
		return b
	}
	if b != nil && b.Before(*a) {
		return b
	}
	return a
}
