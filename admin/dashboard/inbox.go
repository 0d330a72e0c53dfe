package dashboard

import (
	"context"
	"errors"
	"net/http"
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

func inboxControls(of *view, in *admin.Inbox) controls {
	return controls{in.Routes[0], "/inbox", in.Paused != nil, in.Draining != nil, true, in.Switches, of}
}

func queueControls(of *view, q *admin.QueueStatus) controls {
	return controls{Name: q.Name, Back: "/queues", Paused: q.Paused != nil, Seen: q.Switches, Of: of}
}

func (h *handler) inbox(ctx context.Context, _ *visit) (*view, error) {
	inboxes, err := h.Service.Inboxes(ctx)
	return &view{Template: "inbox", Title: "Inbox", Live: true, Data: inboxes}, err
}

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
	return &view{Template: "queues", Title: "Queues", Live: true, Data: struct {
		Queues  []admin.QueueStatus
		Traffic map[string]*traffic
		Health  *health.Report
	}{queues, trafficByName(report, state), state}}, nil
}

func (h *handler) control(ctx context.Context, v *visit) (*view, error) {
	form := v.PostForm
	_, err := h.Service.Control(ctx, admin.Control{
		Name: form.Get("name"), Action: form.Get("action"), Who: v.who(), Reason: form.Get("reason"),
		Seen: &admin.SwitchState{Pause: form.Get("pause"), Drain: form.Get("drain")},
	})
	if changed, ok := errors.AsType[*admin.SwitchedError](err); ok {
		return &view{Template: "switched", Title: "Nothing was changed", Status: http.StatusConflict, Data: struct {
			*admin.SwitchedError
			Name, Back string
		}{changed, form.Get("name"), localPath(form.Get("back"))}}, nil
	}
	if err != nil {
		return nil, err
	}
	return v.redirect(localPath(form.Get("back")))
}
