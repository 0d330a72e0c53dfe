package dashboard

import (
	"context"
	"slices"
	"strings"

	"oncegate/admin"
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
		groups = slices.DeleteFunc(groups, func(g admin.Rejection) bool { return g.Route != route })
		verified = slices.DeleteFunc(verified, func(d fleet.RejectedDelivery) bool { return d.Route != route })
	}
	return &view{Template: "rejected", Title: "Rejected deliveries", Live: true, Data: struct {
		Verified []fleet.RejectedDelivery
		Groups   []admin.Rejection
		Route    string
		Routes   []string
	}{verified, groups, route, h.Service.RouteNames()}}, nil
}

func (h *handler) explain(ctx context.Context, v *visit) (*view, error) {
	// Browsers submit a text area's line breaks as CRLF. Providers normally send LF in a body,
	// so convert the line breaks back, or the pasted request's signature would not match.
	pasted := strings.ReplaceAll(v.PostForm.Get("request"), "\r\n", "\n")
	explanation, err := h.Service.Explain(ctx, v.PostForm.Get("route"), []byte(pasted))
	return &view{Template: "explain", Title: "How the route would handle this request", Data: explanation}, err
}
