package display

import (
	"cmp"
	"strings"

	"oncegate/admin"
)

// An ActionLabel is the text that the dashboard shows for an action: a short label and a
// description of its effect.
type ActionLabel struct {
	Name          admin.Action
	Label, Effect string
}

// ActionLabels returns the actions to offer for events inside or outside the inbox.
func ActionLabels(inInbox bool) []ActionLabel {
	if inInbox {
		return []ActionLabel{
			{admin.ActionMarkDone, "It took effect: mark as done", "The event leaves the inbox and is not sent to the app again."},
			{admin.ActionRetry, "It did not: retry", "The inbox sends the event as soon as possible. A pause or an earlier event for the same object still delays it."},
			{admin.ActionDiscard, "It is not needed: discard", "The only copy of the event is deleted and is not sent to the app."},
		}
	}
	return []ActionLabel{
		{admin.ActionMarkDone, "It took effect: mark as done", "Later deliveries receive a 200 and do not reach the app."},
		{admin.ActionRetry, "It did not: retry", "Sends the stored request to the app. If there is none, allows the next delivery."},
		{admin.ActionErase, "Erase stored bodies", "Permanently deletes the request and responses. Duplicates are still recognized."},
		{admin.ActionForget, "Forget the event", "Permanently deletes the key, tags, response and log entries. A later delivery runs as a new event."},
	}
}

// subcommand returns the arguments of `oncegate events` that perform an action.
func subcommand(action admin.Action) string {
	if action == admin.ActionForget {
		return "erase --forget"
	}
	return string(action)
}

// AvailableActions returns a sentence that lists the commands available for an event.
func AvailableActions(e *admin.Event) string {
	var commands []string
	for _, action := range e.Allowed {
		commands = append(commands, subcommand(action))
	}
	for _, action := range e.AllowedWithForce {
		commands = append(commands, subcommand(action)+" --force")
	}
	return "Available actions: " + cmp.Or(strings.Join(commands, ", "), "none") + "."
}
