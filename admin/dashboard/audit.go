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
	page, err := h.Service.Decisions(ctx, admin.AuditQuery{Limit: limit})
	return &view{Template: "audit", Title: "Audit log", Live: true, Data: struct {
		Log         []admin.LogEntry
		More        bool
		DeliveryLog string
	}{page.Decisions, page.Next != "" && limit < admin.MaxLimit, page.DeliveryLog}}, err
}
