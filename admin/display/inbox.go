package display

import (
	"fmt"
	"strings"
	"time"

	"oncegate/admin"
	"oncegate/telemetry/fleet"
	"oncegate/telemetry/money"
)

func nextInInbox(c *admin.Event) string {
	switch {
	case c.Status == admin.StatusRunning:
		return "The event stays in the inbox until the app responds with a 2xx."
	case c.WaitingFor == admin.WaitsForObject:
		return "An earlier event for " + Shortened(c.Object, 60) + " must finish first."
	case c.WaitingFor == admin.WaitsForWitness:
		return "The policy is witness: the witness will check whether the event took effect."
	case c.WaitingFor == admin.WaitsForApp:
		return "The policy is retry: once the app has finished, the inbox runs the event again, which may repeat its effect."
	case c.DueAt != nil && time.Until(*c.DueAt) > 0:
		return "The next attempt is due " + relativeAndUTC(*c.DueAt) + "."
	case c.DueAt != nil:
		return "The event became due " + relativeAndUTC(*c.DueAt) + ". The next free worker delivers it, unless the inbox is paused or its circuit breaker is open."
	case c.OutcomeUnknown:
		return "The policy is " + string(c.OnUnknown) + ", and the event stays in the inbox until you act."
	}
	return "The event stays in the inbox until you act."
}

func effectPhrase(mayHaveEffect bool) string {
	if mayHaveEffect {
		return "an attempt may have taken effect"
	}
	return "no attempt took effect"
}

// InboxState summarizes an inbox's health in one word.
func InboxState(in *admin.Inbox) string {
	switch {
	case in.Routes == nil:
		return "unrouted"
	case in.Paused != nil:
		return "paused"
	case in.Replicas == 0:
		return "stopped"
	case in.BreakerOpen != nil, in.Unreached > 0:
		return "failing"
	case in.Draining != nil && in.Events == 0:
		return "drained"
	case in.Draining != nil:
		return "draining"
	}
	return "delivering"
}

// InboxLines returns an inbox's labelled counts.
func InboxLines(in *admin.Inbox) []Line {
	return []Line{
		{Label: "Pending", Count: money.Grouped(in.Pending)}, {Label: "Running", Count: money.Grouped(in.Running)},
		{Label: "Unknown or held", Count: money.Grouped(in.Unknown)}, {Label: "Dead", Count: money.Grouped(in.Dead)},
		{Label: "Behind by", Count: Span(admin.Seconds(in.Overdue))}, {Label: "Full", Count: fmt.Sprint(in.Full, " %")},
	}
}

// A Problem is an issue with an inbox or queue, such as a growing backlog, together with
// advice for the operator.
type Problem struct {
	Text, Advice string
	Screen       string // the dashboard path that shows the details
	Urgent       bool   // someone should be alerted
}

const (
	nearlyFull = 80 // per cent
	farBehind  = 15 * time.Minute
)

func by(n *fleet.Note) string {
	return fmt.Sprintf("by %s, since %s: %s", n.Who, UTC(n.Since), n.Reason)
}

// InboxProblems returns the problems of one inbox.
func InboxProblems(in *admin.Inbox) (all []Problem) {
	add := func(urgent bool, text, advice string) {
		all = append(all, Problem{"The inbox of " + in.Scope + " " + text, advice, "/inbox", urgent})
	}
	behind := admin.Seconds(in.Overdue)
	switch {
	case in.Routes == nil && in.Events > in.Dead:
		add(true, "contains "+Count(int(in.Events-in.Dead), "event", "events")+" but has no route", "Add a route with this scope, or discard the events")
	case in.Paused != nil:
		add(behind > farBehind, "is paused "+by(in.Paused), "No events are delivered until you resume the inbox")
	case in.BreakerOpen != nil && in.Events > in.Dead:
		add(true, "has an open circuit breaker on "+strings.Join(in.BreakerOpen, ", "), "The app is failing; delivery resumes automatically when it recovers")
	case admin.Seconds(in.Unreached) > farBehind:
		add(true, "cannot reach the app, and an event has waited for "+Span(admin.Seconds(in.Unreached)), "Start the app, or fix the upstream setting")
	case behind > farBehind && in.Replicas == 0:
		add(true, "is "+Span(behind)+" behind, and no replica is delivering its events", "Start oncegate")
	case behind > farBehind:
		add(true, "is "+Span(behind)+" behind", "Increase concurrency or rate, if the app can handle more")
	}
	if in.Draining != nil {
		add(false, "is set to drain "+by(in.Draining), "Until you resume the inbox, new events go straight to the app, or are rejected if the route uses order: arrival")
	}
	if in.Full >= nearlyFull {
		add(true, fmt.Sprintf("is %d %% full", in.Full), "A full inbox rejects deliveries; retry or discard dead events, or increase backlog")
	}
	return all
}

// QueueProblems returns the problems of one queue.
func QueueProblems(q *admin.QueueStatus) (all []Problem) {
	add := func(urgent bool, text, advice string) {
		all = append(all, Problem{"The queue " + q.Name + " " + text, advice, "/queues", urgent})
	}
	hosts := map[string][]string{}
	for _, c := range q.Consumers {
		hosts[c.State] = append(hosts[c.State], c.Host)
	}
	switch {
	case q.Paused != nil:
		add(time.Since(q.Paused.Since) > farBehind, "is paused "+by(q.Paused), "Messages wait at the broker until its retention deletes them")
	case len(q.Consumers) == 0:
		add(true, "has no consumer", "Start oncegate")
	case hosts[fleet.QueueDisconnected] != nil:
		add(true, "cannot be reached from "+strings.Join(hosts[fleet.QueueDisconnected], ", "), "Check the broker")
	case hosts[fleet.QueueBreakerOpen] != nil:
		add(true, "has an open circuit breaker on "+strings.Join(hosts[fleet.QueueBreakerOpen], ", "), "The app or the store is failing, so messages wait at the broker")
	}
	return all
}

// Problems returns the problems of all given inboxes and queues.
func Problems(inboxes []admin.Inbox, queues []admin.QueueStatus) (all []Problem) {
	for i := range inboxes {
		all = append(all, InboxProblems(&inboxes[i])...)
	}
	for i := range queues {
		all = append(all, QueueProblems(&queues[i])...)
	}
	return all
}
