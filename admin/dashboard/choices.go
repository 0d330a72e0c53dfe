package dashboard

import (
	"slices"

	"oncegate/admin"
	"oncegate/admin/display"
)

// A choice is an action, with the number of selected events that allow it.
type choice struct {
	display.ActionLabel
	Fits, Early int    // Early counts events that need force
	WhyNot      string // why one of the events does not allow the action
}

func allInInbox(events []admin.Event) bool {
	return !slices.ContainsFunc(events, func(e admin.Event) bool { return !e.InInbox })
}

// choices lists the actions that at least one of the selected events allows. An action is
// dangerous if it deletes data, forces a retry, or changes only finished events. Those actions
// are shown separately, so that nobody picks one by accident.
type choices struct {
	Ordinary, Dangerous []choice
}

func choicesFor(events ...admin.Event) (all choices) {
	finished := !slices.ContainsFunc(events, func(e admin.Event) bool { return e.WaitingFor != "" })
	for _, label := range display.ActionLabels(allInInbox(events)) {
		ch := newChoice(label, events)
		if ch.Fits+ch.Early == 0 {
			continue
		}
		if slices.ContainsFunc(events, admin.Event.Partial) {
			ch.ActionLabel = label.ForPartial()
		}
		switch retry := ch.Name == admin.ActionRetry; {
		case retry && finished:
			ch.Label = "Run again"
			ch.Effect = "Lets a finished event reach the app again. If the event has already taken effect, it may do so a second time."
		case retry && ch.Fits == 0:
			ch.Label = "Force a retry"
			ch.Effect = "Retries although the app may still be running the last attempt. The event may take effect twice."
		case !finished && !deletesData(ch.Name):
			all.Ordinary = append(all.Ordinary, ch)
			continue
		}
		all.Dangerous = append(all.Dangerous, ch)
	}
	return all
}

func deletesData(action admin.Action) bool {
	return action == admin.ActionDiscard || action == admin.ActionErase || action == admin.ActionForget
}

func newChoice(label display.ActionLabel, events []admin.Event) choice {
	ch := choice{ActionLabel: label}
	for i := range events {
		switch e := &events[i]; {
		case slices.Contains(e.Allowed, label.Name):
			ch.Fits++
		case slices.Contains(e.AllowedWithForce, label.Name):
			ch.Early++
			ch.WhyNot = "the app may still be running the attempt for another " + display.Span(display.MayRunFor(e))
		default:
			ch.WhyNot = e.NotAllowed[label.Name]
		}
	}
	return ch
}

// only returns the choices without the other actions, if action deletes data and is among them.
func (c choices) only(action admin.Action) (_ choices, ok bool) {
	i := slices.IndexFunc(c.Dangerous, func(ch choice) bool { return ch.Name == action })
	if i < 0 || !deletesData(action) {
		return c, false
	}
	return choices{Dangerous: c.Dangerous[i : i+1]}, true
}

// choicesOnPage returns the choices for an event's own page. It omits Erase if the page has nothing
// to erase.
func choicesOnPage(h *admin.History) choices {
	all := choicesFor(h.Event)
	if !hasBodies(h) {
		all.Dangerous = slices.DeleteFunc(all.Dangerous, func(ch choice) bool { return ch.Name == admin.ActionErase })
	}
	return all
}

// hasBodies reports whether the event may have a stored request, or more of a response than its status.
func hasBodies(h *admin.History) bool {
	if h.Event.RequestStored || h.DeliveryLogError != "" {
		return true
	}
	if r := h.Response; r != nil && (r.Size > 0 || len(r.Header) > 0) {
		return true
	}
	return slices.ContainsFunc(h.Timeline, func(e admin.TimelineEntry) bool {
		r := e.Response
		return e.Unreadable || r != nil && (r.Stored > 0 || len(r.Header) > 0 || r.Summary != "")
	})
}
