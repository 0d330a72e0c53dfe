package dashboard

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"oncegate/admin"
	"oncegate/admin/display"
	"oncegate/lock"
)

// The methods in this file are for a proposal that has a Plan.

// Retries reports whether the action is a retry.
func (p *proposal) Retries() bool { return p.action() == admin.ActionRetry }

// Deletes reports whether the action deletes data.
func (p *proposal) Deletes() bool { return deletesData(p.action()) }

// Notes describes the plan.
func (p *proposal) Notes() []display.Note { return display.PlanNotes(p.Plan) }

// Accepted returns the events that the plan does not refuse. Only they can be confirmed, because the
// page does not say what the decision would do to the others.
func (p *proposal) Accepted() (events []admin.Event) {
	for i := range p.Plan.Steps {
		if p.Plan.Steps[i].Refusal == "" {
			events = append(events, p.Events[i])
		}
	}
	return events
}

// Command names the action and the number of its events, such as "retry 3 events".
func (p *proposal) Command() string {
	total := p.Plan.Total(admin.Needs()...)
	events := display.Count(total, "event", "events")
	switch {
	case total == 0:
		return "nothing can be changed"
	case slices.ContainsFunc(p.Confirmations(), func(c confirmation) bool { return !c.Required && p.Plan.Count(c.Need) > 0 }):
		events = "up to " + events
	}
	switch p.action() {
	case admin.ActionMarkDone:
		return "mark " + events + " as done"
	case admin.ActionErase:
		return "erase the stored bodies of " + events
	}
	return string(p.action()) + " " + events
}

// DuplicateWarning warns about the events that a retry may make take effect twice, or returns "".
func (p *proposal) DuplicateWarning() string { return display.DuplicateWarning(p.Plan, p.Events) }

// Sendable returns the number of events that have a stored request for a retry to send.
func (p *proposal) Sendable() (n int) {
	for i := range p.Events {
		if p.Events[i].RetryMethod == admin.RetrySend {
			n++
		}
	}
	return n
}

// A confirmation is a checkbox, which is never checked at first.
type confirmation struct {
	display.Confirmation
	Required bool // without it, the decision would change nothing
}

// Confirmations returns the checkboxes for what the plan needs.
func (p *proposal) Confirmations() (boxes []confirmation) {
	for _, c := range display.Confirmations(p.Plan) {
		others := slices.DeleteFunc(admin.Needs(), func(need admin.Need) bool { return need == c.Need })
		box := confirmation{Confirmation: c, Required: p.Plan.Total(others...) == 0}
		if !box.Required {
			box.Reason += " Otherwise these are skipped."
		}
		boxes = append(boxes, box)
	}
	// A retry that only ends a delay needs no new signature, but can take one.
	if p.Plan.Count(admin.NeedResign) == 0 && slices.ContainsFunc(p.Plan.Steps, func(s admin.Step) bool { return s.Unverified }) {
		boxes = append(boxes, confirmation{Confirmation: display.Confirmation{Need: admin.NeedResign, Label: display.NeedLabels[admin.NeedResign]}})
	}
	return boxes
}

// Shown returns a form value for each step of a retry that can be confirmed. The form submits them, so
// that the retry is limited to what its page has described.
func (p *proposal) Shown() (values []string) {
	for i := range p.Plan.Steps {
		if s := &p.Plan.Steps[i]; s.Refusal == "" && p.Retries() {
			fields := []string{stepID(s)}
			for _, need := range s.Needs {
				fields = append(fields, string(need))
			}
			values = append(values, strings.Join(fields, " "))
		}
	}
	return values
}

// stepID returns a short value that changes with the step's event and method, and with the siblings
// that it sends. It must not change if the operator checks without_agent, which can set Widens.
func stepID(s *admin.Step) string {
	hash := sha256.New()
	fmt.Fprintln(hash, s.Scope, s.Digest, s.RetryMethod)
	for _, sibling := range s.Batch {
		if s.RetryMethod == admin.RetrySchedule && sibling.Fate == admin.FateRuns {
			sibling.Version = lock.None // the inbox changes it, and the retry does not depend on it
		}
		if sibling.IsSent() {
			fmt.Fprintln(hash, sibling.Ref, sibling.Fate)
		}
	}
	return hex.EncodeToString(hash.Sum(nil)[:12])
}

// shownPlan returns the steps of the current plan that the form's page has described, with the needs
// that they had there.
func (p *proposal) shownPlan() *admin.Plan {
	if !p.Form.Has("step") {
		return p.Plan
	}
	shown := map[string][]string{}
	for _, value := range p.Form["step"] {
		id, needs, _ := strings.Cut(value, " ")
		shown[id] = strings.Fields(needs)
	}
	plan := &admin.Plan{Action: p.Plan.Action}
	for _, s := range p.Plan.Steps {
		if needs, ok := shown[stepID(&s)]; ok {
			s.Needs = slices.DeleteFunc(admin.Needs(), func(need admin.Need) bool { return !slices.Contains(needs, string(need)) })
			plan.Steps = append(plan.Steps, s)
		}
	}
	return plan
}

// leftUnchecked returns, for each event that the form excludes, the name of a box that it needs.
func (p *proposal) leftUnchecked() map[lock.Cursor]string {
	names := map[lock.Cursor]string{}
	for _, s := range p.shownPlan().Steps {
		if i := slices.IndexFunc(s.Needs, func(need admin.Need) bool { return !p.Form.Has(string(need)) }); i >= 0 {
			names[s.Cursor()], _, _ = strings.Cut(display.NeedLabels[s.Needs[i]], ":")
		}
	}
	return names
}

// confirmed returns the decision with the form's confirmations, or a message about missing input.
func (p *proposal) confirmed(who string) (d admin.Decision, problem string) {
	d = p.decision()
	d.Who = who
	switch {
	case d.Action == "" || d.Reason == "":
		return d, "Choose an action and give a reason."
	case p.Mixed() && !p.Form.Has("mixed"):
		return d, "These events ended in different ways. Resolve one group at a time, or " +
			"confirm that the same action is right for all of them."
	}
	for _, c := range p.Confirmations() {
		if c.Required && !p.Form.Has(string(c.Need)) {
			return d, c.Reason + " Confirm that below, or go back."
		}
	}
	p.shownPlan().Confirm(&d, p.given()...)
	if p.Retries() {
		// Without a version, the retry skips these events, and counts them in the audit log.
		for i := range p.Changed {
			d.Events = append(d.Events, admin.Ref{Scope: p.Changed[i].Scope, Digest: p.Changed[i].Digest})
		}
	}
	return d, ""
}

// given returns the confirmations that the operator has checked.
func (p *proposal) given() []admin.Need {
	return slices.DeleteFunc(admin.Needs(), func(need admin.Need) bool { return !p.Form.Has(string(need)) })
}
