package dashboard

import (
	"context"
	"slices"
	"time"

	"oncegate/admin"
	"oncegate/admin/health"
	"oncegate/telemetry/fleet"
)

func (h *handler) rejected(ctx context.Context, v *visit) (*view, error) {
	groups, err := h.Service.Rejections(ctx)
	if err != nil {
		return nil, err
	}
	verified, err := h.Service.RejectedDeliveries(ctx)
	if err != nil {
		return nil, err
	}
	route := v.Form.Get("route")
	if route != "" {
		groups = slices.DeleteFunc(groups, func(r admin.Rejection) bool { return r.Route != route })
		verified = slices.DeleteFunc(verified, func(d fleet.RejectedDelivery) bool { return d.Route != route })
		if len(groups) == 0 && len(verified) == 0 { // a route that was removed may still have rejections
			if err := h.Service.CheckRouteName(route); err != nil {
				return nil, err
			}
		}
	}
	listed, atLeast := map[string]int{}, false
	for _, d := range verified {
		listed[d.Route]++
		atLeast = atLeast || listed[d.Route] == fleet.MaxRejected
	}
	for _, r := range h.Service.Settings().Routes {
		if kind := health.Kind(v.Form.Get("problem")); kind != "" && r.Name == route {
			verified = health.Select(verified, kind, r, time.Now())
		}
	}
	return &view{Template: "rejected", Title: "Rejected deliveries", Live: true, Data: struct {
		Verified   []fleet.RejectedDelivery
		Groups     []admin.Rejection
		Route      string
		Deliveries int  // in Verified
		AtLeast    bool // a route's list is full
	}{verified, groups, route, fleet.Deliveries(verified), atLeast}}, nil
}
