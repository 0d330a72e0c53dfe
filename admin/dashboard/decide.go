package dashboard

import (
	"cmp"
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
	"oncegate/lock"
)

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
		d, problem := p.confirmed(v.who())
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
	return func(ctx context.Context, _ *visit) (*view, error) { return h.showProposal(ctx, form, problem) }
}

// A progress is the template data for a decision that is still running.
type progress struct {
	ID          string
	Who, Reason string
	Summary     display.Summary // of the events that have been handled
	Total       int             // the selected events, and the siblings that run with them
	Sends       bool            // the decision sends stored requests
}

func (p progress) view(name string) *view {
	title := fmt.Sprintf("%s: %s of %s handled", name, display.Grouped(int64(p.Summary.Total())), display.Count(p.Total, "event", "events"))
	return &view{Template: "progress", Title: title, Live: true, Data: p}
}

// start applies d in the background, and returns its result. See [results.start].
func (h *handler) start(id string, p *proposal, d admin.Decision) *result {
	var current atomic.Pointer[view]
	plan := p.shownPlan().Confirmed(p.given()...)
	siblings := plan.Total() - len(plan.Steps)
	state := progress{ID: id, Who: d.Who, Reason: d.Reason, Total: len(d.Events) + siblings, Sends: p.Retries() && !d.NextDelivery && p.Sendable() > 0}
	name := strings.Replace(display.Capital(string(d.Action)), "-", " as ", 1)
	current.Store(state.view(name))
	show := func(context.Context, *visit) (*view, error) { return new(*current.Load()), nil }
	return h.results.start(id, show, func(ctx context.Context) {
		outcomes, err := h.apply(ctx, d, func(o *admin.Outcome) {
			state.Summary.Add(o)
			current.Store(state.view(name))
		})
		h.cache.clear()
		if err != nil {
			current.Store(h.actionFailed("Nothing was changed", err))
			return
		}
		current.Store(p.decided(d.Action, outcomes))
	})
}

// apply carries out d. During a retry, which has no time limit, it passes each outcome to report.
func (h *handler) apply(ctx context.Context, d admin.Decision, report func(*admin.Outcome)) (outcomes []admin.Outcome, err error) {
	if d.Action != admin.ActionRetry {
		ctx, cancel := context.WithTimeout(ctx, decisionTimeout)
		defer cancel()
		return h.Service.Decide(ctx, d)
	}
	err = h.Service.Retry(ctx, d, func(p admin.Progress) {
		for _, o := range p.Outcomes {
			outcomes = append(outcomes, o)
			report(&o)
		}
	})
	return outcomes, err
}

// decided returns the result of a decision about p.Events.
func (p *proposal) decided(action admin.Action, outcomes []admin.Outcome) *view {
	var summary display.Summary
	if action != admin.ActionRetry { // a retry has outcomes for them
		summary.Skipped = len(p.Changed)
	}
	var unfinished, finished []admin.Outcome
	keys := map[lock.Cursor]string{}
	for i := range p.Events {
		keys[p.Events[i].Ref().Cursor()] = p.Events[i].Key
	}
	unchecked, changed := p.leftUnchecked(), slices.Clone(p.Changed)
	for _, o := range outcomes {
		summary.Add(&o)
		if i := slices.IndexFunc(changed, func(e admin.Event) bool { return e.Ref().Cursor() == o.Ref().Cursor() }); i >= 0 {
			if !o.Succeeded() {
				continue // the list of changed events describes it
			}
			o.Key = changed[i].Key
			changed = slices.Delete(changed, i, i+1)
		}
		if name := unchecked[o.Ref().Cursor()]; name != "" && !o.Applied() {
			o.Error = fmt.Sprintf("skipped because you did not check %q", name)
		}
		o.Key = cmp.Or(keys[o.Ref().Cursor()], o.Key)
		if action == admin.ActionForget && o.Applied() {
			o.Key = ""
		}
		if o.Succeeded() && !o.AwaitsDelivery() {
			finished = append(finished, o)
		} else {
			unfinished = append(unfinished, o)
		}
	}
	title, tone := summary.Title(action), "good"
	if summary.NotSent > 0 {
		tone = "warn"
	}
	// A handler can skip the missing work of a partial event and still succeed.
	if slices.ContainsFunc(p.Events, admin.Event.Partial) && action == admin.ActionRetry && summary.Succeeded > 0 {
		title, tone = title+"; check the steps", "warn"
	}
	if summary.Unsuccessful() > 0 {
		tone = "bad"
	}
	return &view{Template: "decided", Title: title, Data: struct {
		Outcomes      []admin.Outcome
		Changed       []admin.Event
		Tone, Warning string
	}{append(unfinished, finished...), changed, tone, summary.AuditWarning()}}
}
