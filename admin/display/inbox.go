package display

import (
	"fmt"
	"strings"
	"time"

	"oncegate/admin"
	"oncegate/lock"
	"oncegate/telemetry/fleet"
	"oncegate/telemetry/money"
)

func nextInInbox(c *admin.Claim) string {
	switch {
	case c.State == lock.StateRunning.String():
		return "The app's answer settles it; until a 2xx it stays in the inbox."
	case c.WaitingFor == admin.WaitsForObject:
		return "An earlier event of " + Shortened(c.Object, 60) + " goes first."
	case c.WaitingFor == admin.WaitsForWitness:
		return "Its policy is witness: the witness is asked whether the effect exists, and settles it."
	case c.WaitingFor == admin.WaitsForApp:
		return "Its policy is retry: the inbox tries again after the app has ended, as a possible second run."
	case c.DueAt != nil && time.Until(*c.DueAt) > 0:
		return "The inbox tries it " + both(*c.DueAt) + "."
	case c.DueAt != nil:
		return "It became due " + both(*c.DueAt) + ", and goes when a worker is free, unless the inbox is paused or its breaker open."
	case c.State == lock.StateUnknown.String():
		return "Its policy is " + string(c.OnUnknown) + ", and it stays in the inbox until a person decides."
	}
	return "It stays in the inbox until a person decides."
}

func deadDoubt(mayHaveEffect bool) string {
	if mayHaveEffect {
		return "an attempt may have taken effect"
	}
	return "no attempt took effect"
}

// InboxState says in a word how an inbox is.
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

// InboxLines returns an inbox's figures.
func InboxLines(in *admin.Inbox) []Line {
	return []Line{
		{Label: "Accepted", Count: money.Grouped(in.Accepted)}, {Label: "Running", Count: money.Grouped(in.Running)},
		{Label: "Unknown", Count: money.Grouped(in.Unknown)}, {Label: "Dead", Count: money.Grouped(in.Dead)},
		{Label: "Behind by", Count: Span(admin.Seconds(in.Overdue))}, {Label: "Full", Count: fmt.Sprint(in.Full, " %")},
	}
}

// A Trouble is something amiss with an inbox or a queue. No sender notices it.
type Trouble struct {
	Text, Advice string
	Screen       string // the page's
	Urgent       bool   // somebody is to be woken
}

const (
	nearlyFull = 80 // per cent
	farBehind  = 15 * time.Minute
)

func by(n *fleet.Note) string {
	return fmt.Sprintf("by %s, since %s: %s", n.Who, UTC(n.Since), n.Reason)
}

// InboxTroubles returns those of one.
func InboxTroubles(in *admin.Inbox) (all []Trouble) {
	add := func(urgent bool, text, advice string) {
		all = append(all, Trouble{"The inbox of " + in.Scope + " " + text, advice, "/inbox", urgent})
	}
	behind := admin.Seconds(in.Overdue)
	switch {
	case in.Routes == nil && in.Events > in.Dead:
		add(true, "holds "+Count(int(in.Events-in.Dead), "event", "events")+" for which there is no route", "Give a route this scope again, or discard them")
	case in.Paused != nil:
		add(behind > farBehind, "is paused "+by(in.Paused), "Nothing in it is delivered until somebody resumes it")
	case in.BreakerOpen != nil && in.Events > in.Dead:
		add(true, "has an open breaker on "+strings.Join(in.BreakerOpen, ", "), "The app takes nothing; events wait, and go by themselves once it is well")
	case admin.Seconds(in.Unreached) > farBehind:
		add(true, "does not reach the app, and an event has waited for "+Span(admin.Seconds(in.Unreached)), "Start the app, or put upstream right")
	case behind > farBehind && in.Replicas == 0:
		add(true, "is "+Span(behind)+" behind, and no replica delivers it", "Start oncegate")
	case behind > farBehind:
		add(true, "is "+Span(behind)+" behind", "Raise concurrency or rate, if the app can take more")
	}
	if in.Draining != nil {
		add(false, "is set to drain "+by(in.Draining), "New events go straight to the app, or are refused under order: arrival, until somebody resumes it")
	}
	if in.Full >= nearlyFull {
		add(true, fmt.Sprintf("is %d %% full", in.Full), "At 100 % deliveries are refused; decide on dead events, which count, or raise backlog")
	}
	return all
}

// QueueTroubles returns those of one.
func QueueTroubles(q *admin.QueueStatus) (all []Trouble) {
	add := func(urgent bool, text, advice string) {
		all = append(all, Trouble{"The queue " + q.Name + " " + text, advice, "/queues", urgent})
	}
	hosts := map[string][]string{}
	for _, c := range q.Consumers {
		hosts[c.State] = append(hosts[c.State], c.Host)
	}
	switch {
	case q.Paused != nil:
		add(time.Since(q.Paused.Since) > farBehind, "is paused "+by(q.Paused), "Messages wait at the broker, for as long as that keeps them")
	case len(q.Consumers) == 0:
		add(true, "has no consumer", "Start oncegate")
	case hosts[fleet.QueueDisconnected] != nil:
		add(true, "is out of reach of "+strings.Join(hosts[fleet.QueueDisconnected], ", "), "Look at the broker")
	case hosts[fleet.QueueBreakerOpen] != nil:
		add(true, "has an open breaker on "+strings.Join(hosts[fleet.QueueBreakerOpen], ", "), "The app or the store fails; messages wait at the broker")
	}
	return all
}

// Troubles returns those of all.
func Troubles(inboxes []admin.Inbox, queues []admin.QueueStatus) (all []Trouble) {
	for i := range inboxes {
		all = append(all, InboxTroubles(&inboxes[i])...)
	}
	for i := range queues {
		all = append(all, QueueTroubles(&queues[i])...)
	}
	return all
}
