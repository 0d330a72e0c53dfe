package dashboard

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"oncegate/admin"
	"oncegate/admin/display"
)

// decision builds a Decision from the form, or returns a message about missing input.
func (p *proposal) decision(who string) (d admin.Decision, problem string) {
	d = admin.Decision{Action: p.action(), Who: who, Reason: strings.TrimSpace(p.Form.Get("reason"))}
	retry := d.Action == admin.ActionRetry
	d.Force = retry && p.Form.Has("force")
	d.NextDelivery = retry && p.Form.Has("next_delivery")
	d.NoAgent = retry && p.Form.Has("without_agent")
	switch {
	case d.Action == "" || d.Reason == "":
		return d, "Choose an action and give a reason."
	case p.Mixed() && !p.Form.Has("mixed"):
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

// quickDecision is how long the POST of a decision waits for its result. After that, the browser
// is sent to a page that shows the progress.
const quickDecision = 3 * time.Second

func (h *handler) decide(ctx context.Context, v *visit) (*view, error) {
	form := v.PostForm
	id := form.Get("id")
	if len(id) != len(rand.Text()) {
		id = rand.Text()
	}
	r := h.results.get(id)
	if r == nil {
		p, err := h.propose(ctx, form)
		if err != nil {
			return nil, err
		}
		if len(p.Events) == 0 {
			shown := p.view()
			shown.Title = "Nothing was changed"
			return shown, nil
		}
		d, problem := p.decision(v.who())
		if problem != "" {
			return v.redirect(h.results.keep(h.rejectedForm(p.Form, problem)).url())
		}
		if r = h.start(id, p, d); r == nil {
			return notice(http.StatusServiceUnavailable, "Nothing was changed", "This replica is stopping, or is busy with other decisions. Go back and try again later."), nil
		}
	}
	select {
	case <-r.done:
	case <-time.After(quickDecision):
	case <-ctx.Done():
	}
	return v.redirect(r.url())
}

// rejectedForm returns a screen that shows the confirmation again, with the operator's input and
// the events' current state.
func (h *handler) rejectedForm(form url.Values, problem string) screen {
	return func(ctx context.Context, _ *visit) (*view, error) {
		p, err := h.propose(ctx, form)
		p.Problem = problem
		return p.view(), err
	}
}

// A progress is the template data for a decision that is still running.
type progress struct {
	ID      string
	Summary display.Summary // of the events that have been handled
	Total   int
	Sends   bool // the decision sends stored requests
}

func (p progress) view(action admin.Action) *view {
	title := fmt.Sprintf("%s: %s of %s handled", display.Capital(string(action)), display.Grouped(int64(p.Summary.Total())), display.Count(p.Total, "event", "events"))
	return &view{Template: "progress", Title: title, Live: true, Data: p}
}

// start applies d in the background, and returns its result. See [results.start].
func (h *handler) start(id string, p *proposal, d admin.Decision) *result {
	var current atomic.Pointer[view]
	state := progress{ID: id, Total: len(d.Events), Sends: d.Action == admin.ActionRetry && !d.NextDelivery && p.Sendable > 0}
	current.Store(state.view(d.Action))
	d.Progress = func(outcomes []admin.Outcome) {
		for i := range outcomes {
			state.Summary.Add(&outcomes[i])
		}
		current.Store(state.view(d.Action))
	}
	show := func(context.Context, *visit) (*view, error) { return new(*current.Load()), nil }
	return h.results.start(id, show, func(ctx context.Context) {
		outcomes, err := h.Service.Decide(ctx, d)
		h.cache.clear()
		if err != nil {
			current.Store(h.actionFailed("Nothing was changed", err))
			return
		}
		current.Store(p.decided(d.Action, outcomes))
	})
}

// decided returns the result of a decision about p.Events.
func (p *proposal) decided(action admin.Action, outcomes []admin.Outcome) *view {
	summary := display.Summary{Skipped: len(p.Changed)}
	var unfinished, finished []admin.Outcome
	for i, o := range outcomes {
		summary.Add(&o)
		o.Key = p.Events[i].Key
		if action == admin.ActionForget && o.Applied() {
			o.Key = ""
		}
		if o.Succeeded() && !o.AwaitsDelivery() {
			finished = append(finished, o)
		} else {
			unfinished = append(unfinished, o)
		}
	}
	title, tone := display.Capital(string(action))+": "+summary.String(), "good"
	if summary.NotSent > 0 {
		tone = "warn"
	}
	// A handler can skip the missing work of a partial event and still succeed.
	if slices.ContainsFunc(p.Events, admin.Event.Partial) && action == admin.ActionRetry && summary.Succeeded > 0 {
		title, tone = title+"; check the steps", "warn"
	}
	if summary.Failed+summary.Skipped > 0 {
		tone = "bad"
	}
	return &view{Template: "decided", Title: title, Data: struct {
		Outcomes      []admin.Outcome
		Changed       []admin.Event
		Tone, Warning string
	}{append(unfinished, finished...), p.Changed, tone, summary.AuditWarning()}}
}
