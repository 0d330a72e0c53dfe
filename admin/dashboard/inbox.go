package dashboard

import (
	"context"
	"slices"

	"oncegate/admin"
	"oncegate/config"
	"oncegate/telemetry/fleet"
)

// screens returns the names of the pages in the navigation bar, omitting features that are
// not in use.
func (h *handler) screens() []string {
	c, names := h.Service.Settings(), []string{"now", "waiting", "search", "routes"}
	if slices.ContainsFunc(c.Routes, func(r *config.Route) bool { return r.Inbox.On }) || h.Service.CachedBacklogs != nil && len(h.Service.CachedBacklogs()) > 0 {
		names = append(names, "inbox")
	}
	if len(c.Objects) > 0 {
		names = append(names, "objects")
	}
	if len(c.Queues) > 0 {
		names = append(names, "queues")
	}
	return append(names, "rejected", "decisions", "report", "status")
}

// controls is the template data for the pause, resume, drain and probe buttons of an inbox
// or queue.
type controls struct {
	Name, Back                     string
	Paused, Draining, Open, Drains bool
	Of                             *view
}

func inboxControls(of *view, in *admin.Inbox) controls {
	return controls{in.Routes[0], "/inbox", in.Paused != nil, in.Draining != nil, in.BreakerOpen != nil, true, of}
}

func queueControls(of *view, q *admin.QueueStatus) controls {
	open := slices.ContainsFunc(q.Consumers, func(c admin.Consumer) bool { return c.State == fleet.QueueBreakerOpen })
	return controls{Name: q.Name, Back: "/queues", Paused: q.Paused != nil, Open: open, Of: of}
}

func (h *handler) inbox(ctx context.Context, _ *visit) (*view, error) {
	inboxes, err := h.Service.Inboxes(ctx)
	return &view{Template: "inbox", Title: "Inbox", Live: true, Data: inboxes}, err
}

func (h *handler) queues(ctx context.Context, _ *visit) (*view, error) {
	queues, err := h.Service.Queues(ctx)
	return &view{Template: "queues", Title: "Queues", Live: true, Data: queues}, err
}

func (h *handler) control(ctx context.Context, v *visit) (*view, error) {
	form := v.PostForm
	if _, err := h.Service.Control(ctx, admin.Control{Name: form.Get("name"), Action: form.Get("action"), Who: v.who(), Reason: form.Get("reason")}); err != nil {
		return nil, err
	}
	return v.redirect(localPath(form.Get("back")))
}
