package dashboard

import (
	"context"
	"net/http"
	"slices"
	"time"

	"oncegate/admin"
	"oncegate/admin/health"
	"oncegate/telemetry/fleet"
)

const (
	day = 24 * time.Hour
	// recentEvents is the number of events that the overview lists.
	recentEvents = 8
)

type overview struct {
	Health  healthTable
	Tone    string // the headline's CSS class: good, bad or info
	Traffic *traffic
	Recent  *eventTable
	Late    []admin.LateDuplicate
}

func (h *handler) overview(ctx context.Context, _ *visit) (*view, error) {
	report, err := h.Service.Report(ctx, day, time.Hour)
	if err != nil {
		return nil, err
	}
	recent, err := h.recent(ctx)
	if err != nil {
		return nil, err
	}
	late, _ := h.Service.LateDuplicates(ctx, report.From) // the overview works without the delivery log
	state := health.Evaluate(health.Gather(ctx, h.Service))
	return &view{Template: "overview", Title: state.Headline, Live: true, Data: &overview{
		Health:  healthTable{state, trafficByName(report, state)},
		Tone:    toneOf(state),
		Traffic: &traffic{&report.Total, newChart(report.Routes...), needsPerson(state, ""), state.Unfinished},
		Recent:  recent,
		Late:    late,
	}}, nil
}

// recent returns the latest events of the delivery log, or nil if the log is disabled.
func (h *handler) recent(ctx context.Context) (*eventTable, error) {
	if h.Service.DeliveryLog == nil {
		return nil, nil
	}
	page, err := h.Service.Find(ctx, admin.Query{Recent: true, Body: true, Limit: recentEvents})
	return &eventTable{Events: page.Events}, err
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
