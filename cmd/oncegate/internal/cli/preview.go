package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"oncegate/admin"
	"oncegate/admin/display"
	"oncegate/lock"
)

// plan returns what the decision would do to events. If it would send a request, plan prefers the
// running oncegate, which can check more than this process.
func (r *decisionRun) plan(ctx context.Context, events []admin.Event) (plan *admin.Plan, err error) {
	ask := func(ctx context.Context, a adminAPI) (err error) {
		plan, err = a.Plan(ctx, r.decisionFor(events))
		return adminError(err)
	}
	sends := r.request.Action == admin.ActionRetry && !r.request.NextDelivery && slices.ContainsFunc(events, hasRequestToSend)
	if running := r.flags.adminFlags; sends && running.admin == "" && r.throughAPI(&running) == nil && r.withAdmin(ctx, &running, ask) == nil {
		return plan, nil
	}
	err = r.withAdmin(ctx, &r.flags.adminFlags, ask)
	return plan, err
}

// maxExamples limits a list of events in a plan, so that the plan and its question fit on a screen.
const maxExamples = 5

func (r *decisionRun) printNotes(notes []display.Note) {
	for _, note := range notes {
		fmt.Fprintln(r.stderr, printable(note.Text))
		for _, s := range note.Events[:min(len(note.Events), maxExamples)] {
			fmt.Fprintf(r.stderr, "  %s: %s\n", orDash(printable(s.Key)), display.SiblingStatus(s))
		}
		if more := len(note.Events) - maxExamples; more > 0 {
			fmt.Fprintf(r.stderr, "  and %d more; `oncegate events show KEY` lists an event's batch\n", more)
		}
	}
}

// printPlan describes a plan, and warns of what it may repeat.
func (r *decisionRun) printPlan(plan *admin.Plan, events []admin.Event) {
	r.printNotes(display.PlanNotes(plan))
	if warning := display.DuplicateWarning(plan, events); warning != "" {
		fmt.Fprintln(r.stderr, "warning:", warning)
	}
	r.warnOfRepeats(events)
}

func flagOf(need admin.Need) string { return "--" + strings.ReplaceAll(string(need), "_", "-") }

// preview lists the events that --yes would change, and says how.
func (r *decisionRun) preview(ctx context.Context, page *admin.Page) error {
	plan, err := r.plan(ctx, page.Events)
	if err != nil {
		return err
	}
	if err := r.printEventTable(page.Events, lastSeenColumn); err != nil {
		return err
	}
	r.printPlan(plan, page.Events)
	var notes []string
	for _, c := range display.Confirmations(plan) {
		notes = append(notes, fmt.Sprintf("%s Without %s, these are skipped.", c.Reason, flagOf(c.Need)))
	}
	if len(plan.Confirmed().Steps) < len(plan.Steps) && r.request.Action == admin.ActionRetry {
		notes = append(notes, "--yes checks each event again, and does not skip one whose obstacle has gone by then.")
	}
	kinds := r.countKinds(nil)
	notes = append(notes, kinds...)
	if len(kinds) > 1 {
		notes = append(notes, "these events differ; "+mixedAdvice)
	}
	selected := count(plan.Total(), "event")
	if all := plan.Total(admin.Needs()...); all > plan.Total() {
		selected += fmt.Sprintf(", or to %d with the flags above", all)
	}
	if page.More {
		selected = "all matching events, of which only the first " + count(len(page.Events), "event") + " are shown"
	}
	flags := "--yes"
	if r.needsUntil(page.Events) {
		flags = "--until " + r.queried.UTC().Format("2006-01-02T15:04:05.000Z") + " --yes"
	}
	notes = append(notes, fmt.Sprintf("nothing was changed; add %s to apply %s to %s", flags, r.request.Action, selected))
	_, err = fmt.Fprintln(r.stderr, strings.Join(notes, "\n"))
	return err
}

