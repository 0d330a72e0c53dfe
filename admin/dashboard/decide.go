package dashboard

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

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

// refOf returns the form value that identifies an event and its current state. When the form
// is submitted, the value is computed again to detect whether the event has changed. The
// state is normally the claim's version. A pending event can get a new version while the
// operator is still typing, so its failure count is used instead.
func refOf(e *admin.Event) string {
	if e.Status == admin.StatusPending {
		return fmt.Sprintf("%s accepted-%d-%t %s", e.Digest, e.Failures, e.MayHaveEffect, e.Scope)
	}
	return fmt.Sprintf("%s %x %s", e.Digest, e.Version[:], e.Scope)
}

// A proposal describes the events that an operator is about to act on.
type proposal struct {
	Events  []admin.Event
	Changed []admin.Event // events that changed after they were shown, which are skipped
	More    bool          // more events match than one decision allows
	Form    url.Values
	Problem string

	Choices                choices
	Kinds, Responses       map[string]int
	Early, Done, GivenUp   int
	MayDuplicate, Sendable int
	Agent                  bool // at least one of the events runs with the PHP agent
}

// An option is the template data for the radio button of one action.
type option struct {
	Choice   choice
	Proposal *proposal
}

// Option returns the template data for ch's radio button.
func (p *proposal) Option(ch choice) option { return option{ch, p} }

// RetryWarning names the steps that a retry may repeat, or returns "".
func (p *proposal) RetryWarning() string { return display.RetryWarning(p.Events...) }

// propose reads the events that the form selects, by checkbox or by filter.
func (h *handler) propose(ctx context.Context, form url.Values) (p *proposal, err error) {
	p = &proposal{Form: form, Kinds: map[string]int{}, Responses: map[string]int{}}
	if form.Has("matching") {
		err = p.find(ctx, h.Service, form.Get("matching"))
		if shown, err := time.Parse(time.RFC3339, form.Get("shown")); err == nil {
			p.leaveOutSince(shown)
		}
	} else {
		err = p.read(ctx, h.Service, form["event"])
	}
	p.Choices = choicesFor(p.Events...)
	p.Agent = slices.ContainsFunc(h.Service.Scopes(), func(s admin.Scope) bool {
		return s.Agent && slices.ContainsFunc(p.Events, func(e admin.Event) bool { return e.Scope == s.Name })
	})
	for i := range p.Events {
		e := &p.Events[i]
		kind := strings.TrimSuffix(string(e.Status)+": "+display.Cause(e.Status, e.Cause), ": ")
		if note := display.EffectNote(e); note != "" {
			kind += ", and " + note
		}
		if e.Group != "" {
			kind = fmt.Sprintf("%s in group %s: %s", e.Status, e.Group, display.GroupName(e.Attempts))
		}
		if e.InInbox {
			kind += " (in the inbox)"
		}
		p.Kinds[kind]++
		if e.LastError != "" && !e.Partial() {
			p.Responses[e.LastError]++
		}
		if len(e.AllowedWithForce) > 0 {
			p.Early++
		}
		if e.Status == admin.StatusDone {
			p.Done++
		}
		if e.RetryMayDuplicate {
			p.MayDuplicate++
		}
		if e.RetryMethod == admin.RetrySend {
			p.Sendable++
		}
		if display.GivenUp(e) {
			p.GivenUp++
		}
	}
	return p, err
}

func (p *proposal) find(ctx context.Context, service *admin.Service, listURL string) error {
	u, err := url.Parse(listURL)
	if err != nil {
		return fmt.Errorf("the filter is %w", admin.ErrQuery)
	}
	q, err := queryOf(u.Path, u.Query())
	if err != nil {
		return err
	}
	q.Limit = admin.MaxDecisionEvents
	q.After = ""
	page, err := service.Find(ctx, q)
	p.Events = page.Events
	p.More = page.More
	return err
}

// leaveOutSince moves events from p.Events to p.Changed if they changed after shown, the
// time at which the operator's list was loaded. It tolerates one second, because an event's
// times are computed from ages that the store reports, and so can be late by one round trip.
func (p *proposal) leaveOutSince(shown time.Time) {
	p.Events = slices.DeleteFunc(p.Events, func(e admin.Event) bool {
		since := e.Changed
		if e.Status == admin.StatusPending { // see refOf
			since = e.FirstSeen
		}
		if since.Sub(shown) <= time.Second {
			return false
		}
		p.Changed = append(p.Changed, e)
		return true
	})
}

