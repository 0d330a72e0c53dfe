package display

import (
	"fmt"
	"slices"
	"strings"

	"oncegate/admin"
	"oncegate/transport/agentproto"
)

// A Fact is one labeled line of a summary.
type Fact struct{ Label, Text string }

// String returns the fact as a sentence.
func (f Fact) String() string { return f.Label + ": " + f.Text + "." }

func isWork(s agentproto.Step) bool { return s.TookEffect() || s.InDoubt() }

func anyInterrupted(all agentproto.Attempts) bool {
	return slices.ContainsFunc(all, func(a agentproto.Attempt) bool { return a.Ending == agentproto.EndInterrupted })
}

// mayLackSteps reports whether the attempts may have done more than they list.
func mayLackSteps(all agentproto.Attempts) bool {
	return len(all) == 0 || anyInterrupted(all) || slices.ContainsFunc(all, func(a agentproto.Attempt) bool { return a.Omitted > 0 })
}

// Progress lists what is known about the work of an event that stopped halfway.
func Progress(all agentproto.Attempts) (facts []Fact) {
	all = all.Partial()
	add := func(label string, keep func(agentproto.Step) bool) {
		if text := all.Steps().Where(keep).Join(agentproto.Step.Action); text != "" {
			facts = append(facts, Fact{label, text})
		}
	}
	add("Took effect", agentproto.Step.TookEffect)
	add("Rolled back", func(s agentproto.Step) bool { return s.Result == agentproto.StepRolledBack })
	add("Uncertain", agentproto.Step.InDoubt)
	add("Rejected", func(s agentproto.Step) bool { return s.Result == agentproto.StepRejected })
	add("Not sent", func(s agentproto.Step) bool { return s.Result == agentproto.StepNotSent })

	rest := "did not run, because of the exception"
	switch {
	case mayLackSteps(all):
		rest = "may have happened, because the list of steps may be incomplete"
	case all.Last().Ending != agentproto.EndThrew:
		rest = "may have been skipped, because the handler reported a failure"
	}
	return append(facts, Fact{"The rest", rest})
}

// Repair tells an operator how to finish an event that stopped halfway.
func Repair(all agentproto.Attempts) string {
	const finish = "do the missing steps by hand, and mark the event as done."
	all = all.Partial()
	switch {
	case mayLackSteps(all):
		return "Check whether each of the handler's other steps took effect. Then " + finish
	case slices.ContainsFunc(all.Steps(), agentproto.Step.InDoubt):
		return "Check whether each uncertain step took effect. Then " + finish
	}
	return Capital(finish)
}

// Cure names a change that would keep such events from being held, or returns "".
func Cure(all agentproto.Attempts) string {
	all = all.Partial()
	if mayLackSteps(all) {
		return ""
	}
	steps := all.Steps()
	failedOutside := func(s agentproto.Step) bool { return s.Failed() && s.Kind != agentproto.StepWrite }
	if failed := steps.Where(failedOutside); len(failed) > 0 {
		switch first := failed[0]; {
		case !slices.ContainsFunc(steps, agentproto.Step.TookEffect):
			return ""
		case first.Kind == agentproto.StepMail:
			return "To prevent this, queue the mail, so that it is retried on its own."
		case first.Kind == agentproto.StepCall, first.Kind == agentproto.StepRead:
			return "To prevent this, move the call to " + first.Name + " into its own job, so that it cannot stop the other steps."
		default:
			return ""
		}
	}
	work := steps.Where(isWork)
	if len(work) == 0 || slices.ContainsFunc(work, func(s agentproto.Step) bool { return s.Kind != agentproto.StepWrite }) {
		return ""
	}
	const rollBack = "If the handler uses only PostgreSQL or MariaDB, the experimental `agent: transaction` rolls such writes back. " +
		"It can also make pages fail, so read docs/guides/failures.md first. "
	oneTable := !slices.ContainsFunc(work, func(s agentproto.Step) bool { return s.Name != work[0].Name })
	if oneTable && work[0].Verb == "insert" {
		return rollBack + fmt.Sprintf("If %[1]s is only a log that the handler never reads, set `ignore_tables: [%[1]s]` instead.", work[0].Name)
	}
	return rollBack + "If every handler on this route is safe to repeat, and none skips its work when it finds its own rows, " +
		"set `on_unknown: retry` instead."
}

