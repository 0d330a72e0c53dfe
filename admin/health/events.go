package health

import (
	"net/url"
	"slices"
	"time"

	"oncegate/admin"
	"oncegate/admin/display"
	"oncegate/config"
)

// DeadlineNotice returns how far in advance to warn an operator that a provider will stop
// retrying an event. window is the total time for which the provider retries.
func DeadlineNotice(window time.Duration) time.Duration { return min(window/4, 24*time.Hour) }

// scopeProblems returns the problems of a scope's events and inbox. window is how long the
// provider retries, or 0 if there is no provider.
func (f *Facts) scopeProblems(scope string, window time.Duration) (problems []Problem) {
	if held := f.groups(scope, admin.StatusHeld); held != nil {
		p := f.eventsProblem(KindHeld, held, window)
		p.NextStep = display.HeldAdvice(held)
		problems = append(problems, p)
	}
	if dead := f.groups(scope, admin.StatusDead); dead != nil {
		problems = append(problems, f.dead(dead))
	}
	for i := range f.Inboxes {
		if f.Inboxes[i].Scope == scope {
			problems = append(problems, InboxProblems(&f.Inboxes[i])...)
		}
	}
	return problems
}

// dead reports the dead events of one scope. A broker keeps its dead letters safe, and [Facts.deadLetters]
// notifies about them, so they are only a warning until the queue's retry window has passed.
func (f *Facts) dead(groups []admin.Group) Problem {
	scope, sum := groups[0].Scope, admin.Total(groups)
	p := f.eventsProblem(KindDead, groups, 0)
	p.NextStep = "Fix the cause, then retry or discard each event."
	if sum.InInbox == sum.Count {
		return p
	}
	advice := display.DeadLetterAdvice(f.Config.DeadLetterQueue(scope))
	if sum.InInbox > 0 {
		p.NextStep = advice + " Retry or discard the events that are in the inbox."
		return p
	}
	p.NextStep = advice
	p.Warning = slices.ContainsFunc(f.Config.Queues, func(q *config.Queue) bool {
		return q.Scope == scope && f.Now.Sub(*sum.Since) <= q.RetryWindow()
	})
	return p
}

// eventsProblem summarizes one or more groups that have the same scope and status. window is how
// long the provider retries, or 0 to omit the provider's deadline.
func (f *Facts) eventsProblem(kind Kind, groups []admin.Group, window time.Duration) Problem {
	sum := admin.Total(groups)
	ending, rows := display.GroupRows(groups)
	scope, status := groups[0].Scope, string(groups[0].Status)
	p := Problem{Kind: kind, Route: scope, Count: sum.Count, Since: sum.Since, Groups: rows, Command: listCommand(scope, status)}
	p.Page = "/waiting?" + url.Values{"scope": {scope}, "status": {status}}.Encode()
	p.Reason = f.atLeast(groups) + display.Count(sum.Count, "event is ", "events are ") + status + ending
	if window > 0 {
		p.Deadline = sum.NextDeadline
		p.RetryWindow = window
		if sum.GivenUp > 0 {
			p.Reason += " The provider may have stopped retrying " + display.Count(sum.GivenUp, "event.", "events.")
		}
	}
	return p
}

// listCommand returns the command that lists the events of one scope that a status filter selects.
func listCommand(scope, status string) string {
	return "oncegate events list --scope " + admin.ShellWord(scope) + " --status " + status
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