func (p *proposal) read(ctx context.Context, service *admin.Service, shown []string) error {
	refs := make([]admin.Ref, len(shown))
	for i, text := range shown {
		fields := strings.Fields(text)
		if len(fields) != 3 || refs[i].Digest.UnmarshalText([]byte(fields[0])) != nil {
			return fmt.Errorf("a selected event is %w", admin.ErrQuery)
		}
		refs[i].Scope = fields[2]
	}
	events, err := service.Events(ctx, refs)
	for i := range events {
		if refOf(&events[i]) == shown[i] {
			p.Events = append(p.Events, events[i])
		} else {
			p.Changed = append(p.Changed, events[i])
		}
	}
	return err
}

func (p *proposal) view() *view {
	shown := &view{Template: "preview", Title: "Resolve " + display.Count(len(p.Events), "event", "events"), Data: p}
	switch {
	case len(p.Events)+len(p.Changed) == 0:
		return notice(http.StatusBadRequest, "No event is selected", "Go back and select at least one event.")
	case len(p.Events) == 0:
		shown.Title = "Nothing was changed"
		shown.Status = http.StatusConflict
	case p.Problem != "":
		shown.Status = http.StatusUnprocessableEntity
	}
	return shown
}

func (h *handler) preview(ctx context.Context, v *visit) (*view, error) {
	p, err := h.propose(ctx, v.PostForm)
	return p.view(), err
}

// decision builds a Decision from the form, or returns a message about missing input.
func (p *proposal) decision(who string) (d admin.Decision, problem string) {
	d = admin.Decision{Action: admin.Action(p.Form.Get("action")), Who: who, Reason: strings.TrimSpace(p.Form.Get("reason"))}
	retry := d.Action == admin.ActionRetry
	d.Force = retry && p.Form.Has("force")
	d.NextDelivery = retry && p.Form.Has("next_delivery")
	d.NoAgent = retry && p.Form.Has("without_agent")
	switch {
	case d.Action == "" || d.Reason == "":
		return d, "Choose an action and give a reason."
	case len(p.Kinds) > 1 && !p.Form.Has("mixed"):
		return d, "These events ended in different ways. Resolve one group at a time, or " +
			"confirm that the same action is right for all of them."
	case retry && p.Early > 0 && !d.Force:
		return d, "The app may still be running the last attempt. Wait, or confirm that it has stopped."
	}
	for i := range p.Events {
		d.Events = append(d.Events, p.Events[i].Ref())
	}
	return d, ""
}

func (h *handler) decide(ctx context.Context, v *visit) (*view, error) {
	v.PostForm.Del("matching") // act only on the events that the preview listed
	p, err := h.propose(ctx, v.PostForm)
	if err != nil || len(p.Events) == 0 {
		return p.view(), err
	}
	var d admin.Decision
	d, p.Problem = p.decision(v.who())
	if p.Problem != "" {
		return p.view(), nil
	}
	outcomes, err := h.Service.Decide(ctx, d)
	if err != nil {
		return nil, err
	}
	var good, bad []admin.Outcome
	for i, o := range outcomes {
		o.Key = p.Events[i].Key
		if o.Succeeded() {
			good = append(good, o)
		} else {
			bad = append(bad, o)
		}
	}
	all := len(outcomes) + len(p.Changed)
	tone, verb := "good", "succeeded"
	// A handler can skip the missing work of a partial event and still succeed.
	if slices.ContainsFunc(p.Events, admin.Event.Partial) && d.Action == admin.ActionRetry && len(good) > 0 {
		tone, verb = "warn", "retried; check the steps"
	}
	if len(good) < all {
		tone = "bad"
	}
	title := fmt.Sprintf("%s: %d of %d %s", display.Capital(string(d.Action)), len(good), all, verb)
	return &view{Template: "decided", Title: title, Data: struct {
		Outcomes []admin.Outcome
		Changed  []admin.Event
		Tone     string
	}{append(bad, good...), p.Changed, tone}}, nil
}
