package dashboard

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"oncegate/admin"
	"oncegate/admin/health"
)

// controls is the template data for the pause, resume and drain buttons of an inbox or queue.
type controls struct {
	Name, Back               string
	Paused, Draining, Drains bool
	Seen                     admin.SwitchState
	Of                       *view
}

func inboxControls(of *view, in inboxCard) controls {
	return controls{in.Routes[0], "/inbox", in.Paused != nil, in.Draining != nil, in.Drains, in.Switches, of}
}

func queueControls(of *view, q *admin.QueueStatus) controls {
	return controls{Name: q.Name, Back: "/queues", Paused: q.Paused != nil, Seen: q.Switches, Of: of}
}

// An inboxCard is the template data for one inbox.
type inboxCard struct {
	*admin.Inbox
	Problems []health.Problem
	Drains   bool
}

func (h *handler) inbox(ctx context.Context, _ *visit) (*view, error) {
	facts, err := h.gather(ctx)
	if err != nil {
		return nil, err
	}
	report := health.Evaluate(facts)
	cards := make([]inboxCard, len(facts.Inboxes))
	for i := range cards {
		in := &facts.Inboxes[i]
		cards[i] = inboxCard{in, slices.Concat(health.ExplainInbox(in), obstacles(report, in)), h.Service.CanDrain(in.Scope)}
	}
	return &view{Template: "inbox", Title: "Inbox", Live: true, Data: cards}, nil
}

// obstacles returns the problems of an inbox's first route that keep its events from finishing.
func obstacles(report *health.Report, in *admin.Inbox) (problems []health.Problem) {
	kinds := []health.Kind{health.KindApp, health.KindAgent, health.KindRefused, health.KindErrors, health.KindRetries}
	for _, p := range report.AllProblems() {
		if len(in.Routes) > 0 && p.Route == in.Routes[0] && slices.Contains(kinds, p.Kind) {
			problems = append(problems, p)
		}
	}
	return problems
}

// messagesPerQueue is how many of a queue's unfinished messages the Queues screen shows.
const messagesPerQueue = 5

func (h *handler) queues(ctx context.Context, _ *visit) (*view, error) {
	queues, err := h.Service.Queues(ctx)
	if err != nil {
		return nil, err
	}
	report, err := h.Service.Report(ctx, day, time.Hour)
	if err != nil {
		return nil, err
	}
	state := health.Check(ctx, h.Service)
	latest := map[string]eventTable{}
	for _, q := range queues {
		if state.UnfinishedOn(q.Name) <= 0 {
			continue
		}
		page, err := h.Service.Find(ctx, admin.Query{Scope: q.Scope, Status: admin.SelectUnfinished, Sorted: true, Body: true, Limit: messagesPerQueue})
		if err != nil {
			return nil, err
		}
		latest[q.Name] = eventTable{Events: page.Events}
	}
	return &view{Template: "queues", Title: "Queues", Live: true, Data: struct {
		Queues  []admin.QueueStatus
		Traffic map[string]*traffic
		Health  *health.Report
		Latest  map[string]eventTable
	}{queues, trafficByName(report, state), state, latest}}, nil
}

func (h *handler) control(ctx context.Context, v *visit) (*view, error) {
	form := v.PostForm
	c := admin.Control{
		Name: form.Get("name"), Action: form.Get("action"), Who: v.who(), Reason: form.Get("reason"),
		Seen: &admin.SwitchState{Pause: form.Get("pause"), Drain: form.Get("drain")},
	}
	_, err := h.Service.Control(ctx, c)
	switch changed, ok := errors.AsType[*admin.SwitchedError](err); {
	case ok && changed.Fulfills(&c): // as after a double tap
	case ok:
		return &view{Template: "switched", Title: "Nothing was changed", Status: http.StatusConflict, Data: struct {
			*admin.SwitchedError
			Name, Back string
		}{changed, form.Get("name"), localPath(form.Get("back"))}}, nil
	case err != nil:
		failed := h.actionFailed("The action failed", err)
		failed.Back = localPath(form.Get("back"))
		return failed, nil
	}
	return v.redirect(localPath(form.Get("back")))
}
