package display

import (
	"fmt"
	"time"

	"oncegate/admin"
)

func nextInInbox(e *admin.Event) string {
	switch {
	case e.Status == admin.StatusRunning:
		return "The event stays in the inbox until the app responds with a 2xx."
	case e.WaitingFor == admin.WaitsForObject:
		return "An earlier event for " + Shortened(e.Object, 60) + " must finish first."
	case e.WaitingFor == admin.WaitsForApp:
		return "The policy is retry: once the app has finished, the inbox runs the event again, which may repeat its effect."
	case e.DueAt != nil && time.Until(*e.DueAt) > 0:
		return "The next attempt is due " + relativeAndUTC(*e.DueAt) + "."
	case e.DueAt != nil:
		return "The event became due " + relativeAndUTC(*e.DueAt) + ". The next free worker delivers it, unless the inbox is paused or its circuit breaker is open."
	case e.OutcomeUnknown:
		return "The policy is " + string(e.OnUnknown) + ", and the event stays in the inbox until you act."
	}
	return "The event stays in the inbox until you act."
}

func effectPhrase(mayHaveEffect bool) string {
	if mayHaveEffect {
		return "an attempt may have taken effect"
	}
	return "no attempt took effect"
}

// InboxLines returns an inbox's labelled counts.
func InboxLines(in *admin.Inbox) []Line {
	return []Line{
		{Label: "Pending", Count: Grouped(in.Pending)}, {Label: "Running", Count: Grouped(in.Running)},
		{Label: "Unknown or held", Count: Grouped(in.Unknown)}, {Label: "Dead", Count: Grouped(in.Dead)},
		{Label: "Behind by", Count: Span(admin.Seconds(in.Overdue))}, {Label: "Full", Count: fmt.Sprint(in.Full, " %")},
	}
}
