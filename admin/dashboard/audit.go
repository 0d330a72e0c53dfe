package dashboard

import (
	"context"

	"oncegate/admin"
)

func (h *handler) audit(ctx context.Context, v *visit) (*view, error) {
	limit := 100
	if v.Form.Has("all") {
		limit = admin.MaxLimit
	}
	log, err := h.Service.Decisions(ctx, 0, limit)
	return &view{Template: "audit", Title: "Audit log", Live: true, Data: struct {
		Log         []admin.LogEntry
		More        bool
		DeliveryLog string
	}{log, len(log) == limit && limit < admin.MaxLimit, h.Service.DeliveryLogLocation()}}, err
}