// decideOne says what the decision does to the only element of events, asks for any confirmation,
// and applies the decision. It fails if the event changes in the meantime.
func (r *decisionRun) decideOne(ctx context.Context, events []admin.Event) error {
	plan, err := r.plan(ctx, events)
	if err != nil {
		return err
	}
	e := &events[0]
	if refusal := plan.Steps[0].Refusal; refusal != "" {
		return r.reject(e, refusal)
	}
	if lacking := display.Confirmations(plan); r.flags.yes && len(lacking) > 0 {
		r.printNotes(slices.DeleteFunc(display.PlanNotes(plan), func(n display.Note) bool { return n.Events == nil }))
		return r.reject(e, advice(lacking))
	}
	r.printPlan(plan, events)
	if !r.flags.yes {
		if err := r.confirm(e, plan); err != nil {
			return err
		}
	}
	plan.Confirm(&r.request, admin.NeedBatch)
	if r.request.Action == admin.ActionRetry {
		r.retries.add(events)
		return r.retryQueued(ctx)
	}
	return r.withAdmin(ctx, &r.flags.adminFlags, func(ctx context.Context, a adminAPI) error { return r.apply(ctx, a, events) })
}

// reject reports that the decision was not submitted for e.
func (r *decisionRun) reject(e *admin.Event, why string) error {
	return r.report(&admin.Outcome{Scope: e.Scope, Key: e.Key, Code: "rejected", Error: "rejected: " + why})
}

// advice explains the confirmations that the retry of one event lacks, and names their flags.
func advice(lacking []display.Confirmation) string {
	var reasons, flags []string
	for _, c := range lacking {
		reasons = append(reasons, c.Reason)
		flags = append(flags, flagOf(c.Need))
	}
	return strings.Join(reasons, " ") + " Nothing was changed; to retry it anyway, pass " + strings.Join(flags, " ")
}

// confirm asks the user if the plan could repeat an event's work, or deletes the request of an
// unfinished event. It returns an error unless the decision may go ahead. The prompt has no time limit.
func (r *decisionRun) confirm(e *admin.Event, plan *admin.Plan) error {
	var risks, flags []string
	if r.mayDuplicate(*e) {
		risk := fmt.Sprintf("is %s and may already have taken effect", e.Status)
		if e.Partial() {
			risk = "stopped halfway"
		}
		if e.Crashed() {
			fmt.Fprintln(r.stderr, display.Cause(e.Status, lock.CauseCrashed)+".")
		}
		risks, flags = append(risks, risk), append(flags, "--yes")
	}
	for _, c := range display.Confirmations(plan) {
		if c.Need != admin.NeedBatch {
			return &usageError{errors.New(advice(display.Confirmations(plan)))}
		}
		risks = append(risks, "shares its request with "+count(len(plan.Siblings(admin.FateHeld)), "held or dead event"))
		flags = append(flags, flagOf(c.Need))
	}
	if stranded := plan.Siblings(admin.FateStranded); len(stranded) > 0 && r.interactive {
		risks = append(risks, "stores the only request of "+count(len(stranded), "other event"))
	}
	if plan.Steps[0].LosesRequest && r.interactive {
		risks = append(risks, "is unfinished")
	}
	if len(risks) == 0 {
		return nil
	}
	warning := fmt.Sprintf("event %s %s", printable(e.Key), strings.Join(risks, ", and "))
	if !r.interactive {
		return &usageError{fmt.Errorf("%s; nothing was changed. Check the app, then pass %s to retry it anyway", warning, strings.Join(flags, " "))}
	}
	fmt.Fprintf(r.stderr, "The %s. Continue? [y/N] ", warning)
	line, err := bufio.NewReader(r.stdin).ReadString('\n')
	if reply := strings.ToLower(strings.TrimSpace(line)); err != nil || reply != "y" && reply != "yes" {
		return errors.New(string(r.request.Action) + " cancelled; nothing was changed")
	}
	return nil
}
