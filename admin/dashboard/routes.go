package dashboard

import (
	"context"
	"time"

	"oncegate/admin"
	"oncegate/admin/health"
)

// traffic is the template data for the delivery counts of one route or of all routes.
type traffic struct {
	Figures *admin.Figures
	Chart   *chart
	// NeedsPerson is the number of events that need an operator now.
	NeedsPerson int
	Unfinished  int
}

// needsPerson counts the held, dead and lost events of the named route, or of all routes if name
// is empty.
func needsPerson(state *health.Report, name string) (n int) {
	counted := map[string]bool{}
	for _, p := range state.Failures() {
		// Routes that share a scope report the same held and dead events.
		owner := p.Route
		if route := state.Route(p.Route); route != nil && p.Kind != health.KindLost {
			owner = route.Scope
		}
		key := owner + " " + string(p.Kind)
		selected := name == "" || p.Route == name
		if selected && p.CountsEvents() && !counted[key] {
			counted[key] = true
			n += p.Count
		}
	}
	return n
}

// trafficByName returns the traffic of each route, queue and job scope in a report.
func trafficByName(report *admin.Report, state *health.Report) map[string]*traffic {
	byName := map[string]*traffic{}
	for _, r := range report.Routes {
		byName[r.Route] = &traffic{&r.Figures, newChart(r), needsPerson(state, r.Route), state.UnfinishedOn(r.Route)}
	}
	return byName
}

func (h *handler) routes(ctx context.Context, _ *visit) (*view, error) {
	report, err := h.Service.Report(ctx, day, time.Hour)
	if err != nil {
		return nil, err
	}
	state := health.Check(ctx, h.Service)
	return &view{Template: "routes", Title: "Routes", Live: true, Data: &struct {
		Routes  []admin.Route
		Scopes  []admin.JobScope
		Traffic map[string]*traffic
		Health  *health.Report
	}{h.Service.Routes(), h.Service.JobScopes(), trafficByName(report, state), state}}, nil
}
