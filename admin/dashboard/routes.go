package dashboard

import (
	"context"
	"time"

	"oncegate/admin"
	"oncegate/admin/display"
	"oncegate/admin/health"
)

// traffic is the template data for the delivery counts of one route or of all routes.
type traffic struct {
	Figures *admin.Figures
	Chart   *chart
	// Unfinished and NeedsPerson are the numbers of events that have not finished, and of those that
	// need an operator. Counted is when they were counted, or nil if they are current.
	Unfinished, NeedsPerson string
	Counted                 *time.Time
	// Off names the routes whose deliveries are not counted, because their mode is off.
	Off []string
}

// newTraffic returns the traffic of the named route, or of all routes if name is empty.
func newTraffic(f *admin.Figures, c *chart, state *health.Report, name string) *traffic {
	unfinished := state.Unfinished
	if name != "" {
		unfinished = state.UnfinishedOn(name)
	}
	return &traffic{
		Figures: f, Chart: c, Counted: state.Counted, Off: state.RoutesOff(name),
		Unfinished:  display.EventCount(unfinished, state.AtLeast),
		NeedsPerson: display.EventCount(needsPerson(state, name), state.AtLeast),
	}
}

// Idle reports whether all counts are known to be zero.
func (t *traffic) Idle() bool {
	return t.Chart == nil && len(t.Figures.Attempts)+len(t.Figures.Retries) == 0 && t.Unfinished == "0" && t.NeedsPerson == "0"
}

// needsPerson counts the held, dead and lost events of the named route, or of all routes if name
// is empty.
func needsPerson(state *health.Report, name string) (n int) {
	if state.Unread() {
		return health.Unknown
	}
	counted := map[string]bool{}
	for _, p := range state.AllProblems() {
		// Routes that share a scope report the same held and dead events.
		owner := p.Route
		if route := state.Route(p.Route); route != nil && p.Kind != health.KindLost {
			owner = route.Scope
		}
		key := owner + " " + string(p.Kind)
		selected := name == "" || p.Route == name
		// Dead letters are counted as dead events, even while they are only a warning.
		needed := p.Kind == health.KindDead || !p.Warning && p.Kind != health.KindDeadLetters
		if selected && needed && p.CountsEvents() && !counted[key] {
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
		byName[r.Route] = newTraffic(&r.Figures, newChart(r), state, r.Route)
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