// RetryWarning names the steps that a retry may repeat. It returns "" if none of the events
// stopped halfway.
func RetryWarning(events ...admin.Event) string {
	if !slices.ContainsFunc(events, admin.Event.Partial) {
		return ""
	}
	var all agentproto.Attempts
	for i := range events {
		all = append(all, events[i].Attempts.Partial()...)
	}
	var repeats []string
	if listed := all.Steps().Where(isWork); len(listed) > 0 {
		repeats = append(repeats, listed.String())
	}
	if mayLackSteps(all) {
		repeats = append(repeats, "any step that was not recorded")
	}
	if len(repeats) == 0 {
		return "A retry runs the handler from the start. None of the recorded steps took effect."
	}
	return "A retry runs the handler from the start, and may repeat: " + strings.Join(repeats, ", and ") +
		". The handler may instead find its earlier changes and skip the missing steps."
}

// Failure describes how an attempt failed, such as "POST api.example (uncertain: timed out),
// ConnectionException". It never contains the exception's message.
func Failure(a agentproto.Attempt) string {
	ending := "the handler reported a failure"
	failed := a.Steps.Where(agentproto.Step.Failed).String()
	switch {
	case a.Ending == agentproto.EndInterrupted:
		ending = "interrupted"
	case a.Exception != nil && failed != "":
		ending = shortClass(a.Exception.Class)
	case a.Exception != nil:
		ending = shortClass(a.Exception.Class) + " at " + Place(a.Exception.File, a.Exception.Line)
	}
	return strings.TrimPrefix(failed+", "+ending, ", ")
}

// GroupName describes a group of events that stopped halfway, given the attempts of any of them.
func GroupName(all agentproto.Attempts) string {
	all = all.Partial()
	name := Failure(all.Last())
	if done := all.Steps().Where(func(s agentproto.Step) bool { return isWork(s) && !s.Failed() }); len(done) > 0 {
		name += "; also ran: " + done.String()
	}
	return name
}

// ForPartial returns the label to use if an event stopped halfway. The usual labels assume that
// it took effect either completely or not at all.
func (l ActionLabel) ForPartial() ActionLabel {
	switch l.Name {
	case admin.ActionMarkDone:
		l.Label = "Every step is complete: mark as done"
	case admin.ActionRetry:
		l.Label = "Retry from the start"
	}
	return l
}

// GroupFlags returns the flags of `oncegate events` that select a group.
func GroupFlags(g *admin.Group) string {
	flags := fmt.Sprintf("--scope=%s --status=%s", admin.ShellWord(g.Scope), g.Status)
	if g.ID != "" {
		return flags + " --group=" + g.ID
	}
	return fmt.Sprintf("%s --cause=%s --may-have-effect=%s", flags, g.Cause, g.MayHaveEffect)
}

// HeldAdvice returns the next step for the held events of one scope.
func HeldAdvice(groups []admin.Group) string {
	switch {
	case !slices.ContainsFunc(groups, func(g admin.Group) bool { return g.ID != "" }):
		return "Check in the app which of the handler's steps took effect. Retry an event if none did, and mark it as done once all have."
	case len(groups) > 1:
		return "For each event, check which of the handler's steps took effect. Then do the missing steps by hand, and mark it as done."
	}
	attempts := groups[0].Attempts
	var sentences []string
	for _, fact := range Progress(attempts) {
		sentences = append(sentences, fact.String())
	}
	sentences = append(sentences, Repair(attempts), Cure(attempts))
	return strings.TrimSpace(strings.Join(sentences, " "))
}
