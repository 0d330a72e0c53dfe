package display

import (
	"cmp"
	"strings"

	"oncegate/admin"
)

// An ActionLabel is the text of the dashboard's button for an action. Effect is true of every
// event; [PlanNotes] has what depends on the event.
type ActionLabel struct {
	Name          admin.Action
	Label, Effect string
}

// ActionLabels returns the labels of all actions.
func ActionLabels() []ActionLabel {
	return []ActionLabel{
		{admin.ActionMarkDone, "It took effect: mark as done", "Records that the event took effect, and sends nothing."},
		{admin.ActionRetry, "It did not: retry", "Lets the event run again."},
		{admin.ActionDiscard, "It is not needed: discard", "Deletes the event from the inbox without sending it."},
		{admin.ActionErase, "Erase stored bodies", "Deletes the event's stored request and responses."},
		{admin.ActionForget, "Forget the event", "Deletes the event's key, tags, response and log entries."},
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
