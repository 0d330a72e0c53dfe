package dashboard

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"oncegate/admin"
	"oncegate/admin/display"
)

// refOf returns the form value that identifies an event and its current state. When the form
// is submitted, the value is computed again to detect whether the event has changed. The
// state is normally the claim's version. A pending event can get a new version while the
// operator is still typing, so its failure count is used instead.
//
// The value is short, because a page of them must fit in a URL.
func refOf(e *admin.Event) string {
	state := e.Version[:]
	if e.Status == admin.StatusPending {
		state = fmt.Appendf(nil, "%d %t", e.Failures, e.MayHaveEffect)
	}
	sum, encode := sha256.Sum256(state), base64.RawURLEncoding.EncodeToString
	return encode(e.Digest[:]) + "." + encode(sum[:6]) + "." + e.Scope
}

// parseRef returns the event that a value from refOf identifies, without a version.
func parseRef(text string) (ref admin.Ref, _ error) {
	fields := strings.SplitN(text, ".", 3)
	digest, err := base64.RawURLEncoding.DecodeString(fields[0])
	if err != nil || len(fields) != 3 || len(digest) != len(ref.Digest) {
		return ref, fmt.Errorf("a selected event is %w", admin.ErrQuery)
	}
	copy(ref.Digest[:], digest)
	ref.Scope = fields[2]
	return ref, nil
}

// A proposal describes the events that an operator is about to act on.
type proposal struct {
	Events  []admin.Event
	Changed []admin.Event // events that changed after they were shown, which are skipped
	More    bool          // more events match than one decision allows
	Form    url.Values
	Problem string
	ID      string // names the result, so that a form that is submitted twice acts once

	Kinds, Responses map[string]int
	Agent            bool        // at least one of the events runs with the PHP agent
	Choices          choices     // offered until the form has an action
	Plan             *admin.Plan // nil until then
}

// RetryWarning names the steps that a retry may repeat, or returns "".
func (p *proposal) RetryWarning() string { return display.RetryWarning(p.Events...) }

// Mixed reports whether the operator must confirm that one action suits events of several kinds.
func (p *proposal) Mixed() bool {
	return len(p.Kinds) > 1 && p.action() != admin.ActionErase // which does not affect whether an event runs
}

func (p *proposal) action() admin.Action { return admin.Action(p.Form.Get("action")) }

// propose reads the events that the form selects, by checkbox or by filter, and plans its action.
func (h *handler) propose(ctx context.Context, form url.Values) (p *proposal, err error) {
	p = &proposal{Form: form, ID: rand.Text(), Responses: map[string]int{}}
	if form.Has("matching") {
		err = p.find(ctx, h.Service, form.Get("matching"))
		if err == nil && form.Has("shown") {
			err = p.leaveOutSince(form.Get("shown"))
		}
	} else {
		err = p.read(ctx, h.Service, form["event"])
	}
	if err != nil {
		return nil, err
	}
	p.Choices = choicesFor(p.Events...)
	p.Agent = slices.ContainsFunc(h.Service.Scopes(), func(s admin.Scope) bool {
		return s.Agent && slices.ContainsFunc(p.Events, func(e admin.Event) bool { return e.Scope == s.Name })
	})
	kinds := display.Selection{}
	for i := range p.Events {
		e := &p.Events[i]
		kinds.Add(*e, describeKind)
		if e.LastError != "" && !e.Partial() {
			p.Responses[e.LastError]++
		}
	}
	p.Kinds = kinds.Counts()
	if p.action() != "" && len(p.Events) > 0 {
		p.Plan, err = h.Service.Plan(ctx, p.decision())
	}
	return p, err
}

// decision returns the form's decision, without the operator and the confirmations.
func (p *proposal) decision() admin.Decision {
	d := admin.Decision{Action: p.action(), Reason: strings.TrimSpace(p.Form.Get("reason"))}
	d.NextDelivery = p.Retries() && p.Form.Has("next_delivery")
	d.NoAgent = p.Retries() && p.Form.Has("without_agent")
	for i := range p.Events {
		d.Events = append(d.Events, p.Events[i].Ref())
	}
	return d
}

// describeKind returns the text that follows the status in the name of e's kind.
func describeKind(e *admin.Event) string {
	text := strings.TrimSuffix(": "+display.Cause(e.Status, e.Cause), ": ")
	if note := display.EffectNote(e); note != "" {
		text += ", and " + note
	}
	if e.Group != "" {
		text = fmt.Sprintf(" in group %s: %s", e.Group, display.GroupName(e.Attempts))
	}
	if e.InInbox {
		text += " (in the inbox)"
	}
	return text
}

func (p *proposal) find(ctx context.Context, service *admin.Service, listURL string) error {
	q, err := queryOfLink(listURL)
	if err != nil {
		return err
	}
	q.Limit = admin.MaxDecisionEvents
	q.After = ""
	page, err := service.Find(ctx, q)
	p.Events = p.action().Candidates(page.Events)
	p.More = page.More
	return err
}

// leaveOutSince moves events from p.Events to p.Changed if they changed after shown, the
// time at which the operator's list was loaded. It tolerates one second, because an event's
// times are computed from ages that the store reports, and so can be late by one round trip.
func (p *proposal) leaveOutSince(shown string) error {
	loaded, err := time.Parse(time.RFC3339, shown)
	if err != nil {
		return fmt.Errorf("the time of the list is %w", admin.ErrQuery)
	}
	p.Events = slices.DeleteFunc(p.Events, func(e admin.Event) bool {
		since := e.Changed
		if e.Status == admin.StatusPending { // see refOf
			since = e.FirstSeen
		}
		if since.Sub(loaded) <= time.Second {
			return false
		}
		p.Changed = append(p.Changed, e)
		return true
	})
	return nil
}

func (p *proposal) read(ctx context.Context, service *admin.Service, shown []string) (err error) {
	refs := make([]admin.Ref, len(shown))
	for i, text := range shown {
		if refs[i], err = parseRef(text); err != nil {
			return err
		}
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

func (p *proposal) title() string {
	if p.Plan == nil {
		return "Resolve " + display.Count(len(p.Events), "event", "events")
	}
	return display.Capital(p.Command())
}

func (p *proposal) view() *view {
	shown := &view{Template: "preview", Title: p.title(), Data: p}
	switch none := len(p.Events)+len(p.Changed) == 0; {
	case none && p.Form.Has("matching"):
		return notice(http.StatusConflict, "Nothing is left to confirm", "No events match the list's filters any more. The audit log shows who has resolved them.")
	case none:
		return notice(http.StatusBadRequest, "No event is selected", "Go back and select at least one event.")
	case len(p.Events) == 0:
		shown.Title = "Nothing is left to confirm"
		shown.Status = http.StatusConflict
		p.Problem = ""
	case p.Problem != "":
		shown.Status = http.StatusUnprocessableEntity
	}
	return shown
}

func (h *handler) preview(ctx context.Context, v *visit) (*view, error) {
	return h.showProposal(ctx, v.Form, "")
}

func (h *handler) showProposal(ctx context.Context, form url.Values, problem string) (*view, error) {
	p, err := h.propose(ctx, form)
	if err != nil {
		return nil, err
	}
	p.Problem = problem
	return p.view(), nil
}
