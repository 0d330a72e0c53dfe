package dashboard

import (
	"cmp"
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
	Health   healthTable
	Tone     string // the headline's CSS class: good, bad or info
	Traffic  *traffic
	Recent   *eventTable
	Late     []admin.LateDuplicate
	LogError error // why Recent or Late could not be read
}

func (h *handler) overview(ctx context.Context, _ *visit) (*view, error) {
	report, err := h.Service.Report(ctx, day, time.Hour)
	if err != nil {
		return nil, err
	}
	// The overview works without the delivery log.
	recent, recentErr := h.recent(ctx)
	late, lateErr := h.Service.LateDuplicates(ctx, report.From)
	state := health.Evaluate(health.Gather(ctx, h.Service))
	return &view{Template: "overview", Title: state.Headline, Live: true, Data: &overview{
		Health:   healthTable{state, trafficByName(report, state)},
		Tone:     toneOf(state),
		Traffic:  newTraffic(&report.Total, newChart(report.Routes...), state, ""),
		Recent:   recent,
		Late:     late,
		LogError: cmp.Or(recentErr, lateErr),
	}}, nil
}

// recent returns the latest events of the delivery log, or nil if the log is disabled.
func (h *handler) recent(ctx context.Context) (*eventTable, error) {
	if h.Service.DeliveryLog == nil {
		return nil, nil
	}
	page, err := h.Service.Find(ctx, admin.Query{Recent: true, Body: true, Limit: recentEvents})
	if err != nil {
		return nil, err
	}
	return &eventTable{Events: page.Events}, nil
}

func (h *handler) status(ctx context.Context, _ *visit) (*view, error) {
	s := h.Service.Status(ctx)
	if s.StoreError == "" {
		// Agree with the overview if the store fails only the queries of a health check.
		checking, cancel := context.WithTimeout(ctx, watchTimeout)
		defer cancel()
		if facts := health.Gather(checking, h.Service); checking.Err() == nil {
			s.StoreError = facts.StoreError
		}
	}
	order := []string{fleet.ReplicaMissing, fleet.ReplicaUp, fleet.ReplicaStopped}
	slices.SortStableFunc(s.Replicas, func(a, b fleet.Replica) int { return slices.Index(order, a.State) - slices.Index(order, b.State) })
	shown := &view{Template: "status", Title: "Store and replicas", Live: true, Data: s}
	if s.StoreError != "" {
		shown.Status = http.StatusServiceUnavailable
	}
	return shown, nil
}
