package dashboard

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"oncegate/admin"
	"oncegate/admin/display"
	"oncegate/internal/strictyaml"
	"oncegate/telemetry/fleet"
)

const day = 24 * time.Hour

func (h *handler) now(ctx context.Context, _ *visit) (*view, error) {
	held, err := h.Service.Find(ctx, admin.Query{NeedsAttention: true, Limit: 1})
	if err != nil {
		return nil, err
	}
	report, err := h.Service.Report(ctx, day, time.Hour)
	if err != nil {
		return nil, err
	}
	warnings, err := h.warnings(ctx)
	if err != nil {
		return nil, err
	}
	return &view{Template: "now", Title: display.Headline(&held.Totals.Sum), Live: true, Data: &struct {
		Totals   *admin.Totals
		Warnings []warning
		Report   *admin.Report
		Chart    *chart
	}{held.Totals, warnings, report, newChart(report.Routes...)}}, nil
}

// A warning is a problem that is not tied to a particular event.
type warning struct{ Text, URL string }

func (h *handler) warnings(ctx context.Context) ([]warning, error) {
	routes, routesErr := h.Service.Routes(ctx)
	inboxes, inboxesErr := h.Service.Inboxes(ctx)
	queues, queuesErr := h.Service.Queues(ctx)
	all := statusWarnings(h.Service.Status(ctx))
	for _, t := range display.Problems(inboxes, queues) {
		all = append(all, warning{t.Text, t.Screen})
	}
	for _, r := range routes {
		if r.Off != nil {
			all = append(all, warning{fmt.Sprintf("Route %s was switched off by %s until %s", r.Name, r.Off.Who, display.UTC(r.Off.Until)), "/routes#" + r.Name})
		}
	}
	if h.Service.Settings().Claims.Paused {
		all = append(all, warning{"Jobs cannot start because claims_paused is set", "/routes"})
	}
	return all, cmp.Or(routesErr, inboxesErr, queuesErr)
}

func statusWarnings(s *admin.Status) (all []warning) {
	if s.StoreError != "" {
		all = append(all, warning{display.Capital(s.StoreError), "/status"})
	}
	missing, pending := 0, 0
	for _, r := range s.Replicas {
		if r.State == fleet.ReplicaMissing && time.Since(r.LastSeen) < time.Hour {
			missing++
		} else if r.State == fleet.ReplicaUp {
			pending += int(r.PendingWrites)
		}
	}
	if missing > 0 {
		all = append(all, warning{display.Count(missing, "replica", "replicas") + " went missing in the last hour", "/status"})
	}
	if pending > 0 {
		all = append(all, warning{display.Count(pending, "write is waiting", "writes are waiting") + " for the store", "/status"})
	}
	return all
}

func (h *handler) status(ctx context.Context, _ *visit) (*view, error) {
	s := h.Service.Status(ctx)
	order := []string{fleet.ReplicaMissing, fleet.ReplicaUp, fleet.ReplicaStopped}
	slices.SortStableFunc(s.Replicas, func(a, b fleet.Replica) int { return slices.Index(order, a.State) - slices.Index(order, b.State) })
	shown := &view{Template: "status", Title: "Store and replicas", Live: true, Data: s}
	if s.StoreError != "" {
		shown.Status = http.StatusServiceUnavailable
	}
	return shown, nil
}

func (h *handler) routes(ctx context.Context, _ *visit) (*view, error) {
	routes, err := h.Service.Routes(ctx)
	if err != nil {
		return nil, err
	}
	report, err := h.Service.Report(ctx, day, time.Hour)
	if err != nil {
		return nil, err
	}
	type traffic struct {
		Figures *admin.Figures
		Chart   *chart
	}
	byName := map[string]*traffic{}
	for _, r := range report.Routes {
		byName[r.Route] = &traffic{&r.Figures, newChart(r)}
	}
	return &view{Template: "routes", Title: "Routes", Live: true, Data: &struct {
		Routes  []admin.Route
		Scopes  []admin.JobScope
		Traffic map[string]*traffic
	}{routes, h.Service.JobScopes(), byName}}, nil
}

// switchRoute switches a route on, or off after asking for confirmation.
func (h *handler) switchRoute(ctx context.Context, v *visit) (*view, error) {
	route := v.PostForm.Get("route")
	seconds, err := strconv.ParseFloat(v.PostForm.Get("seconds"), 64)
	if err != nil {
		return nil, fmt.Errorf("the time is %w", admin.ErrQuery)
	}
	to := admin.Switch{OffFor: seconds, Reason: v.PostForm.Get("reason")}
	if seconds != 0 && v.PostForm.Get("confirm") != route {
		unresolved, err := h.Service.Unresolved(ctx, route)
		if err != nil {
			return nil, err
		}
		return &view{Template: "switch", Title: "Switch " + route + " off?", Data: struct {
			admin.Switch
			Route      string
			Unresolved admin.Page
		}{to, route, unresolved}}, nil
	}
	if err := h.Service.Switch(ctx, route, v.who(), to); err != nil {
		return nil, err
	}
	return v.redirect("/routes")
}

func (h *handler) rejected(ctx context.Context, v *visit) (*view, error) {
	groups, err := h.Service.Rejections(ctx)
	route := v.Form.Get("route")
	groups = slices.DeleteFunc(groups, func(g admin.Rejection) bool { return route != "" && g.Route != route })
	return &view{Template: "rejected", Title: "Rejected", Live: true, Data: struct {
		Groups []admin.Rejection
		Route  string
		Routes []string
	}{groups, route, h.Service.RouteNames()}}, err
}

func (h *handler) explain(ctx context.Context, v *visit) (*view, error) {
	// Browsers submit a text area's line breaks as CRLF, but signed bodies use LF.
	pasted := strings.ReplaceAll(v.PostForm.Get("request"), "\r\n", "\n")
	explanation, err := h.Service.Explain(ctx, v.PostForm.Get("route"), []byte(pasted))
	return &view{Template: "explain", Title: "How the route would handle this request", Data: explanation}, err
}

func (h *handler) decisions(ctx context.Context, v *visit) (*view, error) {
	limit := 100
	if v.Form.Has("all") {
		limit = admin.MaxLimit
	}
	log, err := h.Service.Decisions(ctx, 0, limit)
	return &view{Template: "decisions", Title: "Decisions", Live: true, Data: struct {
		Log         []admin.LogEntry
		More        bool
		DeliveryLog string
	}{log, len(log) == limit && limit < admin.MaxLimit, h.Service.DeliveryLogLocation()}}, err
}

func (h *handler) report(ctx context.Context, v *visit) (*view, error) {
	text := cmp.Or(v.Form.Get("within"), "7d")
	within, err := strictyaml.ParseDuration(text)
	if err != nil {
		return nil, fmt.Errorf("within is %w: it %w", admin.ErrQuery, err)
	}
	report, err := h.Service.Report(ctx, within, 0)
	return &view{Template: "report", Title: "Report", Data: struct {
		Report *admin.Report
		Within string
	}{report, text}}, err
}
