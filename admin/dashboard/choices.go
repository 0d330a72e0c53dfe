package dashboard

import (
	"slices"

	"oncegate/admin"
	"oncegate/admin/display"
)

// choices lists the actions that at least one of the selected events allows. An action is
// dangerous if it deletes data, forces a retry, or changes only finished events. Those actions
// are shown separately, so that nobody picks one by accident.
type choices struct {
	Ordinary, Dangerous []display.ActionLabel
}

func choicesFor(events ...admin.Event) (all choices) {
	finished := !slices.ContainsFunc(events, func(e admin.Event) bool { return e.WaitingFor != "" })
	for _, ch := range display.ActionLabels() {
		allowed := slices.ContainsFunc(events, func(e admin.Event) bool { return slices.Contains(e.Allowed, ch.Name) })
		forced := slices.ContainsFunc(events, func(e admin.Event) bool { return slices.Contains(e.AllowedWithForce, ch.Name) })
		if !allowed && !forced {
			continue
		}
		if slices.ContainsFunc(events, admin.Event.Partial) {
			ch = ch.ForPartial()
		}
		switch retry := ch.Name == admin.ActionRetry; {
		case retry && finished:
			ch.Label = "Run again"
			ch.Effect = "Lets a finished event reach the app again. If the event has already taken effect, it may do so a second time."
		case retry && !allowed:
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

// choicesOnPage returns the choices for an event's own page. It omits Erase if the page has nothing
// to erase.
func choicesOnPage(h *admin.History) choices {
	all := choicesFor(h.Event)
	if !hasBodies(h) {
		all.Dangerous = slices.DeleteFunc(all.Dangerous, func(ch display.ActionLabel) bool { return ch.Name == admin.ActionErase })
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
